package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/lease"
)

// leadership holds what this node knows as the leader of one term, above all which leases
// it has granted. The node discards it when the term ends, so no stale knowledge reaches
// the next term. Only the expiry of each grant may be passed on, see takeOverGrants.
type leadership struct {
	node           *Node
	previous       *leadership   // this process's previous leadership, until awaitBarrier clears it
	caughtUp       chan struct{} // closed once this node has applied everything that earlier leaders committed
	logger         hclog.Logger
	space          voterSpace
	membershipLock chan struct{} // capacity one: a lock for changes of the Raft configuration
	addPeerLock    chan struct{} // capacity one: a lock for the search for a new node

	leases *lease.Grants

	mu         sync.Mutex              // never held while this node waits for anything
	termNumber uint64                  // the term; set before caughtUp is closed
	steps      map[string]observedStep // of unfinished failovers, by id

	pending pendingFormat
}

func newLeadership(n *Node) *leadership {
	return &leadership{
		node: n, caughtUp: make(chan struct{}), logger: n.logger.Named("coordinator"),
		membershipLock: make(chan struct{}, 1), addPeerLock: make(chan struct{}, 1),
		leases: lease.NewGrants(n.cfg.Lease.rules()), steps: map[string]observedStep{},
	}
}

// run does the leader's work until the term ends.
func (lead *leadership) run(ctx context.Context) {
	if !lead.awaitBarrier(ctx) {
		return
	}

	var wg sync.WaitGroup
	wg.Go(func() { lead.watchMembers(ctx) })
	wg.Go(func() { lead.watchSpace(ctx) })
	wg.Go(func() { lead.node.announceWhenIdle(ctx) })
	lead.coordinate(ctx)
	wg.Wait()
}

// awaitBarrier waits until this node has applied everything that earlier leaders committed.
// Before that the leader grants no lease and plans nothing. It returns false if ctx ends first.
//
// The term may be newer than the one for which this leadership was created: Raft may report late
// that this node lost one term and won another. Another leader may have granted leases in between.
// So the time of the election is taken while this node already leads in the barrier's term.
func (lead *leadership) awaitBarrier(ctx context.Context) bool {
	n := lead.node
	previous := lead.previous
	lead.previous = nil // or each leadership would keep all earlier ones in memory

	for ctx.Err() == nil {
		// Commit the barrier. Try again until this node leads, and a majority takes its entries.
		term := n.raft.CurrentTerm()
		// A single voter needs no vote from others, and could lead before they have told it that
		// a recovery has left it behind.
		isLeader := n.isRaftAllowed() && n.raft.State() == raft.Leader
		elected := n.cfg.Clock() // must come after the check of the state
		if !isLeader || lead.commitFirstEntries(ctx, term) != nil {
			receive(ctx, time.After(n.cfg.Interval))
			continue
		}

		// Find out how long the leases of earlier leaders may last, and only then start to lead.
		inherited := n.inheritedLeases(ctx, term, elected)
		lead.leases.Begin(n.cfg.Clock(), inherited) //mutant:wait-counts-from-an-earlier-term
		lead.mu.Lock()
		lead.termNumber = term
		lead.mu.Unlock()
		lead.takeOverGrants(previous)
		close(lead.caughtUp)
		lead.logger.Info("leading", "term", term)
		return true
	}
	return false
}

// commitFirstEntries commits the barrier of a term, and then the log format of a new deployment
// or of an old log.
func (lead *leadership) commitFirstEntries(ctx context.Context, term uint64) error {
	if err := lead.node.commitBarrier(ctx, term); err != nil {
		return err
	}
	if err := lead.chooseInitialFormat(ctx); err != nil {
		return err
	}
	return lead.leaveOldFormat(ctx)
}

// ready reports whether awaitBarrier has succeeded.
func (lead *leadership) ready() bool {
	select {
	case <-lead.caughtUp:
		return true
	default:
		return false
	}
}

func (lead *leadership) term() uint64 {
	lead.mu.Lock()
	defer lead.mu.Unlock()
	return lead.termNumber
}

