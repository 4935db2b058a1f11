package raftnode

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// confirmations records when this node last confirmed a term. A leader grants a lease only
// after a majority has confirmed its term. So the records of any majority tell the next leader
// when the last lease can have been granted. docs/design.md has the argument.
type confirmations struct {
	mu      sync.Mutex
	term    uint64
	last    time.Duration // on the node's clock
	earlier time.Duration // the same, for all terms before term

	reconfigured atomic.Int64 // when the voters may last have changed
}

// recordConfirmations begins the record with the start of this node, because an earlier run may
// have confirmed a term until then.
func (n *Node) recordConfirmations() {
	n.confirmed.last, n.confirmed.earlier = n.began, n.began //mutant:restart-forgets-confirmations
	n.replica.Reconfigured = func() { n.confirmed.reconfigured.Store(int64(n.cfg.Clock())) }
}

// confirm returns this node's term to a leader that asks for it, which may be this node.
func (n *Node) confirm() termAnswer {
	c := &n.confirmed
	c.mu.Lock()
	defer c.mu.Unlock()
	term, now := n.raft.CurrentTerm(), n.cfg.Clock()
	if term != c.term {
		c.term, c.earlier = term, c.last
	}
	c.last = now                                                       //mutant:confirmation-not-recorded
	return termAnswer{Term: term, Quiet: n.shortened(now - c.earlier)} //mutant:quiet-by-a-fast-clock
}

// inherited returns the time after which no leader of an earlier term has granted a lease. This
// node has applied its barrier, and has not changed the voters yet. The election is always such
// a time. The voters may prove an earlier one.
func (n *Node) inherited(ctx context.Context, term uint64, elected time.Duration) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.Election)
	defer cancel()
	votes, err := n.askVoters(ctx, termQuestion{Term: term}, func(tally) {})
	if err != nil {
		return elected
	}
	confirmed := n.cfg.Clock() - votes.quiet //mutant:voters-not-asked-for-the-last-lease
	// Until the voters changed, others may have confirmed a term.
	return min(elected, max(confirmed, time.Duration(n.confirmed.reconfigured.Load()))) //mutant:earlier-voters-forgotten
}
