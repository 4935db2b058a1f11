package raftshim

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// heartbeats lets a leader outlast a stall of the followers that it needs.
//
// Raft steps down after at most one heartbeat timeout without a majority. If no other majority
// exists, that only causes an election, which on slow disks outlasts the leases. So for a while,
// Raft gets a made-up refusal for each heartbeat that a follower has not answered. It takes that
// as contact and as nothing else: no commit, read or lease rests on a heartbeat.
type heartbeats struct {
	sending sync.WaitGroup

	mu sync.Mutex
	to map[raft.ServerID]*contact
}

// contact belongs to the goroutine that sends the heartbeats of one term to one follower.
type contact struct {
	term     uint64
	answered time.Time
	pending  chan heartbeatAnswer // capacity one; nil unless a heartbeat is on its way
}

type heartbeatAnswer struct {
	raft.AppendEntriesResponse

	err error
}

// take returns the contact with a follower, which the caller must put back. A follower that is
// removed and added again has two goroutines for a moment, and the second gets a new contact.
func (h *heartbeats) take(id raft.ServerID, term uint64) *contact {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.to[id]
	delete(h.to, id)
	if c == nil || c.term != term {
		c = &contact{term: term, answered: time.Now()}
	}
	return c
}

func (h *heartbeats) put(id raft.ServerID, c *contact) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.to == nil {
		h.to = map[raft.ServerID]*contact{}
	}
	if newer := h.to[id]; newer == nil || newer.term <= c.term {
		h.to[id] = c
	}
}

// heartbeatWithGrace sends a heartbeat, unless one is still in flight. If the response fails or is
// late, Raft gets a made-up refusal, until the follower has been unreachable for HeartbeatGrace.
func (p *Transport) heartbeatWithGrace(
	id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	c := p.heartbeats.take(id, args.Term)
	defer p.heartbeats.put(id, c)
	if c.pending == nil {
		pending := make(chan heartbeatAnswer, 1)
		request := *args
		c.pending = pending
		p.heartbeats.sending.Go(func() {
			var a heartbeatAnswer
			a.err = p.send(id, target, &request, &a.AppendEntriesResponse)
			pending <- a
		})
	}

	// Within the grace period, wait only briefly. Afterwards, wait for the real outcome.
	inGrace := time.Since(c.answered) < p.HeartbeatGrace //mutant:silent-follower-excused-for-ever
	var late <-chan time.Time
	if inGrace {
		late = time.After(p.Heartbeat / 4)
	}
	select {
	case a := <-c.pending:
		c.pending = nil
		if a.err == nil {
			c.answered = time.Now()
		}
		if a.err == nil || !inGrace {
			*resp = a.AppendEntriesResponse
			return a.err
		}
	case <-late:
	}

	// Raft counts this refusal as contact with the follower.
	*resp = raft.AppendEntriesResponse{Term: args.Term}
	return nil
}

// Wait returns when the last heartbeat has ended. Call it after Raft has shut down.
func (p *Transport) Wait() { p.heartbeats.sending.Wait() }
