package raftnode

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
)

// Between far sites, a caller that waited for the round under way would lose up to a round trip.
// Near nodes that are slow are busy, and more rounds would only add to their work.
const roundsAtOnce = 8

// batcher asks one question for many callers. Each caller gets the answer to a question
// that was asked after its call, so the answer is as fresh as one of its own. Callers with
// different keys need different questions.
type batcher[K comparable, A any] struct {
	ask        func(ctx context.Context, key K) (A, error)
	wake       chan struct{}
	batchDelay time.Duration // how long a round waits for more callers
	mayOverlap bool          // the next round need not wait for a slow one

	mu      sync.Mutex
	waiting []caller[K, A]
	closed  bool // set once run has ended
}

type caller[K comparable, A any] struct {
	key    K
	answer chan result[A] // capacity one
}

type result[A any] struct {
	value A
	err   error
}

func newBatcher[K comparable, A any](ask func(context.Context, K) (A, error)) *batcher[K, A] {
	return &batcher[K, A]{ask: ask, wake: make(chan struct{}, 1)}
}

// get returns the answer of the next round.
func (r *batcher[K, A]) get(ctx context.Context, key K) (answer A, err error) {
	c := caller[K, A]{key: key, answer: make(chan result[A], 1)}
	if !r.enqueue(c) {
		return answer, errStopping()
	}
	notify(r.wake)
	select {
	case a := <-c.answer:
		return a.value, a.err
	case <-ctx.Done():
		return answer, fmt.Errorf("ask other nodes: %w", context.Cause(ctx))
	}
}

func (r *batcher[K, A]) enqueue(c caller[K, A]) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.waiting = append(r.waiting, c)
	}
	return !r.closed
}

// run makes rounds until ctx ends, and then fails the callers that still wait.
func (r *batcher[K, A]) run(ctx context.Context) {
	defer r.close()
	var running sync.WaitGroup
	defer running.Wait()
	room := make(chan struct{}, roundsAtOnce)
	var others raftshim.Proximity
	for receive(ctx, r.wake) {
		if r.batchDelay > 0 {
			<-time.After(r.batchDelay)
		}
		room <- struct{}{} // rounds end with ctx
		began, ended := time.Now(), make(chan bool, 1)
		running.Go(func() { got := r.round(ctx); <-room; ended <- got })
		var slow <-chan time.Time
		if r.mayOverlap && !others.Near() {
			slow = time.After(raftshim.FarAfter)
		}
		select {
		case got := <-ended:
			if got {
				others.RecordRoundTrip(time.Since(began))
			}
		case <-slow:
		}
	}
}

func (r *batcher[K, A]) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	for _, c := range r.waiting {
		c.answer <- result[A]{err: errStopping()}
	}
	r.waiting = nil
}

// round reports whether it got any answer.
func (r *batcher[K, A]) round(ctx context.Context) (got bool) {
	r.mu.Lock()
	callers := r.waiting
	r.waiting = nil
	r.mu.Unlock()
	answers := map[K]result[A]{}
	for _, c := range callers {
		a, asked := answers[c.key]
		if !asked {
			a.value, a.err = r.ask(ctx, c.key)
			answers[c.key], got = a, got || a.err == nil
		}
		c.answer <- a
	}
	return got
}
