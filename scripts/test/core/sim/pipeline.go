package sim

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode"
)

// pipeline is a replication pipeline: it accepts the next message before the last one is
// answered. Like a connection, it keeps the order of messages and answers. It blocks where the
// pipeline of Raft's network transport blocks, so a caller that does not read the answers stops it.
type pipeline struct {
	wire  *wire
	to    raft.ServerAddress
	last  *pipelined
	sent  chan *pipelined
	done  chan raft.AppendFuture
	close func()
	ended chan struct{}
}

// pipelined is one message of a pipeline. Raft reads it after its answer.
type pipelined struct {
	request  *raft.AppendEntriesRequest
	response *raft.AppendEntriesResponse
	start    time.Time
	err      error

	handled, answered chan struct{} // closed when the follower has got it, and when it has its result
}

var _ raft.AppendPipeline = (*pipeline)(nil)

// AppendEntriesPipeline implements [raft.Transport].
func (w *wire) AppendEntriesPipeline(_ raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	const buffered = raftnode.RPCsInFlightFar - 2
	p := &pipeline{
		wire: w, to: to, ended: make(chan struct{}), last: &pipelined{handled: make(chan struct{})},
		sent: make(chan *pipelined, buffered), done: make(chan raft.AppendFuture, buffered),
	}
	close(p.last.handled)
	p.close = sync.OnceFunc(func() { close(p.ended) })
	w.net.stats.Add("pipeline: opened", 1)
	w.net.carry(p.run)
	return p, nil
}

func (p *pipeline) run() {
	for {
		select {
		case m := <-p.sent:
			<-m.answered
			if !put[raft.AppendFuture](p, p.done, m) {
				return
			}
		case <-p.ended:
			return
		case <-p.wire.closed:
			return
		case <-p.wire.process.died:
			return
		}
	}
}

// put sends a value, unless the pipeline ends first.
func put[V any](p *pipeline, to chan<- V, v V) bool {
	select {
	case <-p.ended:
		return false
	default:
	}
	select {
	case to <- v:
		return true
	case <-p.ended:
	case <-p.wire.closed:
	case <-p.wire.process.died:
	}
	return false
}

// AppendEntries implements [raft.AppendPipeline].
func (p *pipeline) AppendEntries(a *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	m := &pipelined{request: a, response: r, start: time.Now(), handled: make(chan struct{}), answered: make(chan struct{})}
	if !put(p, p.sent, m) {
		return nil, raft.ErrPipelineShutdown
	}
	before := p.last.handled
	p.last = m
	p.wire.net.carry(func() {
		defer close(m.answered)
		m.err = exchange(p.wire, p.to, p.wire.timeout, r, message{once: true, handle: func(to *process, late context.Context) (any, error) {
			select {
			case <-before:
			case <-late.Done():
				return nil, errLost
			}
			defer close(m.handled)
			return p.wire.reach(late, to, a, nil)
		}})
	})
	return m, nil
}

// Consumer implements [raft.AppendPipeline].
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.done }

// Close implements [raft.AppendPipeline].
func (p *pipeline) Close() error {
	p.close()
	return nil
}

// Error implements [raft.AppendFuture].
func (m *pipelined) Error() error { return m.err }

// Start implements [raft.AppendFuture].
func (m *pipelined) Start() time.Time { return m.start }

// Request implements [raft.AppendFuture].
func (m *pipelined) Request() *raft.AppendEntriesRequest { return m.request }

// Response implements [raft.AppendFuture].
func (m *pipelined) Response() *raft.AppendEntriesResponse { return m.response }
