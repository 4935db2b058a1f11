package driverhost

import (
	"context"
	"runtime"
	"sync"
	"time"
)

// slowStart is how long the start of a driver's process may keep others waiting. One that
// takes longer probably waits for its storage, and needs no processor.
const slowStart = 500 * time.Millisecond

// starts lets the services of a node take turns to start processes. A hundred at once starved
// the node until its leases expired. That ended all drivers, and they started together again.
type starts chan struct{}

func newStarts() starts { return make(starts, max(runtime.GOMAXPROCS(0), 2)) }

// turn waits until the caller may start a process, or ctx ends. The caller must call done once
// the process has answered.
func (s starts) turn(ctx context.Context) (done func()) {
	select {
	case s <- struct{}{}:
	case <-ctx.Done():
		return func() {}
	}
	next := sync.OnceFunc(func() { <-s })
	slow := time.AfterFunc(slowStart, next)
	return func() {
		slow.Stop()
		next()
	}
}
