package driverhost

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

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

// afterRunTime runs act once this process has run for d, unless the caller calls stop first. It counts
// in steps, so a stall costs one step: whatever it waits for has probably stalled, too. stop
// waits for an act that is running.
func afterRunTime(d time.Duration, act func()) (stop func()) {
	return afterRestartable(d, new(atomic.Bool), act)
}

// afterRestartable is like [afterRunTime]. A step that finds restart set clears it, and restarts the wait.
func afterRestartable(d time.Duration, restart *atomic.Bool, act func()) (stop func()) {
	const steps = 10
	stopped := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for left := steps; left > 0; {
			select {
			case <-time.After(d / steps):
			case <-stopped:
				return
			}
			left--
			restarted := restart.Swap(false)
			if restarted {
				left = steps
			}
		}
		act()
	})
	return func() {
		close(stopped)
		wg.Wait()
	}
}
