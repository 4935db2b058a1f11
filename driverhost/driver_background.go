package driverhost

import "context"

// Worksite is a [Deadline] that must know when a driver works outside a call. The deadline in a
// driver's process is one.
type Worksite interface {
	// Begin returns a context that ends with the current lease, or [ErrLeaseEnded]. The work lasts
	// until the caller calls done.
	Begin(ctx context.Context) (leased context.Context, done func(), err error)
}

// Background begins work on the storage that no call waits for. Its context ends with the lease,
// and the kernel kills the process unless done is called soon after that. Without a lease, it
// returns [ErrLeaseEnded]. A driver with the capability Idles must do all such work this way.
// The ctx derives from that of its Open.
func Background(ctx context.Context) (leased context.Context, done func(), err error) {
	if site, ok := DeadlineOf(ctx).(Worksite); ok {
		return site.Begin(ctx)
	}
	return ctx, func() {}, Allowed(ctx)
}
