package driverhost

import (
	"context"
	"time"
)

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

// Tender is a driver with the capability Tend.
type Tender interface {
	// Tend lets the driver do what it does periodically. The agent calls it every few seconds
	// while the member may work at the active site. A failover waits for its end.
	Tend(ctx context.Context, req TendRequest) error
}

// TendRequest are the parameters of a driver's turn for periodic work.
type TendRequest struct {
	Token Token

	// InUse has the volumes that instances use, some at a time, in the first calls to a driver.
	// It restores their exports, if a restart of the node can lose them.
	InUse []Volume

	// RPOTarget is the longest replication lag that the cluster tolerates: its RPO target, or else 5
	// minutes. A driver that replicates at intervals chooses them to meet it. Older agents send 0.
	RPOTarget time.Duration
}
