package raftnode

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// grant is the leader's record of the leases of one service. All times are on the node's
// clock, except seen.
type grant struct {
	current time.Duration // when the last granted lease expires
	seen    fsm.Time      // wall-clock time of the request for that lease
	expiry  time.Duration // when the last call that any lease permits must have ended, including leases that may not have been granted
	index   uint64        // log index that the member must apply before the last lease takes effect
}

// note records a possible grant before the leader makes it, and reports whether the
// leader may make it. It never shortens an earlier wait.
func (lead *leadership) note(host string, span, now time.Duration) bool {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	if lead.blocked[host] > 0 || lead.withheld[host] { //mutant:leases-of-the-unable-go-on
		return false
	}
	g := lead.grants[host]
	g.expiry = max(g.expiry, now+lead.node.cfg.Lease.graceFor(span)) //mutant:grace-too-short,longer-lease-under-the-own-grace
	lead.grants[host] = g
	return true
}

// granted records a lease that expires at until. The lease takes effect once its member
// has applied the log up to index.
func (lead *leadership) granted(host string, until time.Duration, seen fsm.Time, index uint64) {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	g := lead.grants[host]
	g.index = max(g.index, index)
	if until > g.current {
		g.current, g.seen = until, seen
	}
	lead.grants[host] = g
	lead.leased = wake(lead.leased)
}

// refused extends the wait for a member that has asked in vain. It is in touch, so it can report
// a driver that survives the end of its lease, and the leader gives it time for that.
func (lead *leadership) refused(host string) {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	if g := lead.grants[host]; g.current != 0 {
		g.expiry = max(g.expiry, g.current+lead.node.cfg.Lease.Grace) //mutant:no-time-to-report-a-stuck-driver
		lead.grants[host] = g
	}
}

// succeed takes over the waits of this node's last leadership, if that had the previous
// term. No other leader can have granted a lease in between, so the wait for unknown leases
// need not start again.
//
// It must come after the barrier. A grant that the last leadership notes later is never
// made, because a majority has left its term.
func (lead *leadership) succeed(last *leadership) {
	if last == nil || !last.ready() || last.term()+1 != lead.term() { //mutant:grants-kept-over-another-term
		return
	}
	noted := last.noted()
	lead.mu.Lock()
	defer lead.mu.Unlock()
	lead.inherited = last.inherited // constant since last was ready
	for host, g := range noted {
		lead.grants[host] = grant{expiry: g.expiry} //mutant:own-grants-forgotten
	}
}

// stalled returns the log index that the last lease required, if the member has still not
// applied it, and otherwise zero. The member had the whole lease to do so.
func (lead *leadership) stalled(q leaseQuestion) uint64 {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	if g := lead.grants[q.Host]; q.Applied < g.index {
		return g.index
	}
	return 0
}

// nextGrant returns a channel that is closed when the leader grants the next lease.
func (lead *leadership) nextGrant() <-chan struct{} {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	return lead.leased
}

// heardOf reports whether this leader has granted the service a lease.
func (lead *leadership) heardOf(host string) bool {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	return lead.grants[host].current != 0
}

// blockLeases stops granting leases to a service, and reports false if the service may
// still hold one. Otherwise the leader could grant a lease between this check and the
// commit of a decision that relies on it. Each successful call needs its own
// unblockLeases.
func (lead *leadership) blockLeases(host string, span, now time.Duration) bool {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	if now < lead.wait(host, span) {
		return false
	}
	lead.blocked[host]++
	return true
}

// withhold stops granting leases to members that cannot work and whose operations the
// plan moves to another member. Their current leases then expire, which the move waits
// for. It lasts until the plan no longer contains the move.
func (lead *leadership) withhold(plan []fsm.Command) {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	withheld := map[string]bool{}
	for _, cmd := range plan {
		if move, ok := cmd.(fsm.MoveOperations); ok && (move.Unable || lead.withheld[move.From]) {
			withheld[move.From] = true
		}
	}
	lead.withheld = withheld
}

// unblockLeases undoes one blockLeases.
func (lead *leadership) unblockLeases(host string) {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	if lead.blocked[host]--; lead.blocked[host] == 0 {
		delete(lead.blocked, host)
	}
}

// live reports whether a service holds an unexpired lease that this leader granted.
func (lead *leadership) live(host string, now time.Duration) bool {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	return now < lead.grants[host].current
}

// gone reports whether every call that a lease permitted the service must have ended. The
// span is that of the leases of the service's node.
func (lead *leadership) gone(host string, span, now time.Duration) bool {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	return now >= lead.wait(host, span)
}

