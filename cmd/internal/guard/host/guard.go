// Package host is the guard of a compute host. It stops the guests that have replicated volumes when
// its lease expires. docs/design/guards.md has the argument for its safety.
//
// Three loops share a [Guard], so that a hanging voter, libvirt or disk resets no host that has a lease:
// [Guard.Receive] renews the lease, [Guard.TendWatchdog] feeds the watchdog, and [Guard.Reconcile] stores
// orders and acts on guests.
package host

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// Machine is the compute host, as its guard uses it.
type Machine struct {
	Clock      func() time.Duration // time since boot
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
	paused      []string      // the guests that the guard has paused
	loggedLease time.Duration // the end of the last lease whose loss was logged without enforcing
	startedAt   time.Duration
	nextCheck   time.Duration // of the hypervisor, while the guard observes
	checkErr    error

	published permit // only TendWatchdog and Stop use it

	mu     sync.Mutex // never held during I/O
	grants lease.Grants
	status status
}

// status is what the loops of a guard tell each other.
type status struct {
	order       lease.Order   // the newest that any node has sent
	addresses   []string      // of the voters
	addressesOf lease.Version // the state that has named them
	leaseEnd    time.Duration // only grows

	stored     commitment
	obeyed     lease.Version
	overridden bool
	armed      bool // this process has armed the watchdog
	hooked     bool // libvirt's hook is installed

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
	err := errors.Join(
		m.Durable.Load(commitmentFile, &g.status.stored),
		m.Volatile.Load(permitFile, &g.published),
		m.Volatile.Load(pausedFile, &g.paused),
	)
	if err != nil {
		return nil, err
	}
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
	report := lease.Report{Obeyed: s.obeyed, Enforcing: s.enforcing() && s.armed && s.hooked}
	if s.overridden {
		report.Problem = "the local override is on"
	} else if err := cmp.Or(s.watchdogErr, s.reconcileErr, g.machine.configErr); err != nil {
		report.Problem = fmt.Sprintf("%.255s", err)
	}
	return report
}

// Receive takes the answer to a request that was sent after the machine's clock showed askedAt.
func (g *Guard) Receive(a lease.Answer, askedAt time.Duration) {
	g.update(func(s *status) {
		if a.State.Lineage < s.order.Version.Lineage { //mutant:guard-trusts-nodes-left-behind
			return
		}
		if a.Order != nil && a.Order.Version.After(s.order.Version) { //mutant:guard-obeys-an-old-order
			s.order = *a.Order
		}
		if len(a.Addresses) > 0 && !s.addressesOf.After(a.State) {
			s.addresses = a.Addresses
			s.addressesOf = a.State
		}
		s.leaseEnd = max(s.leaseEnd, g.grants.Add(a, askedAt)) //mutant:guard-lease-counts-from-the-answer
	})
}
