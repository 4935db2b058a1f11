package web

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
)

// recheck bounds how long a blocking read or a stream outlives a revoked token or a
// policy change. Expiry needs no polling because the token states it.
const recheck = 5 * time.Second

// whileAllowed calls do without a time limit. It cancels do's context when the caller
// loses access, and the refusal becomes the answer unless do has already answered. An
// unavailable authenticator also ends the wait, since it would reject a new request as
// well.
func (x *Exchange) whileAllowed(policies []string, do func() error) error {
	if err := x.hold(x.mw.waiting, 1); err != nil { //mutant:streams-without-bound
		return err
	}
	if x.mw.Authenticator == nil {
		return do()
	}
	whole := x.Request
	defer func() { x.Request = whole }()
	ctx, end := context.WithCancelCause(whole.Context())
	x.Request = whole.WithContext(ctx)
	var watch sync.WaitGroup
	defer watch.Wait()
	defer end(nil)
	shown, until := x.shown, x.until
	watch.Go(func() { end(x.mw.awaitRefusal(ctx, shown, until, policies)) })
	return do()
}

// awaitRefusal blocks until the caller loses access under the policies and returns the
// reason. It returns nil if ctx ends first.
func (m *Middleware) awaitRefusal(ctx context.Context, shown auth.Request, until time.Time, policies []string) error {
	for {
		wait := recheck
		if !until.IsZero() {
			wait = min(wait, max(0, time.Until(until)))
		}
		timer := time.NewTimer(wait)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return nil
		}

		// Check the token and the policies again: either may have changed since the request began.
		rules := m.Policies()
		shown.ForRules = rules.HasRules()
		caller, err := auth.Identify(ctx, m.Authenticator, shown)
		if errors.Is(err, auth.ErrUnavailable) || errors.Is(err, auth.ErrBusy) { // if ctx has ended, the caller ignores this error
			return unavailable(err)
		}
		if err != nil {
			return unauthorized()
		}
		if err := permitted(rules.RightsOf(caller), nil, policies); err != nil {
			return err
		}

		until = caller.Until
	}
}

// LostAccess returns why a waiting request lost access, or nil if it still has it.
func (x *Exchange) LostAccess() error {
	if f, ok := errors.AsType[*Fault](context.Cause(x.Context())); ok {
		return f
	}
	return nil
}
