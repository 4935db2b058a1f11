package worker

import (
	"context"
	"runtime"
	"sync"
	"time"
)

// slowStart is how long the start of a driver's process may keep others waiting. One that
// takes longer probably waits for its storage, and needs no processor.
const slowStart = 500 * time.Millisecond

// startLimiter limits how many driver processes a node starts at once. A hundred would starve the node
// until its leases expire. That would end all drivers, and they would start together again.
type startLimiter chan struct{}

func newStartLimiter() startLimiter { return make(startLimiter, max(runtime.GOMAXPROCS(0), 2)) }

// acquire waits until the caller may start a process, or ctx ends. The caller must call release once
// the process has answered.
func (s startLimiter) acquire(ctx context.Context) (release func()) {
	select {
	case s <- struct{}{}:
	case <-ctx.Done():
		return func() {}
	}
	freeSlot := sync.OnceFunc(func() { <-s })
	slow := time.AfterFunc(slowStart, freeSlot)
	return func() {
		slow.Stop()
		freeSlot()
	}
}
