package driverhost

import (
	"context"
	"strings"
	"time"
	"unicode/utf8"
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
	timer := time.NewTimer(b.next())
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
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

// maxText bounds a driver's text in a log entry, in bytes.
const maxText = 1000

// text prepares a driver's text for a log entry, which needs valid UTF-8 of limited
// length; file names, for example, may be invalid. It joins lines into one, because a
// table shows the text in a cell.
func text(words string) string {
	words = strings.ToValidUTF8(strings.ReplaceAll(words, "\n", "; "), string(utf8.RuneError))
	if len(words) <= maxText {
		return words
	}
	return strings.ToValidUTF8(words[:maxText], "") + "..."
}