// wait returns when the last call under any lease of the service must have ended. The
// caller holds lead.mu.
//
// An earlier leader may have granted a lease even to a service that this leader has never
// heard from. Those leases may be long over. Members still get time to ask this leader for a
// new one, or to report that they are stuck.
func (lead *leadership) wait(host string, span time.Duration) time.Duration {
	earlier := lead.inherited + lead.node.cfg.Lease.graceFor(span)                        //mutant:new-leader-does-not-wait,longer-leases-of-before
	return max(earlier, lead.grants[host].expiry, lead.since+lead.node.cfg.Lease.Grace/3) //mutant:no-time-to-ask-a-new-leader
}

// givenUpIn returns for how long at most a failover still waits for a service, or zero. A
// service that is down is given up when its last lease has ended for certain. One that is
// up first has the time of its step. Then it gets no further lease.
func (lead *leadership) givenUpIn(s *fsm.State, svc *fsm.Service, o fsm.Observation, now time.Duration) time.Duration {
	f, _ := s.Unfinished(svc.ClusterName())
	phase, left := s.Awaits(svc.Host, o)
	if _, seen := o.FirstSeen[f.ID]; phase == "" || !seen {
		return 0
	}
	lead.mu.Lock()
	defer lead.mu.Unlock()
	left, lease := max(left, 0), max(lead.wait(svc.Host, spanOf(s, svc.Node))-now, 0)
	switch live := now < lead.grants[svc.Host].current; {
	case phase == fsm.Switching:
		return min(left, lease)
	case live:
		return left + lease + spanOf(s, svc.Node) // it will ask in vain, see refused
	}
	return lease
}

// noted returns a copy of all grants, by service.
func (lead *leadership) noted() map[string]grant {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	return maps.Clone(lead.grants)
}

// forget drops the grants of services that are no longer registered, once all calls under
// them must have ended.
func (lead *leadership) forget(registered map[string]bool, now time.Duration) {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	maps.DeleteFunc(lead.grants, func(host string, g grant) bool {
		_, ok := registered[host]
		return !ok && now >= g.expiry //mutant:grants-remembered-for-ever
	})
}

// spanOf returns the span of the leases of a node's services, or zero if the node has not
// registered one.
func spanOf(s *fsm.State, node string) time.Duration {
	registered, _ := s.Node(node)
	return registered.LeaseSpan
}

// running returns a lower bound of how long this process has run. No earlier run of the
// node can have requested a lease within that time.
func (n *Node) running() time.Duration {
	t := n.cfg.Lease
	return max(time.Duration(float64(n.cfg.Clock()-n.began)*(1-t.ClockError))-t.Lateness, 0)
}

// grant answers a lease request. It returns the log index that the node must apply before
// the lease takes effect.
func (n *Node) grant(ctx context.Context, q leaseQuestion) (uint64, error) {
	lead, err := n.leading()
	if err != nil {
		return 0, err
	}
	now, seen := n.cfg.Clock(), fsm.TimeOf(time.Now())
	// The order matters: the leader notes the grant before it reads the commit index. A
	// plan that did not see the grant is therefore committed at or before that index.
	if err := n.admitLease(q, lead, now); err != nil {
		lead.refused(q.Host)
		return 0, err
	}
	index, err := n.provenIndex(ctx, lead)
	if err != nil {
		return 0, err
	}
	lead.granted(q.Host, now+q.Duration, seen, index)
	return index, nil
}

// admitLease notes a grant, or returns why the service gets no lease now.
func (n *Node) admitLease(q leaseQuestion, lead *leadership, now time.Duration) error {
	if err := n.mayLease(q, lead); err != nil {
		return err
	}
	if index := lead.stalled(q); index > 0 { //mutant:lease-while-replication-stands-still
		return &fsm.Refusal{
			Code: fsm.ErrBehind, Field: "host", Value: q.Host,
			Message: fmt.Sprintf("node %q has applied the log up to entry %d and needs entry %d: its replication stands still", q.Node, q.Applied, index),
		}
	}
	if !lead.note(q.Host, q.span(), now) {
		return refuseLease(q.Host, "the service was lost, and what follows from that is being committed: it is deleted, or what it owes goes to another member")
	}
	return nil
}

// mayLease rejects a request from a service that must not serve. It also rejects a lease
// that outlasts the span that its node has registered: the next leader waits no longer.
func (n *Node) mayLease(q leaseQuestion, lead *leadership) error {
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
		overdue = s.Overdue(q.Host, lead.pace(s, n.cfg.Clock(), svc.ClusterName()))
		registered = spanOf(s, q.Node)
	})
	switch {
	case !known:
		return &fsm.Refusal{Code: fsm.ErrNotFound, Message: "the service is not registered", Field: "host", Value: q.Host}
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
