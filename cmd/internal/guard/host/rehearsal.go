package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

// The running guard does a rehearsal itself. So the rehearsal has the guard's permissions, and the guests
// are resumed even if the command that has asked for it is interrupted.
const (
	// requestLifetime keeps a guard that starts later from pausing guests for a command that has given up.
	requestLifetime = 15 * time.Second
	// phaseTimeout bounds the waits for the voters and for libvirt.
	phaseTimeout = 30 * time.Second
	// rehearsalTimeout covers the request and all phases.
	rehearsalTimeout = requestLifetime + 3*phaseTimeout
)

// Rehearsal is the result of pausing and resuming the guarded guests of a host.
type Rehearsal struct {
	RequestedAt time.Duration `json:"requested_at"`
	Guests      int           `json:"guests"`
	StopTook    time.Duration `json:"stop_took"` // until the guard had seen every process stopped
	Error       string        `json:"error,omitempty"`
}

// RequestRehearsal asks the running guard for a rehearsal, and returns the RequestedAt of its result.
func (m Machine) RequestRehearsal() (time.Duration, error) {
	now := m.Clock()
	return now, m.Volatile.Save(rehearsalRequestFile, now)
}

// AwaitRehearsal returns the result of a request, or an error if the rehearsal has failed.
func (m Machine) AwaitRehearsal(ctx context.Context, requestedAt time.Duration) (Rehearsal, error) {
	for {
		var result Rehearsal
		var pending time.Duration
		err := errors.Join(m.Volatile.Load(rehearsalRequestFile, &pending), m.Volatile.Load(rehearsalFile, &result))
		waited := m.Clock() - requestedAt
		switch {
		case err != nil:
			return result, err
		case result.RequestedAt == requestedAt && result.Error != "":
			return result, fmt.Errorf("the rehearsal has failed: %s", result.Error)
		case result.RequestedAt == requestedAt:
			return result, nil
		case pending == requestedAt && waited > requestLifetime:
			return result, errors.New("the guard has not begun the rehearsal: check that it runs this version, and has a lease")
		case waited > rehearsalTimeout:
			return result, errors.New("the guard has not finished the rehearsal: check 'systemctl status lockstep-guard'")
		}

		if err := ticks.Sleep(ctx, checkInterval); err != nil {
			return result, fmt.Errorf("%w: the guard finishes the rehearsal by itself, and resumes its guests", err)
		}
	}
}

type rehearsalPhase int

const (
	noRehearsal rehearsalPhase = iota
	approving                  // the voters confirm that the guests could be resumed
	stopping
	resuming
)

// rehearsal is the progress of a [Rehearsal].
type rehearsal struct {
	phase   rehearsalPhase
	since   time.Duration // when the phase began
	guests  []*guest
	result  Rehearsal
	failure error
}

func (r *rehearsal) includes(v *guest) bool { return slices.Contains(r.guests, v) }

// rehearse advances the rehearsal by one round, or begins a requested one. The guard must have a lease.
func (g *Guard) rehearse(ctx context.Context, s status) error {
	switch g.rehearsal.phase {
	case noRehearsal:
		return g.beginRehearsal(ctx, s)
	case approving:
		return g.stopOnceApproved(ctx, s)
	case stopping:
		g.awaitRehearsedStop()
	case resuming:
		if g.ledger.isEmpty() {
			return g.endRehearsal(nil)
		}
		if g.machine.Clock() > g.rehearsal.since+phaseTimeout {
			return g.endRehearsal(errors.New("not every guest has resumed, and the guard keeps trying: run 'lockstep guard list'"))
		}
	}
	return nil
}

func (g *Guard) beginRehearsal(ctx context.Context, s status) error {
	var requestedAt time.Duration
	now := g.machine.Clock()
	if err := g.machine.Volatile.Load(rehearsalRequestFile, &requestedAt); err != nil {
		return err
	}
	if requestedAt == 0 || now > requestedAt+requestLifetime {
		return nil // no request, or an expired one
	}

	// The operator may have just fixed a problem. This round repeats the checks, and the next one begins.
	if g.checks.problem() != nil && g.checks.request != requestedAt {
		g.checks.request = requestedAt
		g.checks.expire()
		return nil
	}

	// Clear the request, so that it is acted on only once.
	if err := g.machine.Volatile.Save(rehearsalRequestFile, time.Duration(0)); err != nil {
		return err
	}
	g.rehearsal = rehearsal{phase: approving, since: now, result: Rehearsal{RequestedAt: requestedAt}}

	// Only a healthy guard that is not resuming guests may rehearse.
	if problem := g.Report().Problem; problem != "" {
		return g.endRehearsal(errors.New(problem))
	}
	if !g.ledger.isEmpty() {
		return g.endRehearsal(errors.New("the guard is still resuming guests: try again later"))
	}

	if err := g.scan(); err != nil {
		return g.endRehearsal(err)
	}
	if err := g.describe(ctx, describeTimeout, g.guests); err != nil {
		return g.endRehearsal(fmt.Errorf("%w: check libvirt", err))
	}
	g.rehearsal.guests = g.guestsThat(func(v *guest) bool { return v.isGuarded(s.order) })
	return nil
}

// stopOnceApproved stops no guest that the guard could not resume.
func (g *Guard) stopOnceApproved(ctx context.Context, s status) error {
	r := &g.rehearsal
	began := g.machine.Clock()
	var refusal error
	if !s.hasLease(began + lease.Duration/2) {
		refusal = errNoMajority
	}
	for _, v := range r.guests {
		refusal = cmp.Or(refusal, g.whyNotResume(v))
	}
	if refusal != nil && began > r.since+phaseTimeout {
		return g.endRehearsal(fmt.Errorf("no guest was paused: %w", refusal))
	}
	if refusal != nil {
		return nil //nolint:nilerr // the next round asks again
	}

	g.machine.Logger.Warn("rehearsal pauses guests", "guests", len(r.guests))
	errScan := g.scan()
	r.guests = g.guestsThat(r.includes)
	_ = g.describe(ctx, describeTimeout, r.guests) // as in an outage, a guest without an answer is only stopped
	g.pause(ctx, began, r.guests)
	errStop := g.signalStop(r.guests)
	r.failure = cmp.Or(errScan, errStop)
	r.phase = stopping
	r.since = began
	return nil
}

// awaitRehearsedStop gives the processes as long as an outage would, but kills none.
func (g *Guard) awaitRehearsedStop() {
	r := &g.rehearsal
	now := g.machine.Clock()
	errScan := g.scan()
	r.failure = cmp.Or(r.failure, errScan)
	running := g.guestsThat(func(v *guest) bool { return r.includes(v) && !v.process.Stopped })
	if len(running) > 0 && r.failure == nil {
		if now < r.since+killAfter {
			return
		}
		r.failure = fmt.Errorf("process %d of guest %s has not stopped, and an outage would kill it: check its storage",
			running[0].process.PID, running[0].id())
	}
	r.result.Guests = len(r.guests)
	r.result.StopTook = now - r.since
	r.phase = resuming
	r.since = now
}

// endRehearsal hands the result to the command. It does nothing unless a rehearsal is under way.
func (g *Guard) endRehearsal(failure error) error {
	r := g.rehearsal
	if r.phase == noRehearsal {
		return nil
	}
	g.rehearsal = rehearsal{}
	if failure == nil {
		failure = r.failure
	}
	if failure != nil {
		r.result.Error = failure.Error()
	}
	return g.machine.Volatile.Save(rehearsalFile, r.result)
}
