package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

const (
	// stoppedFor is how long a look at stopped guests lets the watchdog be fed.
	stoppedFor = 15 * time.Second
	// observerCheckInterval is how often a guard that only observes checks that it could control the guests.
	observerCheckInterval = time.Minute
	// parallelCalls stays below the 20 workers that libvirt has by default.
	parallelCalls = 16
)

// Hypervisor controls the guests of a host. Its methods may be called concurrently.
type Hypervisor interface {
	// CheckHook returns why guests could start without the guard's consent. It does not call the hypervisor.
	CheckHook() error
	// Guests returns all active guests, including those that are starting.
	Guests(ctx context.Context) ([]Guest, error)
	// Pause succeeds only once the writes of the guest have ended.
	Pause(ctx context.Context, id string) error
	Resume(ctx context.Context, id string) error
	Destroy(ctx context.Context, id string) error
	// Retire takes a fenced host out of service, because Nova evacuates no host that sends heartbeats.
	Retire(ctx context.Context) error
}

// Guest is an active virtual machine.
type Guest struct {
	ID      string
	Volumes []string
	Paused  bool
	Busy    bool // an operation is under way, after which the guest may run or finish writes
}

// isGuarded reports whether the guest may have a replicated volume. An unknown volume counts as one.
func (v Guest) isGuarded(o lease.Order) bool {
	return slices.ContainsFunc(v.Volumes, func(id string) bool {
		return !slices.Contains(o.Exempt, id) //mutant:guard-stops-exempt-guests
	})
}

// Reconcile stores the newest order, and pauses, resumes or destroys guests accordingly.
func (g *Guard) Reconcile(ctx context.Context) error {
	// A failing disk must not keep guests running, so they are handled in any case.
	errStore := g.storeOrder(ctx)
	s := g.current()
	errGuests := g.handleGuests(ctx, s)

	errHook := g.machine.Hypervisor.CheckHook()
	err := cmp.Or(errors.Join(errStore, errGuests), errHook, g.checkWhileObserving(ctx, s))
	g.update(func(next *status) {
		next.reconcileErr = err
		next.hooked = errHook == nil         //mutant:guard-counts-without-a-hook
		if errGuests == nil || !s.fenced() { //mutant:guard-confirms-before-destroying
			next.obeyed = s.stored.Order.Version
		}
	})
	return err
}

// storeOrder makes the newest order survive a reboot, and begins or ends enforcing.
func (g *Guard) storeOrder(ctx context.Context) error {
	s := g.current()
	next := commitment{Order: s.order, Addresses: s.addresses}
	next.Enforcing = s.stored.Enforcing && s.order.Mode != lease.Observe
	var errUnready error
	if s.order.Mode == lease.Enforce && !next.Enforcing && s.armed { // TendWatchdog reports a failure to arm
		errUnready = g.checkReady(ctx, s)
		next.Enforcing = errUnready == nil
	}
	if next.equal(s.stored) {
		return errUnready
	}
	if err := g.machine.Durable.Save(commitmentFile, next); err != nil { //mutant:guard-forgets-its-mode
		return err
	}
	g.update(func(s *status) { s.stored = next })
	if next.Order.Mode != s.stored.Order.Mode || next.Enforcing != s.stored.Enforcing {
		g.machine.Logger.Info("mode changed", "mode", next.Order.Mode, "enforcing", next.Enforcing)
	}
	return errUnready
}

// checkReady returns why enforcing would be unsafe, or would stop a healthy host.
func (g *Guard) checkReady(ctx context.Context, s status) error {
	if !s.hasLease(g.machine.Clock() + lease.Duration/2) {
		return errors.New("the guard does not reach a majority of the voters: check its log")
	}
	if err := g.machine.Hypervisor.CheckHook(); err != nil {
		return err
	}
	_, err := g.machine.Hypervisor.Guests(ctx)
	return err
}

// checkWhileObserving returns why the guard could not control the guests, so that operators learn of it early.
func (g *Guard) checkWhileObserving(ctx context.Context, s status) error {
	if s.stored.Order.Mode != lease.Observe {
		return nil
	}
	if now := g.machine.Clock(); now >= g.nextCheck {
		g.nextCheck = now + observerCheckInterval
		_, g.checkErr = g.machine.Hypervisor.Guests(ctx)
	}
	return g.checkErr
}

func (g *Guard) handleGuests(ctx context.Context, s status) error {
	switch {
	case s.fenced(): // also under an override, because the guests may run elsewhere by now
		return g.destroyGuests(ctx, s)
	case s.hasLease(g.machine.Clock()):
		return g.resumeGuests(ctx)
	case s.enforcing(): //mutant:observing-guard-pauses
		return g.pauseGuests(ctx, s)
	}
	return errors.Join(g.resumeGuests(ctx), g.logLostLease(ctx, s))
}

func (g *Guard) guardedGuests(ctx context.Context, s status) ([]Guest, error) {
	guests, err := g.machine.Hypervisor.Guests(ctx)
	return slices.DeleteFunc(guests, func(v Guest) bool { return !v.isGuarded(s.order) }), err
}

