package worker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

// backoff returns the pauses between retries. They double from first up to 32 times first.
type backoff struct {
	first  time.Duration
	pauses int // since the last reset
}

func newBackoff(first time.Duration) *backoff { return &backoff{first: first} }

func (b *backoff) reset() { b.pauses = 0 }

func (b *backoff) next() time.Duration {
	d := sleep.Backoff(b.first, 32*b.first, b.pauses)
	b.pauses++
	return d
}

func (b *backoff) wait(ctx context.Context) {
	_ = sleep.For(ctx, b.next())
}

// outageTimeout is how long an outside service may be unavailable before a copy fails.
const outageTimeout = 10 * time.Minute

// errGaveUp ends the retries, although the error that it comes with is retryable.
var errGaveUp = errors.New("gave up")

// retryWhileUnavailable retries a call until it succeeds, fails permanently, or has made no progress for
// outageTimeout. It logs each outage once.
func retryWhileUnavailable(
	ctx context.Context, logger hclog.Logger, service string, bytesDone func() int64, call func() error,
) error {
	retry := newBackoff(time.Second)
	var outageStart time.Time
	furthest := int64(-1)
	for ctx.Err() == nil {
		err := call()
		minDelay, retryable := driverhost.RetryDelay(err)
		if !retryable || errors.Is(err, errGaveUp) || ctx.Err() != nil {
			return err
		}

		// If the transfer has advanced since the last failure, this is a new outage.
		if done := bytesDone(); done > furthest {
			furthest = done
			outageStart = time.Now()
			retry.reset()
			logger.Warn(service+" unavailable, retrying", "error", err)
		} else if time.Since(outageStart) >= outageTimeout {
			return fmt.Errorf("%w after %v: %w", errGaveUp, outageTimeout, err)
		}
		_ = sleep.For(ctx, max(minDelay, retry.next()))
	}
	return context.Cause(ctx)
}

// lastLogged is the error that a retrying loop logged last. The loop logs an error only
// when it changes.
type lastLogged string

// changes reports whether problem differs from the last one, and remembers it.
func (l *lastLogged) changes(problem string) bool {
	same := string(*l) == problem
	*l = lastLogged(problem)
	return !same
}

// isRetryable reports whether err comes from [driverhost.RetryAfter]. Any other error is permanent.
func isRetryable(err error) bool {
	_, ok := driverhost.RetryDelay(err)
	return ok
}
