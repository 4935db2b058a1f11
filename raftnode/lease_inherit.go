package raftnode

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/raftnode/internal/lease"
)

// initConfirmations begins the record from which a later leader learns how long to wait.
func (n *Node) initConfirmations() {
	n.confirmed = lease.NewConfirmations(n.cfg.Lease.rules(), n.began)
	n.replica.Reconfigured = func() { n.reconfigured.Store(int64(n.cfg.Clock())) }
}

// recordTermConfirmation returns this node's term to a leader that asks for it, which may be this node.
func (n *Node) recordTermConfirmation(q termRequest) (a termResponse) {
	a.Term, a.EarlierTermAge = n.confirmed.Confirm(q.Scope, func() (uint64, time.Duration) { return n.raft.CurrentTerm(), n.cfg.Clock() })
	if q.Inherits {
		a.Leases = new(n.confirmed.Ages(n.cfg.Clock()))
	}
	return a
}

// inheritedLeases returns the times after which no leader of an earlier term has granted a lease. This
// node has applied its barrier, and has not changed the voters yet. The election is always such
// a time. The voters may prove earlier ones.
func (n *Node) inheritedLeases(ctx context.Context, term uint64, elected time.Duration) lease.Inherited {
	votes, err := n.askVoters(ctx, termRequest{Term: term, Scope: lease.Scope{Named: true}, Inherits: true}, func(termTally) {})
	if err != nil {
		return lease.InheritedAt(elected)
	}
	return lease.Inherit(votes.ages, n.cfg.Clock(), time.Duration(n.reconfigured.Load()), elected)
}

// takeOverGrants takes over the waits of this node's last leadership, if that had the previous term.
func (lead *leadership) takeOverGrants(last *leadership) {
	if last != nil && last.ready() && last.term()+1 == lead.term() { //mutant:grants-kept-over-another-term
		lead.leases.TakeOver(last.leases)
	}
}