// recordIfStopped lets the watchdog be fed without a lease, if no guarded guest can write.
func (g *Guard) recordIfStopped(guarded []Guest, before status) {
	if slices.ContainsFunc(guarded, func(v Guest) bool { return !v.Paused || v.Busy }) { //mutant:guard-trusts-a-hanging-pause
		return
	}
	g.update(func(s *status) {
		s.stoppedUntil = g.machine.Clock() + stoppedFor
		s.stoppedLease = before.leaseEnd
	})
}

// pauseGuests pauses the running guests.
func (g *Guard) pauseGuests(ctx context.Context, s status) error {
	guests, err := g.guardedGuests(ctx, s)
	if err != nil {
		return err
	}

	// The record comes first, so that a crash leaves no guest paused for ever.
	running := idsOf(slices.DeleteFunc(slices.Clone(guests), func(v Guest) bool { return v.Paused }))
	errRecord := g.recordPaused(slices.Concat(g.paused, running))
	err = g.forEach(ctx, running, g.machine.Hypervisor.Pause, "lease expired, guest paused")
	if err != nil { //mutant:failed-pause-counts
		return errors.Join(errRecord, err)
	}

	// On an overloaded host, another look at the guests could come too late for the watchdog.
	for i := range guests {
		guests[i].Paused = true
	}
	g.recordIfStopped(guests, s)
	return errRecord
}

// resumeGuests resumes the guests that the guard has paused, and forgets those that run or are gone.
func (g *Guard) resumeGuests(ctx context.Context) error {
	if len(g.paused) == 0 {
		return nil
	}
	guests, err := g.machine.Hypervisor.Guests(ctx)
	if err != nil {
		return err
	}
	guests = slices.DeleteFunc(guests, func(v Guest) bool {
		return !slices.Contains(g.paused, v.ID) || (!v.Paused && !v.Busy)
	})
	errRecord := g.recordPaused(idsOf(guests))
	paused := idsOf(slices.DeleteFunc(guests, func(v Guest) bool { return !v.Paused }))
	return errors.Join(errRecord, g.forEach(ctx, paused, g.resumeIfAllowed, "guest resumed"))
}

// resumeIfAllowed looks at the lease again, because earlier calls may have taken long.
func (g *Guard) resumeIfAllowed(ctx context.Context, id string) error {
	s := g.current()
	protected := s.armed && s.hasLease(g.machine.Clock())
	switch {
	case s.fenced(), s.enforcing() && !protected:
		return errors.New("guests stay paused until the guard has a lease and a watchdog")
	case s.order.Hold && !s.overridden: //mutant:guard-resumes-after-a-recovery
		return errors.New("guests stay paused because a fence may have been lost in a quorum recovery or the guard's removal: " +
			"if they run nowhere else, run 'lockstep guard enforce' for this host")
	}
	return g.machine.Hypervisor.Resume(ctx, id)
}

func (g *Guard) destroyGuests(ctx context.Context, s status) error {
	guests, err := g.guardedGuests(ctx, s)
	if err != nil {
		return err
	}
	g.recordIfStopped(guests, s)
	if err := g.forEach(ctx, idsOf(guests), g.machine.Hypervisor.Destroy, "host fenced, guest destroyed"); err != nil {
		return err
	}
	if s.obeyed == s.order.Version {
		return nil
	}
	g.recordIfStopped(nil, s) // retiring may take a while
	if err := g.machine.Hypervisor.Retire(ctx); err != nil {
		g.machine.Logger.Error("on_fence failed: stop nova-compute yourself", "error", err)
	}
	return nil
}

// logLostLease says once for each lost lease what an enforcing guard would have done.
func (g *Guard) logLostLease(ctx context.Context, s status) error {
	end := cmp.Or(s.leaseEnd, g.startedAt+lease.Duration)
	if end == g.loggedLease || g.machine.Clock() < end {
		return nil
	}
	guests, err := g.guardedGuests(ctx, s)
	if err != nil {
		return err
	}
	g.loggedLease = end
	g.machine.Logger.Warn("lease expired, an enforcing guard would pause guests", "guests", idsOf(guests))
	return nil
}

func (g *Guard) recordPaused(ids []string) error {
	slices.Sort(ids)
	ids = slices.Compact(ids)
	if slices.Equal(ids, g.paused) {
		return nil
	}
	g.paused = ids
	return g.machine.Volatile.Save(pausedFile, ids)
}

// forEach acts on every guest, logs each success, and returns the first error in the order of ids.
func (g *Guard) forEach(ctx context.Context, ids []string, act func(context.Context, string) error, event string) error {
	errs := make([]error, len(ids))
	var calls errgroup.Group
	calls.SetLimit(parallelCalls)
	for i, id := range ids {
		calls.Go(func() error {
			errs[i] = act(ctx, id)
			return nil
		})
	}
	_ = calls.Wait() // errs has the results
	for i, id := range ids {
		if errs[i] != nil {
			errs[i] = fmt.Errorf("guest %s: %w", id, errs[i])
		} else {
			g.machine.Logger.Warn(event, "guest", id)
		}
	}
	return cmp.Or(errs...)
}

func idsOf(guests []Guest) []string {
	ids := make([]string, len(guests))
	for i, v := range guests {
		ids[i] = v.ID
	}
	return ids
}