// coordinate is the leader's loop: observe, plan, commit, wait. It keeps no state of its
// own, so a new leader resumes every failover with its first pass.
func (lead *leadership) coordinate(ctx context.Context) {
	tick := time.NewTicker(lead.node.cfg.Interval)
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case <-lead.commitPlan(ctx):
		case <-lead.node.appends.report:
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// commitPlan commits every command that is due now. It returns the channel of plan,
// or nil after a failure, which delays the retry until the next tick.
// A command that fails for one cluster does not hold up the others.
func (lead *leadership) commitPlan(ctx context.Context) (changed <-chan struct{}) {
	plan, changed := lead.plan()
	// A member that cannot work may still renew its lease. Its work cannot move until that lease has
	// expired, so the renewals must stop.
	lead.withholdLeases(plan)

	// Commit the decisions. A failure is only logged, because the next pass plans again.
	var failed atomic.Bool
	for part := range slices.Chunk(plan, decisionsAtOnce) {
		var deciding sync.WaitGroup
		for _, cmd := range part {
			deciding.Go(func() {
				attempt, cancel := context.WithTimeout(ctx, lead.node.cfg.Timing.commitTimeout())
				defer cancel()
				if err := lead.decide(attempt, cmd); err != nil {
					lead.logger.Debug("step not committed", "step", fmt.Sprintf("%T", cmd), "error", err)
					failed.Store(true)
				}
			})
		}
		deciding.Wait()
	}

	if failed.Load() {
		return nil
	}
	return changed
}

// plan returns the decisions that are due, and a channel that is closed when they may have changed.
//
// A failover's next step need not wait for member reports that are not committed yet, because it
// is appended after them. Even if a report is lost, what it said about its member stays true.
func (lead *leadership) plan() (plan []fsm.Command, changed <-chan struct{}) {
	reports := lead.node.appends.reports()
	if reports == nil {
		changed = lead.node.replica.ViewClusters(func(s *fsm.State) { plan = s.Plan(lead.observe(s)) })
		return plan, changed
	}

	// PlanAfter applies the reports, so it needs a copy of the state. The channel is taken before the copy,
	// so that no change after the copy is missed.
	changed = lead.node.replica.ViewClusters(func(*fsm.State) {})
	s := lead.node.Clone()
	return s.PlanAfter(reports, lead.observe(s)), changed //nolint:forbidigo // no reader has this copy
}

// decisionsAtOnce is how many clusters' decisions the leader commits together. After the loss
// of a site, they share their writes to the disk.
const decisionsAtOnce = 64

// decide commits one command of the plan. It takes a member's operations, locks or role away only
// while the member cannot get a lease. Otherwise two members could make the same calls,
// until the first one has applied the decision.
//
// This also holds for a member that reports that it cannot work. It may recover before
// the leader learns of it, and a process from an earlier run may still be working.
func (lead *leadership) decide(ctx context.Context, cmd fsm.Command) error {
	// Find the member from which the command takes something. Other commands need no lease check.
	var from string
	switch c := cmd.(type) {
	case fsm.MoveOperations:
		from = c.From //mutant:moved-from-a-member-that-has-come-back
	case fsm.FreeLocks:
		from = c.Host //mutant:locks-freed-of-a-member-that-has-come-back
	case fsm.TakeOver:
		from = c.From //mutant:takeover-during-a-lease
	}
	if from == "" {
		return lead.node.propose(ctx, cmd)
	}

	// The member may have got a lease since the plan was made. Block checks that again, and stops further
	// grants in the same step.
	var span time.Duration
	lead.node.View(func(s *fsm.State) {
		svc, _ := s.Service(from)
		span = leaseSpanOf(s, svc.Node)
	})
	if !lead.leases.Block(from, span, lead.node.cfg.Clock()) {
		return refuseLease(from, "the service may hold a lease")
	}
	return lead.decideBlocked(ctx, "", from, cmd)
}

// decideBlocked commits a decision that relies on a service having no lease. The caller
// has blocked its leases. They stay blocked until Raft answers, even after ctx has ended,
// because the command may still commit.
func (lead *leadership) decideBlocked(ctx context.Context, request, host string, cmd fsm.Command) error {
	_, err := runDetached(ctx, lead.node, func() (struct{}, error) {
		err := lead.node.proposeFor(context.WithoutCancel(ctx), request, cmd)
		if outcomeKnown(err) { //mutant:readmitted-before-the-deletion-is-decided
			lead.leases.Unblock(host)
		}
		return struct{}{}, err
	})
	return err
}

// outcomeKnown reports whether the outcome of an entry is certain: Raft has applied it, or it
// never entered the log. After any other error the leader has lost its term, and the next
// leader decides the outcome.
func outcomeKnown(err error) bool {
	_, refused := errors.AsType[*fsm.Refusal](err)
	neverAppended := errors.Is(err, raft.ErrEnqueueTimeout) || errors.Is(err, raft.ErrLeadershipTransferInProgress)
	return err == nil || refused || neverAppended
}

// observe returns what the leader knows and the log does not contain, such as leases.
func (lead *leadership) observe(s *fsm.State) fsm.Observation {
	now := lead.node.cfg.Clock()
	o := lead.observeAllSteps(s, now)
	o.Term = lead.term()
	o.Node = lead.node.cfg.ID
	o.Live = map[string]bool{}
	o.LeaseExpired = map[string]bool{}
	o.Late = lead.node.replica.Late()
	o.Date = fsm.TimeOf(time.Now())

	// A service is live while it holds a lease of this leader, and gone once all its calls must have ended.
	// In between, it is neither.
	for svc := range s.Services() {
		o.Live[svc.Host] = lead.leases.Live(svc.Host, now)
		o.LeaseExpired[svc.Host] = lead.leases.Gone(svc.Host, leaseSpanOf(s, svc.Node), now)
	}

	// Live has a key for every registered service, whether or not that service is live.
	lead.leases.Forget(o.Live, now)
	return o
}
