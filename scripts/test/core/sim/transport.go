package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode"
)

// wire is the Raft transport of one process on the simulated network.
type wire struct {
	net      *network
	process  *process
	timeout  time.Duration // of a message without a snapshot
	sulks    bool          // see [Options.Sulking]
	consumer chan raft.RPC
	closed   chan struct{} // closed by hangUp

	mu        sync.Mutex
	heartbeat func(raft.RPC)
	refusals  int // number of messages with entries still to be rejected
}

var (
	_ raft.Transport   = (*wire)(nil)
	_ raft.WithPreVote = (*wire)(nil)
)

func newWire(net *network, p *process, opts Options) *wire {
	w := &wire{net: net, process: p, timeout: rpcTimeout, sulks: opts.Sulking, consumer: make(chan raft.RPC), closed: make(chan struct{})}
	if opts.Far || opts.Defaults {
		w.timeout = lostTimeout
	}
	return w
}

// hangUp ends waits that Raft itself does not bound.
func (w *wire) hangUp() { close(w.closed) }

// refuse makes the process reject its next messages with entries. A real follower does so
// if its log is shorter than the leader thinks, or if it cannot write.
func (w *wire) refuse(messages int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refusals = messages
}

// refusal returns the answer that rejects a message, or nil.
func (w *wire) refusal(a *raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.refusals == 0 || len(a.Entries) == 0 {
		return nil
	}
	if !w.sulks {
		w.refusals--
	}
	w.net.stats.Add("message: refused", 1)
	return &raft.AppendEntriesResponse{Term: a.Term, LastLog: a.PrevLogEntry, NoRetryBackoff: !w.sulks}
}

// raftPort is appended to a node's name to form its Raft address.
const raftPort = ":1"

const (
	rpcTimeout      = 100 * time.Millisecond
	snapshotTimeout = time.Second
)

// rpc sends a message to Raft on another node.
func rpc[A any](w *wire, to raft.ServerAddress, command any, data io.Reader, answer *A) error {
	timeout, once := w.timeout, false
	var stream []byte
	if data != nil {
		timeout, once = snapshotTimeout, true
		var err error
		if stream, err = io.ReadAll(data); err != nil {
			return fmt.Errorf("read the snapshot: %w", err)
		}
	}
	return exchange(w, to, timeout, answer, message{once: once, handle: func(p *process, late context.Context) (any, error) {
		return w.reach(late, p, command, stream)
	}})
}

// reach lets another process handle a message that has arrived, if the two may connect.
func (w *wire) reach(ctx context.Context, p *process, command any, stream []byte) (any, error) {
	if !w.process.connects(ctx, p) {
		return nil, errDirectory
	}
	return p.wire.answer(ctx, command, stream)
}

func exchange[A any](w *wire, to raft.ServerAddress, timeout time.Duration, answer *A, m message) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	got, err := w.net.send(ctx, w.process, strings.TrimSuffix(string(to), raftPort), m)
	if err != nil {
		return err
	}
	a, ok := got.(*A)
	if !ok {
		return fmt.Errorf("got %T, want %T", got, answer)
	}
	*answer = *a
	return nil
}

// answer lets Raft in this process handle a message.
func (w *wire) answer(ctx context.Context, command any, stream []byte) (any, error) {
	answers := make(chan raft.RPCResponse, 1)
	call := raft.RPC{Command: command, RespChan: answers}
	if stream != nil {
		call.Reader = bytes.NewReader(stream)
	}
	w.mu.Lock()
	heartbeat := w.heartbeat
	w.mu.Unlock()
	a, isAppend := command.(*raft.AppendEntriesRequest)
	if isAppend {
		if refusal := w.refusal(a); refusal != nil {
			return refusal, nil
		}
	}
	if isAppend && heartbeat != nil && isHeartbeat(a) {
		heartbeat(call)
	} else {
		select {
		case w.consumer <- call:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-w.process.died:
			return nil, errKilled
		}
	}
	select {
	case a := <-answers:
		return a.Response, a.Error
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case <-w.process.died:
		return nil, errKilled
	}
}

