package objects

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// The delays triple, so all attempts at a request take about two seconds. A longer outage is left to the
// job, which reports it and resumes from its last checkpoint.
const (
	maxAttempts = 6
	firstDelay  = 20 * time.Millisecond
)

// Retry repeats an idempotent request while it fails with an error of [Unavailable], up to a few times.
// It does not repeat a request that has timed out, because that has waited long enough.
func Retry(ctx context.Context, request func() error) error {
	delay := firstDelay
	for attempt := 1; ; attempt++ {
		err := request()
		if !IsUnavailable(err) || errors.Is(err, ErrTimeout) || attempt == maxAttempts {
			return err
		}

		// The jitter keeps the workers of many jobs from returning at the same moment.
		if ticks.Sleep(ctx, delay/2+rand.N(delay/2)) != nil {
			return context.Cause(ctx)
		}
		delay *= 3
	}
}

// IsUnavailable reports whether an error is temporary.
func IsUnavailable(err error) bool {
	_, temporary := driverhost.RetryDelay(err)
	return temporary
}
