package verify

import (
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// term is how long a lease lasts without renewal in the checks that wait for its end.
const term = 3 * time.Second

// longTerm is that of the other checks, which a busy machine must not fail.
const longTerm = 20 * time.Second

// lease is the lease of the kit's service. It renews itself while it is held.
type lease struct {
	length time.Duration // from each renewal

	mu      sync.Mutex
	held    bool
	until   time.Duration
	renewed chan struct{} // closed and replaced at every change

	done    chan struct{}
	renewer sync.WaitGroup
}

var _ driverhost.Deadline = (*lease)(nil)

func newLease(length time.Duration) *lease {
	l := &lease{length: length, renewed: make(chan struct{}), done: make(chan struct{})}
	l.renewer.Go(l.renewals)
	return l
}

// Deadline implements [driverhost.Deadline].
func (l *lease) Deadline() (until time.Duration, renewed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.until, l.renewed
}

func (l *lease) hold() { l.change(func(bool) bool { return true }) }
func (l *lease) drop() { l.change(func(bool) bool { return false }) }

// change decides from whether the lease is held whether it is held from now on. A held
// lease is renewed.
func (l *lease) change(next func(held bool) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held, l.until = next(l.held), 0
	if now, err := driverhost.BootTime(); err == nil && l.held {
		l.until = now + l.length
	}
	close(l.renewed)
	l.renewed = make(chan struct{})
}

func (l *lease) renewals() {
	ticker := time.NewTicker(term / 4)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			l.change(func(held bool) bool { return held })
		case <-l.done:
			return
		}
	}
}

// stop ends the renewals. A held lease still lasts until its deadline.
func (l *lease) stop() {
	close(l.done)
	l.renewer.Wait()
}

// fixed is a deadline that nothing renews.
type fixed time.Duration

// Deadline implements [driverhost.Deadline].
func (f fixed) Deadline() (until time.Duration, renewed <-chan struct{}) {
	return time.Duration(f), nil
}