// isHeartbeat is Raft's own test for heartbeats. Its network transport handles them
// separately, so that they do not wait for the disk.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return a.Term != 0 && len(a.Addr) > 0 && a.PrevLogEntry == 0 && a.PrevLogTerm == 0 &&
		len(a.Entries) == 0 && a.LeaderCommitIndex == 0
}

// Consumer implements [raft.Transport].
func (w *wire) Consumer() <-chan raft.RPC { return w.consumer }

// LocalAddr implements [raft.Transport].
func (w *wire) LocalAddr() raft.ServerAddress { return raft.ServerAddress(w.process.node + raftPort) }

// AppendEntries implements [raft.Transport].
func (w *wire) AppendEntries(_ raft.ServerID, to raft.ServerAddress, a *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	sent := *a // Raft reuses its message while this one may still be in transit
	return rpc(w, to, &sent, nil, r)
}

// RequestVote implements [raft.Transport].
func (w *wire) RequestVote(_ raft.ServerID, to raft.ServerAddress, a *raft.RequestVoteRequest, r *raft.RequestVoteResponse) error {
	return rpc(w, to, a, nil, r)
}

// RequestPreVote implements [raft.WithPreVote].
func (w *wire) RequestPreVote(_ raft.ServerID, to raft.ServerAddress, a *raft.RequestPreVoteRequest, r *raft.RequestPreVoteResponse) error {
	return rpc(w, to, a, nil, r)
}

// InstallSnapshot implements [raft.Transport].
func (w *wire) InstallSnapshot(_ raft.ServerID, to raft.ServerAddress, a *raft.InstallSnapshotRequest, r *raft.InstallSnapshotResponse, data io.Reader) error {
	return rpc(w, to, a, data, r)
}

// TimeoutNow implements [raft.Transport].
func (w *wire) TimeoutNow(_ raft.ServerID, to raft.ServerAddress, a *raft.TimeoutNowRequest, r *raft.TimeoutNowResponse) error {
	return rpc(w, to, a, nil, r)
}

// EncodePeer implements [raft.Transport].
func (w *wire) EncodePeer(_ raft.ServerID, a raft.ServerAddress) []byte { return []byte(a) }

// DecodePeer implements [raft.Transport].
func (w *wire) DecodePeer(b []byte) raft.ServerAddress { return raft.ServerAddress(b) }

// SetHeartbeatHandler implements [raft.Transport].
func (w *wire) SetHeartbeatHandler(fn func(raft.RPC)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.heartbeat = fn
}

// asker sends the requests of one process to other nodes.
type asker struct {
	c       *Cluster
	process *process
}

func (a asker) Ask(ctx context.Context, id, _, method string, body []byte) ([]byte, error) {
	asked := a.c.now()
	got, err := a.c.net.send(ctx, a.process, id, message{handle: func(p *process, late context.Context) (any, error) {
		return p.peer.Answer(late, a.process.node, method, body)
	}})
	if err != nil {
		return nil, err
	}
	a.c.leases.heard(a.process.node, method, body, asked)
	answer, ok := got.([]byte)
	if !ok {
		return nil, errors.New("the answer has another type")
	}
	return answer, nil
}

// directory provides what gossip would, without errors or delays.
type directory struct {
	c  *Cluster
	at *process
}

var _ raftnode.Discovery = directory{}

func (d directory) Peers() []raftnode.Peer {
	var all []raftnode.Peer
	for _, m := range d.c.everyone() {
		if p, ok := d.Peer(m.ID); ok {
			all = append(all, p)
		}
	}
	return all
}

func (d directory) Peer(id string) (raftnode.Peer, bool) {
	m := d.c.member(id)
	if m == nil {
		return raftnode.Peer{}, false
	}
	return raftnode.Peer{ID: id, Addr: id, Meta: m.meta(), Alive: m.alive() && !d.c.net.apart(d.at.node, id)}, true
}

func (directory) UpdateMeta(raftnode.Meta) error { return nil }

func (directory) Problem() string { return "" }

func (directory) Find(_ context.Context, address string) (string, error) { return address, nil }
