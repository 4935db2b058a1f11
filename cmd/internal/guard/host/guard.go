// Package host is the guard of a compute host. It stops the guests that have replicated volumes when
// its lease expires. docs/design/guards.md has the argument for its safety.
//
// Three loops share a [Guard], so that a hanging voter, libvirt or disk resets no host that has a lease:
// [Guard.Receive] renews the lease, [Guard.TendWatchdog] feeds the watchdog, and [Guard.Reconcile] stores
// orders and acts on guests.
//
// A round of Reconcile continues in stop.go without a lease, in fenced.go after a fence, and otherwise in
// resume.go. The host's QEMU processes are the guests, see guests.go. libvirt only describes them.
package host

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// Machine is the compute host, as its guard uses it.
type Machine struct {
	Clock      func() time.Duration // time since boot
	Processes  Processes
	Hypervisor Hypervisor
	Watchdog   Watchdog
	Durable    Store // survives a reboot
	Volatile   Store // survives only a restart of the guard
	Logger     hclog.Logger

	configErr error // set if the guard runs with its previous configuration
}

// Guard makes the decisions of one guard process.
type Guard struct {
	machine Machine

	// Only Reconcile uses these.
	guests       []*guest // of the last scan
	ledger       *ledger
	outage       outage
	nextDescribe time.Duration
	retirement   retirement
	rehearsal    rehearsal
	checks       selfChecks
	loggedLease  time.Duration // the end of the last lease whose loss was logged without enforcing
	startedAt    time.Duration

	published permit // only TendWatchdog and Stop use it

	mu        sync.Mutex // never held during I/O
	grants    lease.Grants
	approvals map[lease.Use]*lease.Approval // the keys are what the guard asks the voters about
	status    status
}

// status is what the loops of a guard tell each other.
type status struct {
	order       lease.Order   // the newest that any node has sent
	addresses   []string      // of the voters
	addressesOf lease.Version // the state that has named them
	leaseEnd    time.Duration // only grows

	stored         commitment
	obeyed         lease.Version
	overridden     bool
	armed          bool          // this process has armed the watchdog
	fedAt          time.Duration // the last feed
	proved         bool          // the self-checks let a fence rely on the guard
	hookKnowsDisks bool          // see [proof]

	// All guarded guests count as stopped until stoppedUntil, unless the lease has outgrown stoppedLease.
	stoppedUntil, stoppedLease time.Duration

	watchdogErr, reconcileErr error
}

func (s status) fenced() bool { return s.order.Mode == lease.Fenced }

func (s status) hasLease(now time.Duration) bool { return now < s.leaseEnd && !s.fenced() }

func (s status) enforcing() bool { return s.stored.Enforcing && !s.overridden }

// New returns a guard that continues where the last process on the machine has ended.
func New(m Machine) (*Guard, error) {
	g := &Guard{machine: m, grants: lease.Grants{}, startedAt: m.Clock()}
	var errLedger error
	g.ledger, errLedger = loadLedger(m.Volatile)
	err := errors.Join(
		errLedger,
		m.Durable.Load(commitmentFile, &g.status.stored),
		m.Volatile.Load(permitFile, &g.published),
		m.Volatile.Load(retiredFile, &g.retirement.done),
	)
	if err != nil {
		return nil, err
	}

	if m.Durable.Load(proofFile, &g.checks.proof) != nil {
		g.checks.proof = proof{} // the checks replace a damaged record
	}

	// Continue with the stored order and lease.
	g.status.proved = g.checks.whyNotCounted() == nil
	g.status.hookKnowsDisks = g.checks.proof.HookKnowsDisks
	g.status.fedAt = g.startedAt - restartTime
	g.status.order = g.status.stored.Order
	g.status.addresses = g.status.stored.Addresses
	g.status.leaseEnd = g.published.LeaseEnd //mutant:guard-restart-forgets-the-lease
	return g, nil
}

// update changes the status, and returns the result.
func (g *Guard) update(change func(*status)) status {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(&g.status)
	return g.status
}

func (g *Guard) current() status { return g.update(func(*status) {}) }

// Report returns what the guard tells the voters with its next request.
func (g *Guard) Report() lease.Report {
	s := g.current()
	report := lease.Report{Obeyed: s.obeyed, Enforcing: s.enforcing() && s.armed && s.proved}
	report.Disks = s.stored.Order.Disks && s.hookKnowsDisks //mutant:disks-confirmed-with-an-old-hook
	if s.overridden {
		report.Problem = "the local override is on"
	} else if err := cmp.Or(s.watchdogErr, s.reconcileErr, g.machine.configErr); err != nil {
		report.Problem = fmt.Sprintf("%.255s", err)
	}
	return report
}

// Uses returns what the guard must ask each voter about before it resumes guests.
func (g *Guard) Uses() []lease.Use {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Collect(maps.Keys(g.approvals))
}

// Receive takes the answer to a request with some uses, which was sent after the machine's clock showed askedAt.
func (g *Guard) Receive(a lease.Answer, askedAt time.Duration, uses []lease.Use) {
	g.update(func(s *status) {
		// Ignore a node that a quorum recovery has left behind.
		if a.State.Lineage < s.order.Version.Lineage { //mutant:guard-trusts-nodes-left-behind
			return
		}

		// Take the newest order, and the newest addresses of the voters.
		if a.Order != nil && a.Order.Version.After(s.order.Version) { //mutant:guard-obeys-an-old-order
			s.order = *a.Order
		}
		if a.Order != nil && a.Order.Version == s.order.Version && a.Order.Disks { // a guard of 0.5.0 has stored it without that
			s.order.Disks = true
		}
		if len(a.Addresses) > 0 && !s.addressesOf.After(a.State) {
			s.addresses = a.Addresses
			s.addressesOf = a.State
		}

		// Grants and approvals count from the request, because the answer may have been delayed.
		s.leaseEnd = max(s.leaseEnd, g.grants.Add(a, askedAt)) //mutant:guard-lease-counts-from-the-answer
		for _, use := range uses {
			if approval := g.approvals[use]; approval != nil {
				approval.Add(use, a, askedAt)
			}
		}
	})
}
