// Package sleep has the cancellable sleep of the host and its drivers.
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
