package driverhost

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/internal/runtimer"
)

type progressKey struct{}

// ReportProgress tells the agent that the driver call of ctx has advanced, which restarts the
// call's timeout. A driver calls it after each finished unit of work, such as a volume, a client
// or a block. It must not call it for waiting or retrying: a hung call would then never time out.
// ReportProgress is cheap, does not block, and may be called from any goroutine.
func ReportProgress(ctx context.Context) {
	if notify, ok := ctx.Value(progressKey{}).(func()); ok {
		notify()
	}
}

// WithProgress returns a context in which [ReportProgress] calls notify, and then reports to the
// parent context. The function must not block, and must be safe for concurrent use.
func WithProgress(parent context.Context, notify func()) context.Context {
	return context.WithValue(parent, progressKey{}, func() {
		notify()
		ReportProgress(parent)
	})
}

// WithProgressTimeout returns a context that ends once timeout has passed without a call of
// [ReportProgress] on it. Its [context.Cause] then wraps [context.DeadlineExceeded]. After a
// report, the end may come up to a tenth of the timeout late. The caller must call cancel.
func WithProgressTimeout(parent context.Context, timeout time.Duration) (ctx context.Context, cancel context.CancelFunc) {
	ctx, end := context.WithCancelCause(parent)
	var progressed atomic.Bool
	ctx = WithProgress(ctx, func() { progressed.Store(true) })
	stop := runtimer.Restartable(timeout, &progressed, func() {
		end(fmt.Errorf("no progress for %v: %w", timeout, context.DeadlineExceeded))
	})
	return ctx, sync.OnceFunc(func() {
		end(context.Canceled)
		stop()
	})
}
