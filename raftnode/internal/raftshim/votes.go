package raftshim

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// MaxWithhold is how long a leader may ask a node at most to withhold its vote.
const MaxWithhold = 100 * time.Millisecond

// maxPromise leaves room for the error of the clocks.
const maxPromise = 2 * MaxWithhold

// Votes lets a node promise its leader that it withholds its vote for a moment. While a
// majority has promised that, no other node can become the leader.
type Votes struct {
	clock    func() time.Duration
	deciding chan struct{} // capacity one: a lock, held while Raft decides on a vote

	mu    sync.Mutex
	until time.Duration
}

// NewVotes returns the votes of a node that has just started. It withholds its vote at
// first, because an earlier process may have promised that.
func NewVotes(clock func() time.Duration) *Votes {
	return &Votes{clock: clock, deciding: make(chan struct{}, 1), until: clock() + maxPromise}
}

// Withhold makes the node vote for no candidate for a time. It returns false, and promises
// nothing, if the time is longer than allowed or if the node is about to vote.
func (v *Votes) Withhold(span time.Duration) bool {
	if span <= 0 || span > maxPromise {
		return false
	}
	select {
	case v.deciding <- struct{}{}:
	default:
		return false
	}
	defer func() { <-v.deciding }()
	v.mu.Lock()
	defer v.mu.Unlock()
	v.until = max(v.until, v.clock()+span)
	return true
}

// withheldFor returns how long the vote is withheld.
func (v *Votes) withheldFor() time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.until - v.clock()
}

// voteUnlessWithheld calls vote, unless the vote is withheld now. Until vote returns, the node
// promises nothing.
func (v *Votes) voteUnlessWithheld(vote func()) (withheld bool) {
	v.deciding <- struct{}{} // only a promise may hold it, for a moment
	defer func() { <-v.deciding }()
	if v.withheldFor() > 0 { //mutant:votes-in-spite-of-a-promise
		return true
	}
	vote()
	return false
}

// waitUntilFree returns once the node may vote.
func (v *Votes) waitUntilFree() {
	for left := v.withheldFor(); left > 0; left = v.withheldFor() {
		<-time.After(max(left, time.Millisecond)) // the clock may be slower than the timer
	}
}

// voteRejection returns the answer that denies a candidate the vote, or nil if the message asks
// for none.
func voteRejection(command any, term uint64) any {
	switch m := command.(type) {
	case *raft.RequestVoteRequest:
		return &raft.RequestVoteResponse{RPCHeader: m.RPCHeader, Term: term}
	case *raft.RequestPreVoteRequest:
		return &raft.RequestPreVoteResponse{RPCHeader: m.RPCHeader, Term: term}
	}
	return nil
}
