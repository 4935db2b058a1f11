package driverhost

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// SlowSite is how long a [SiteReader] waits for a site that is [Awaited].
const SlowSite = 15 * time.Second

type awaitedKey struct{}

// WithAwaited returns a context in which a [SiteReader] gives these sites [SlowSite] to answer.
func WithAwaited(ctx context.Context, backendIDs []string) context.Context {
	return context.WithValue(ctx, awaitedKey{}, backendIDs)
}

// Awaited returns the sites that a failover cannot do without, so that a slow one must not count as lost.
func Awaited(ctx context.Context) (backendIDs []string) {
	backendIDs, _ = ctx.Value(awaitedKey{}).([]string) // nil without a value
	return slices.Clone(backendIDs)
}

// after runs act once this process has run for d, unless the caller calls stop first. It counts
// in steps, so a stall costs one step: whatever it waits for has probably stalled, too. stop
// waits for an act that is running.
func after(d time.Duration, act func()) (stop func()) {
	const steps = 10
	stopped := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for range steps {
			select {
			case <-time.After(d / steps):
			case <-stopped:
				return
			}
		}
		act()
	})
	return func() {
		close(stopped)
		wg.Wait()
	}
}

// leaseEnded reports whether the lease of a driver call has expired. It reads the lease's clock,
// because the timer that ends the call's context may be late in a process that was stopped.
func leaseEnded(call context.Context) bool {
	until, _ := DeadlineOf(call).Deadline()
	return until == 0
}

// lostOnlyLease reports whether a failed call ended because its lease did.
func lostOnlyLease(call context.Context, failure error) bool {
	return failure != nil && (errors.Is(failure, ErrLeaseEnded) || leaseEnded(call))
}
