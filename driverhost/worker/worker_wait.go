package worker

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/runtimer"
	"github.com/lockstep-storage/lockstep/fsm"
)

// receive waits for a channel. It returns false if ctx ends first.
func receive[T any](ctx context.Context, ch <-chan T) bool {
	select {
	case <-ch:
		return true
	case <-ctx.Done():
		return false
	}
}

// waitUntil waits for a state for which holds returns true. It returns false if ctx ends first.
func (v view) waitUntil(ctx context.Context, holds func(*fsm.State) bool) (reached bool) {
	for {
		changed := v.View(func(s *fsm.State) { reached = holds(s) })
		if reached || !receive(ctx, changed) {
			return reached
		}
	}
}

// errSuperseded is the cause of a call's end when the state no longer wants it.
var errSuperseded = errors.New("superseded by a later decision")

// contextWhile returns a context that ends when holds returns false for the state.
func (v view) contextWhile(ctx context.Context, holds func(*fsm.State) bool) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		if v.waitUntil(ctx, func(s *fsm.State) bool { return !holds(s) }) {
			cancel(errSuperseded)
		}
	})
	return ctx, func() {
		cancel(context.Canceled)
		wg.Wait()
	}
}

// afterNoProgress is like [runtimer.After], but each [driverhost.ReportProgress] on the returned context restarts the wait.
func afterNoProgress(parent context.Context, d time.Duration, act func()) (ctx context.Context, stop func()) {
	var progressed atomic.Bool
	ctx = driverhost.WithProgress(parent, func() { progressed.Store(true) })
	return ctx, runtimer.Restartable(d, &progressed, act)
}
