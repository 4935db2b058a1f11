package driverhost

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"
)

// backoff returns the pauses between retries. They double from first up to 32 times first.
type backoff struct {
	first time.Duration
	shift uint
}

func newBackoff(first time.Duration) *backoff { return &backoff{first: first} }

func (b *backoff) reset() { b.shift = 0 }

func (b *backoff) next() time.Duration {
	d := b.first << b.shift
	b.shift = min(b.shift+1, 5)
	return d
}

func (b *backoff) wait(ctx context.Context) {
	receive(ctx, time.After(b.next()))
}

// awaitService is how long the image service or a store may be away before a copy fails.
const awaitService = 10 * time.Minute

// persist repeats a call while a service is away. The wait begins anew whenever the copy has got further.
func persist(ctx context.Context, logger hclog.Logger, service string, reached func() int64, call func() error) error {
	var since time.Time
	for pause, furthest := newBackoff(time.Second), int64(-1); ctx.Err() == nil; {
		err := call()
		least, away := Pause(err)
		switch {
		case !away || ctx.Err() != nil:
			return err
		case reached() > furthest:
			since, furthest = time.Now(), reached()
			logger.Warn(service+" unavailable, retrying", "error", err)
		case time.Since(since) >= awaitService:
			return fmt.Errorf("gave up after %v: %w", awaitService, err)
		}
		receive(ctx, time.After(max(least, pause.next())))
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
