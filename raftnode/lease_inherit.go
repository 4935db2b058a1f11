package raftnode

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/raftnode/internal/lease"
)

// initConfirmations starts to record when this node confirms a term. A later leader learns from
// that record how long to wait for earlier leases.
func (n *Node) initConfirmations() {
	n.confirmed = lease.NewConfirmations(n.cfg.Lease.rules(), n.began)
	n.replica.Reconfigured = func() { n.reconfigured.Store(int64(n.cfg.Clock())) }
}

// recordTermConfirmation returns this node's term for a leader, which may be this node, and
// records that it did.
func (n *Node) recordTermConfirmation(q termRequest) (a termResponse) {
	a.Term, a.EarlierTermAge = n.confirmed.Confirm(q.Scope, func() (uint64, time.Duration) {
		return n.raft.CurrentTerm(), n.cfg.Clock()
	})
	if q.Inherits {
		a.Leases = new(n.confirmed.Ages(n.cfg.Clock()))
	}
	return a
}

// inheritedLeases returns the times after which no leader of an earlier term has granted a lease.
// The time of the election is always such a time, and the voters may prove earlier ones. This
// node must have applied its barrier, and must not have changed the voters yet.
func (n *Node) inheritedLeases(ctx context.Context, term uint64, elected time.Duration) lease.Inherited {
	request := termRequest{Term: term, Scope: lease.Scope{Named: true}, Inherits: true}
	votes, err := n.askVoters(ctx, request, func(termTally) {})
	if err != nil {
		return lease.InheritedAt(elected)
	}
	return lease.Inherit(votes.ages, n.cfg.Clock(), time.Duration(n.reconfigured.Load()), elected)
}

// takeOverGrants takes over the lease expiries of this node's last leadership, if that was in the
// term right before this one.
func (lead *leadership) takeOverGrants(last *leadership) {
	if last != nil && last.ready() && last.term()+1 == lead.term() { //mutant:grants-kept-over-another-term
		lead.leases.TakeOver(last.leases)
	}
}
