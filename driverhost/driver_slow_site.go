package driverhost

import (
	"context"
	"slices"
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
