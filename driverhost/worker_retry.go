package driverhost

import (
	"context"
	"time"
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

// lastLogged is the error that a retrying loop logged last. The loop logs an error only
// when it changes.
type lastLogged string

// changes reports whether problem differs from the last one, and remembers it.
func (l *lastLogged) changes(problem string) bool {
	same := string(*l) == problem
	*l = lastLogged(problem)
	return !same
}
