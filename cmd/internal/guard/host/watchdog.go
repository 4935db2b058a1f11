package host

import (
	"context"
	"errors"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// longestStart is how long after the hook's last call a guest may still get its process.
const longestStart = time.Minute

// Watchdog resets the host [lease.WatchdogTimeout] after the last feed, even if the process has ended.
type Watchdog interface {
	// Feed arms the watchdog if necessary, and restarts its timeout.
	Feed() error
	// Disarm also stops a watchdog that an earlier process has armed.
	Disarm() error
}

// ErrStillArmed means that a guard has stopped on a host that has guests.
var ErrStillArmed = errors.New("the watchdog stays armed because the host may have guests: " +
	"start the guard again within 20 s, or the host is reset")

func (s status) needsWatchdog() bool {
	return !s.overridden && (s.stored.Enforcing || s.order.Mode == lease.Enforce)
}

// mayFeed reports whether the host may keep running. A fence waits out the last lease, so that still counts.
func (s status) mayFeed(now time.Duration) bool {
	guestsStopped := now < s.stoppedUntil && s.stoppedLease == s.leaseEnd
	return !s.enforcing() || now < s.leaseEnd || guestsStopped //mutant:guard-feeds-without-a-lease
}

// TendWatchdog feeds or disarms the watchdog, and tells libvirt's hook whether guests may start.
func (g *Guard) TendWatchdog() error {
	var overridden bool
	errOverride := g.machine.Volatile.Load(overrideFile, &overridden)

	if overridden != g.current().overridden {
		g.machine.Logger.Warn("local override changed", "on", overridden)
	}

	// The watchdog stops counting as armed before it is disarmed, so that no report claims too much.
	var wasArmed bool
	s := g.update(func(s *status) {
		wasArmed = s.armed || g.published.Armed
		s.overridden = overridden
		s.armed = s.armed && s.needsWatchdog()
	})

	var err error
	switch {
	case !s.needsWatchdog() && wasArmed:
		err = g.disarm()
	case s.needsWatchdog() && s.mayFeed(g.machine.Clock()):
		err = g.feed(s)
	}
	g.update(func(s *status) { s.watchdogErr = err })
	return errors.Join(errOverride, err)
}

// feed feeds the watchdog, and only then lets guests start under the lease.
func (g *Guard) feed(s status) error {
	err := g.machine.Watchdog.Feed()
	g.update(func(s *status) { s.armed = err == nil }) //mutant:guard-counts-without-a-watchdog
	if err != nil {
		return err
	}
	g.update(func(s *status) { s.fedAt = g.machine.Clock() })
	return g.publish(permit{Armed: true, LeaseEnd: s.leaseEnd})
}

// disarm withdraws the permit first, because the hook must never rely on a stopped watchdog.
func (g *Guard) disarm() error {
	before := g.published
	if err := g.publish(permit{LeaseEnd: before.LeaseEnd}); err != nil {
		return errors.Join(err, g.machine.Watchdog.Feed())
	}
	if err := g.machine.Watchdog.Disarm(); err != nil { // some drivers cannot be stopped
		return errors.Join(err, g.machine.Watchdog.Feed(), g.publish(before))
	}
	return nil
}

func (g *Guard) publish(p permit) error {
	if p == g.published {
		return nil
	}
	if err := g.machine.Volatile.Save(permitFile, p); err != nil {
		return err
	}
	g.published = p
	return nil
}

// Stop disarms the watchdog if that is safe. The loops must have ended. Any guest keeps an enforcing
// host armed, because the guest may be resumed or get a replicated volume.
func (g *Guard) Stop(ctx context.Context) error {
	before := g.published
	if !before.Armed {
		return nil
	}
	if !g.current().enforcing() {
		return g.disarm()
	}

	if err := g.checkNoProcesses(); err != nil {
		return err
	}

	// No guest may start between the last look and the end of the watchdog.
	if err := g.publish(permit{LeaseEnd: before.LeaseEnd}); err != nil {
		return errors.Join(ErrStillArmed, err)
	}
	if g.mayBeStartingGuest(ctx) { //mutant:guard-disarms-during-a-start
		return errors.Join(ErrStillArmed, g.publish(before))
	}
	if err := g.checkNoProcesses(); err != nil {
		return errors.Join(err, g.publish(before))
	}
	return g.machine.Watchdog.Disarm()
}

// mayBeStartingGuest reports whether a guest that the hook has admitted may still get its process. libvirt
// lists such a guest, or hangs on it. A libvirt that refuses the connection starts nothing.
func (g *Guard) mayBeStartingGuest(ctx context.Context) bool {
	var admittedAt time.Duration
	err := g.machine.Volatile.Load(admittedFile, &admittedAt)
	if err == nil && (admittedAt == 0 || g.machine.Clock() > admittedAt+longestStart) {
		return false
	}
	listed, err := g.machine.Hypervisor.List(ctx)
	return len(listed) > 0 || errors.Is(err, context.DeadlineExceeded)
}

func (g *Guard) checkNoProcesses() error {
	err := g.scan()
	if err != nil || len(g.guests) > 0 || g.checks.proof.Blind { //mutant:stopped-guard-disarms
		return errors.Join(ErrStillArmed, err)
	}
	return nil
}
