package host

import (
	"cmp"
	"context"
	"errors"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

var errNoMajority = errors.New("the guard does not reach a majority of the voters: check its log")

// Reconcile is one round: it stores the newest order, stops, resumes or destroys guests accordingly, and
// checks the host. It returns the most urgent problem.
func (g *Guard) Reconcile(ctx context.Context) error {
	// A failing disk must not keep guests running, so they are handled in any case.
	errStore := g.storeOrder()
	s := g.current()
	obeyed, errGuests := g.handleGuests(ctx, s)
	errLedger := g.ledger.save()

	// A stopped guest resumes only once the voters approve its volumes, so the next lease requests ask for that.
	needApproval := g.guestsThat(func(v *guest) bool {
		return !s.fenced() && (g.ledger.has(v) || g.rehearsal.includes(v))
	})
	g.askAbout(s.order, needApproval)

	errProof := g.checkHost(ctx)
	errChecks := g.checks.problem()
	if s.fenced() { // the checks do not run, so their other results become outdated
		errChecks = g.checks.whyNotCounted()
	}

	// Publish the result. The errors are in the order of their urgency.
	err := cmp.Or(errStore, errGuests, errLedger, errChecks, errProof)
	proved := g.checks.whyNotCounted() == nil
	g.update(func(next *status) {
		next.reconcileErr = err
		next.proved = proved
		next.hookKnowsDisks = g.checks.proof.HookKnowsDisks
		if obeyed {
			next.obeyed = s.stored.Order.Version
		}
	})
	return err
}

// storeOrder makes the newest order survive a reboot, and begins or ends enforcing.
func (g *Guard) storeOrder() error {
	s := g.current()
	next := commitment{Order: s.order, Addresses: s.addresses}
	next.Enforcing = s.stored.Enforcing && s.order.Mode != lease.Observe

	// Enforcing begins only if it is safe, and would stop no healthy host. The checks and TendWatchdog
	// report their own failures.
	var errUnready error
	if s.order.Mode == lease.Enforce && !next.Enforcing {
		if s.order.Version != g.checks.order {
			g.checks.order = s.order.Version
			g.checks.expire()
		}
		if !s.hasLease(g.machine.Clock() + lease.Duration/2) {
			errUnready = errNoMajority
		}
		next.Enforcing = s.armed && errUnready == nil && g.checks.allowEnforcing()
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

// handleGuests reports whether the guests are as the order demands. Only a fence can take several rounds.
func (g *Guard) handleGuests(ctx context.Context, s status) (obeyed bool, err error) {
	// With a lease, guests may run, unless a rehearsal is stopping them.
	if s.hasLease(g.machine.Clock()) {
		g.outage = outage{}
		errRehearsal := g.rehearse(ctx, s)
		if g.rehearsal.phase == stopping {
			return true, errRehearsal
		}
		errResume := g.resumeGuests(ctx)
		var errStart error
		if s.hasLease(g.machine.Clock() + retireTimeout) { // on_readmit must not delay the stop of guests
			errStart = g.reinstate(ctx)
		}
		return true, cmp.Or(errResume, errRehearsal, errStart)
	}

	// Without a lease, a fenced guard destroys the guests, and an enforcing one stops them.
	errRehearsal := g.endRehearsal(errNoMajority)
	switch {
	case s.fenced(): // also under an override, because the guests may run elsewhere by now
		obeyed, err = g.destroyGuests(ctx, s)
		return obeyed, cmp.Or(err, errRehearsal)
	case s.enforcing(): //mutant:observing-guard-pauses
		errStop := g.stopGuests(ctx, s)
		errResume := g.resumeUnguarded(ctx, s)
		return true, cmp.Or(errStop, g.undescribedError(s.order), errResume, errRehearsal)
	}

	// A guard that does not enforce only logs the lost lease.
	g.outage = outage{}
	g.logLostLease(ctx, s)
	errResume := g.resumeGuests(ctx)
	return true, cmp.Or(errResume, errRehearsal)
}

// logLostLease says once for each lost lease what an enforcing guard would have done.
func (g *Guard) logLostLease(ctx context.Context, s status) {
	end := cmp.Or(s.leaseEnd, g.startedAt+lease.Duration)
	if end == g.loggedLease || g.machine.Clock() < end {
		return
	}
	g.loggedLease = end

	// The self-checks report both errors.
	_ = g.scan()
	_ = g.describe(ctx, describeTimeout, g.guests)
	stopped := g.guestsThat(func(v *guest) bool { return v.isGuarded(s.order) || v.state == nil })
	g.machine.Logger.Warn("lease expired, an enforcing guard would pause guests", "guests", idsOf(stopped))
}
