// Package runtimer has a timer that counts only the time in which this process runs.
package runtimer

import (
	"sync"
	"sync/atomic"
	"time"
)

// After runs act once this process has run for d, unless the caller calls stop first. It counts
// in steps, so a stall costs one step: whatever it waits for has probably stalled, too. stop
// waits for an act that is running.
func After(d time.Duration, act func()) (stop func()) {
	return Restartable(d, new(atomic.Bool), act)
}

// Restartable is like [After]. A step that finds restart set clears it, and restarts the wait.
func Restartable(d time.Duration, restart *atomic.Bool, act func()) (stop func()) {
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
