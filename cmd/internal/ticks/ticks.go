// Package ticks paces the loops that repeat until their context ends.
package ticks

import (
	"context"
	"iter"
	"time"
)

// Every yields after each interval, until ctx ends. A slow loop misses ticks, as with [time.Ticker].
func Every(ctx context.Context, interval time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for {
			select {
			case now := <-tick.C:
				if !yield(now) {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

// Sleep waits until d has passed or ctx ends. It returns the error of ctx, which is nil if the caller
// may continue.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// maxDoublings keeps a pause from overflowing.
const maxDoublings = 16

// Backoff returns the pause after a number of earlier pauses. It doubles from first up to longest, at most 16 times.
func Backoff(first, longest time.Duration, earlier int) time.Duration {
	return min(first<<min(earlier, maxDoublings), longest)
}
