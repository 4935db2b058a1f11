package raftnode

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/raftnode/internal/lease"
)

// recordConfirmations begins the record from which a later leader learns how long to wait.
func (n *Node) recordConfirmations() {
	n.confirmed = lease.NewConfirmations(n.cfg.Lease.rules(), n.began)
	n.replica.Reconfigured = func() { n.reconfigured.Store(int64(n.cfg.Clock())) }
}

// confirm returns this node's term to a leader that asks for it, which may be this node.
func (n *Node) confirm(q termQuestion) (a termAnswer) {
	a.Term, a.Quiet = n.confirmed.Confirm(q.For, func() (uint64, time.Duration) { return n.raft.CurrentTerm(), n.cfg.Clock() })
	if q.Inherits {
		a.Leases = new(n.confirmed.Quiet(n.cfg.Clock()))
	}
	return a
}

// inherited returns the times after which no leader of an earlier term has granted a lease. This
// node has applied its barrier, and has not changed the voters yet. The election is always such
// a time. The voters may prove earlier ones.
func (n *Node) inherited(ctx context.Context, term uint64, elected time.Duration) lease.Inherited {
	votes, err := n.askVoters(ctx, termQuestion{Term: term, For: lease.Purpose{Named: true}, Inherits: true}, func(tally) {})
	if err != nil {
		return lease.InheritedAt(elected)
	}
	return lease.Inherit(votes.quiet, n.cfg.Clock(), time.Duration(n.reconfigured.Load()), elected)
}

// succeed takes over the waits of this node's last leadership, if that had the previous term.
func (lead *leadership) succeed(last *leadership) {
	if last != nil && last.ready() && last.term()+1 == lead.term() { //mutant:grants-kept-over-another-term
		lead.leases.Succeed(last.leases)
	}
}
