package raftnode

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/lease"
)

// withholdLeases stops granting leases to members that cannot work and whose operations or role the
// plan moves to another member. Their current leases then expire, which the move waits
// for. It lasts until the plan no longer contains the move.
func (lead *leadership) withholdLeases(plan []fsm.Command) {
	moved := map[string]bool{}
	for _, cmd := range plan {
		switch c := cmd.(type) {
		case fsm.MoveOperations:
			moved[c.From] = c.Unable
		case fsm.TakeOver:
			moved[c.From] = c.Unable
		}
	}
	lead.leases.Withhold(moved)
}

// givenUpIn returns how much longer a failover waits for a service at most, or zero. It waits for
// a service that is down until its last lease has certainly ended. A service that is up first gets
// the time of its step, and then no further lease.
func (lead *leadership) givenUpIn(s *fsm.State, svc *fsm.Service, o fsm.Observation, now time.Duration) time.Duration {
	f, _ := s.Unfinished(svc.ClusterName())
	phase, stepLeft := s.Awaits(svc.Host, o)
	if _, seen := o.FirstSeen[f.ID]; phase == "" || !seen {
		return 0
	}

	stepLeft = max(stepLeft, 0)
	leaseLeft := max(lead.leases.GoneAt(svc.Host, leaseSpanOf(s, svc.Node))-now, 0)
	switch {
	case phase == fsm.Switching:
		return min(stepLeft, leaseLeft)
	case lead.leases.Live(svc.Host, now):
		// The leader will refuse its renewals, which extends the wait; see Grants.RecordRefusal.
		return stepLeft + leaseLeft + lead.node.cfg.Lease.rules().StuckReportGrace()
	}
	return leaseLeft
}

// leaseSpanOf returns the span of the leases of a node's services, or zero if the node has not
// registered one.
func leaseSpanOf(s *fsm.State, node string) time.Duration {
	registered, _ := s.Node(node)
	return registered.LeaseSpan
}

// grantLease answers a lease request. It returns the log index that the node must apply before
// the lease takes effect.
func (n *Node) grantLease(ctx context.Context, q leaseRequest) (uint64, error) {
	lead, err := n.leading()
	if err != nil {
		return 0, err
	}
	now := n.cfg.Clock()
	seen := time.Now()

	// The order matters: the leader reserves the grant before it reads the commit index. If a plan has not
	// seen the grant and is committed by then, the member applies it before the lease takes effect.
	// docs/design/leases.md has the whole argument.
	if err := n.admitLease(q, lead, now); err != nil {
		lead.leases.RecordRefusal(q.Host)
		return 0, err
	}

	// While the request waits, each proof of the term names the service to the voters.
	defer n.requests.Add(q.Host)() //mutant:proof-names-no-service
	index, err := n.provenIndex(ctx, lead)
	if err != nil {
		return 0, err
	}

	// A majority has confirmed the term after the request arrived, so every later leader waits for this lease.
	lead.leases.Grant(q.Host, lease.Granted{Until: now + q.Duration, Asked: seen}, index)
	return index, nil
}

// handleLeaseReturn answers a node that gives the lease of one of its services back.
func (n *Node) handleLeaseReturn(from string, r leaseReturn) error {
	lead, err := n.leading()
	if err != nil {
		return err
	}

	// After a change of term, a later process of the node may hold a lease from another leader.
	if r.Term != lead.term() { //mutant:return-of-another-term
		return fsm.ErrNotLeader
	}

	svc, ok := n.Applied().Service(r.Host)
	if !ok {
		return nil
	}
	if err := requireSelf(from, svc.Node); err != nil { //mutant:lease-returned-by-another-node
		return err
	}

	lead.leases.Release(r.Host, r.Holder)
	return nil
}

// admitLease reserves a grant, or returns why the service gets no lease now.
func (n *Node) admitLease(q leaseRequest, lead *leadership, now time.Duration) error {
	if err := n.checkLeaseRequest(q, lead); err != nil {
		return err
	}

	// A member whose replication is stuck could not use another lease. Without one it becomes gone, however
	// often it asks.
	if index := lead.leases.UnappliedIndex(q.Host, q.Applied); index > 0 { //mutant:lease-while-replication-stands-still
		return &fsm.Refusal{
			Code:  fsm.ErrBehind,
			Field: "host",
			Value: q.Host,
			Message: fmt.Sprintf("node %q has applied the log up to entry %d and needs entry %d: "+
				"its replication stands still",
				q.Node, q.Applied, index),
		}
	}

	// From here on the leader waits for this lease, even if the grant fails or its answer is lost.
	if !lead.leases.Reserve(q.Host, q.Holder, q.span(), now) {
		return refuseLease(q.Host, "the service was lost, and what follows from that is being committed: "+
			"it is deleted, or what it owes goes to another member")
	}
	return nil
}

// checkLeaseRequest rejects a request from a service that must not serve. It also rejects a lease
// that outlasts the span that its node has registered: the next leader waits no longer.
func (n *Node) checkLeaseRequest(q leaseRequest, lead *leadership) error {
	if err := q.check(); err != nil {
		return err
	}

	var known, overdue bool
	var misplaced *fsm.Refusal
	var registered time.Duration // the span of the leases that the node has registered
	n.View(func(s *fsm.State) {
		svc, ok := s.Service(q.Host)
		known = ok && svc.Node == q.Node
		misplaced = s.Misplaced(q.Host, q.Cluster)
		overdue = s.Overdue(q.Host, lead.observeSteps(s, n.cfg.Clock(), svc.ClusterName()))
		registered = leaseSpanOf(s, q.Node)
	})

	switch {
	case !known:
		return &fsm.Refusal{
			Code:    fsm.ErrNotFound,
			Message: "the service is not registered",
			Field:   "host",
			Value:   q.Host,
		}
	case misplaced != nil: //mutant:lease-for-another-cluster
		return misplaced
	case overdue:
		return refuseLease(q.Host, "the service has had its time in a failover")
	case registered < q.span(): //mutant:lease-beyond-the-registered-span
		return &fsm.Refusal{
			Code: fsm.ErrNotFound, Field: "node", Value: q.Node,
			Message: fmt.Sprintf("node %q is not registered yet with leases that span %v", q.Node, q.span()),
		}
	}
	return nil
}

func refuseLease(host, message string) error {
	return &fsm.Refusal{Code: fsm.ErrConflict, Field: "host", Value: host, Message: message}
}
