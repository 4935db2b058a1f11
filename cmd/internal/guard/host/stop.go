package host

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// Without a lease, the guard escalates for each guest: it pauses the guest through libvirt, stops the
// process, and kills a process that does not stop. docs/design/guards.md has the schedule.
const (
	// describeTimeout and pauseTimeout both count from the start of a round, and bound libvirt's share of it.
	describeTimeout = 2 * time.Second
	pauseTimeout    = 3500 * time.Millisecond
	// describeInterval is how often the guard asks again about guests whose volumes may change.
	describeInterval = 5 * time.Second

	// killAfter is how long the watchdog may go unfed before the guard kills what has not stopped.
	killAfter = lease.WatchdogTimeout / 2
	// restartTime is how long a new process assumes that the watchdog has gone unfed.
	restartTime = 5 * time.Second
	// stopGrace is the least time that SIGSTOP gets.
	stopGrace = 2 * time.Second
	// stoppedFor is how long a scan that shows only stopped guests lets the watchdog be fed.
	stoppedFor = 15 * time.Second
)

// outage is a time in which guests must not run.
type outage struct {
	active   bool
	leaseEnd time.Duration // a later lease ends the outage, even if no round has seen it
}

// stopGuests is one round of an outage. It never waits for a signal: the next round sees the effect.
// It returns an error only if it cannot see or signal a process.
func (g *Guard) stopGuests(ctx context.Context, s status) error {
	began := g.machine.Clock()
	errScan := g.scan()
	recordScan := func() { g.recordScan(s, began, errScan) }

	var errKill, errLate error
	current := outage{active: true, leaseEnd: s.leaseEnd}
	if g.outage != current {
		// This is the first round of the outage. Earlier descriptions of the guests' disks may be outdated.
		if !s.fenced() {
			g.machine.Logger.Warn("no lease, stopping the guests that have replicated volumes")
		}
		g.outage = current
		g.nextDescribe = 0
		for _, v := range g.guests {
			v.verified = false //mutant:guard-trusts-an-old-description
		}
	} else {
		// A guest that still runs, or runs again, gets no more time for libvirt.
		errKill = g.killStuck(s)
		errLate = g.signalStop(g.guestsThat(func(v *guest) bool { return v.isGuarded(s.order) }))
		recordScan()
	}

	// Ask libvirt which guests have guarded volumes. The answer stays valid for a guest that is stopped.
	toDescribe := g.guestsThat(func(v *guest) bool { return !v.verified || !v.process.Stopped })
	runsUndescribed := func(v *guest) bool { return !v.verified && !v.process.Stopped }
	if began >= g.nextDescribe || slices.ContainsFunc(toDescribe, runsUndescribed) {
		g.nextDescribe = began + describeInterval
		_ = g.describe(ctx, describeTimeout, toDescribe) // a guest without an answer is stopped
	}

	writers := g.guestsThat(func(v *guest) bool { return v.mustStop(s.order) })
	if !s.fenced() { // Nova would notice a pause
		g.pause(ctx, began, writers)
	}
	errStop := g.signalStop(writers)
	recordScan()
	return cmp.Or(errScan, errKill, errLate, errStop)
}

// pause lets QEMU finish its writes and stop the guest's clocks. A failure only costs those benefits.
func (g *Guard) pause(ctx context.Context, began time.Duration, guests []*guest) {
	ids := idsOf(slices.DeleteFunc(slices.Clone(guests), func(v *guest) bool {
		return v.state == nil || !v.state.Running || v.process.Stopped || v.signalledAt != 0
	}))
	if len(ids) == 0 {
		return
	}
	g.ledger.addPaused(ids)
	_ = g.ledger.save() // Reconcile tries again, and reports the error

	ctx, cancel := context.WithTimeout(ctx, began+pauseTimeout-g.machine.Clock())
	defer cancel()
	if err := g.machine.Hypervisor.Pause(ctx, ids); err != nil {
		g.machine.Logger.Warn("libvirt has not paused every guest", "error", err)
	}
}

// signalStop stops processes, also those of paused guests: libvirt or a block job could still make them write.
func (g *Guard) signalStop(guests []*guest) error {
	running := slices.DeleteFunc(slices.Clone(guests), func(v *guest) bool { return v.process.Stopped || v.killedAt != 0 })
	for _, v := range running {
		g.ledger.addStopped(v)
	}
	_ = g.ledger.save() // Reconcile tries again, and reports the error

	var firstErr error
	for _, v := range running {
		err := g.machine.Processes.Signal(v.process, unix.SIGSTOP) //mutant:guard-only-asks-libvirt
		firstErr = cmp.Or(firstErr, err)
		if err == nil && v.signalledAt == 0 {
			v.signalledAt = g.machine.Clock()
			g.machine.Logger.Warn("guest paused", "guest", v.id(), "pid", v.process.PID)
		}
	}
	return firstErr
}

// killStuck kills the processes that SIGSTOP has not stopped, for example because a write hangs in the
// kernel. It waits as long as the watchdog allows, because a stopped guest can be resumed.
func (g *Guard) killStuck(s status) error {
	now := g.machine.Clock()
	if now < s.fedAt+killAfter { //mutant:stuck-guest-resets-the-host
		return nil
	}
	stuck := g.guestsThat(func(v *guest) bool {
		return v.mustStop(s.order) && v.signalledAt != 0 && now >= v.signalledAt+stopGrace
	})
	return g.kill(stuck, "guest killed because its process has not stopped")
}

func (g *Guard) kill(guests []*guest, event string) error {
	var firstErr error
	for _, v := range guests {
		if v.killedAt != 0 {
			continue
		}
		err := g.machine.Processes.Signal(v.process, unix.SIGKILL)
		firstErr = cmp.Or(firstErr, err)
		if err == nil {
			v.killedAt = g.machine.Clock()
			g.machine.Logger.Warn(event, "guest", v.id(), "pid", v.process.PID)
		}
	}
	return firstErr
}

// recordScan lets the watchdog be fed without a lease, if a complete scan has shown that no guest can write.
func (g *Guard) recordScan(before status, scannedAt time.Duration, errScan error) {
	mayWrite := slices.ContainsFunc(g.guests, func(v *guest) bool {
		return v.mustStop(before.order) && !v.process.Stopped //mutant:guard-trusts-a-sent-signal
	})
	until := scannedAt + stoppedFor
	if mayWrite || errScan != nil || g.checks.proof.Blind { //mutant:guard-trusts-an-incomplete-scan
		until = 0
	}
	g.update(func(s *status) {
		s.stoppedUntil = until
		s.stoppedLease = before.leaseEnd
	})
}

// undescribedError names a guest that is stopped only because libvirt has not described it, or is nil.
func (g *Guard) undescribedError(o lease.Order) error {
	for _, v := range g.guests {
		if v.mustStop(o) && !v.isGuarded(o) {
			return fmt.Errorf("guest %s is stopped because libvirt does not describe its disks: repair libvirt, or kill process %d",
				v.id(), v.process.PID)
		}
	}
	return nil
}
