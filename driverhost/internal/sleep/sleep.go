// Package sleep has the cancellable sleep and the exponential backoff of the host and its drivers.
package sleep

import (
	"context"
	"time"
)

// For waits until d has passed or ctx ends. It returns the error of ctx, which is nil if the caller
// may continue.
func For(ctx context.Context, d time.Duration) error {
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
