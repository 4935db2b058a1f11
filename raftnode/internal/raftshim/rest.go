package raftshim

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// longestRest is how long entries wait for a resting follower. So one commit waits that long if
// the majority loses a follower.
const longestRest = 20 * time.Millisecond

// rests spares a near follower the messages that no commit needs. If its entries are committed
// before it answers, Raft gets that answer only after a rest, and then sends all further entries
// at once. That saves the follower a write for each of them, and the leader a message.
//
// The followers that complete the majority never rest: Raft knows that they have the committed
// entries, while a resting follower has not yet been counted for its own.
type rests struct {
	mu    sync.Mutex
	ended chan struct{} // closed and replaced by end; may be nil
}

// leaderLog is what rests ask of Raft.
type leaderLog interface {
	CommitIndex() uint64
	LastIndex() uint64
}

// after returns the rest that may follow a message. Call it before the message is sent, and the
// result when the follower has accepted it.
func (r *rests) after(m *raft.AppendEntriesRequest, log leaderLog) (rest func()) {
	r.mu.Lock()
	if r.ended == nil {
		r.ended = make(chan struct{})
	}
	ended := r.ended
	r.mu.Unlock()
	last := m.PrevLogEntry + uint64(len(m.Entries))
	if len(m.Entries) == 0 || last < log.LastIndex() { //mutant:follower-rests-while-it-catches-up
		return func() {}
	}
	return func() {
		if log.CommitIndex() < last { //mutant:majority-rests
			return
		}
		select {
		case <-time.After(longestRest):
		case <-ended:
		}
	}
}

// end ends all rests, including those after the messages that are on their way.
func (r *rests) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended != nil {
		close(r.ended)
		r.ended = nil
	}
}
