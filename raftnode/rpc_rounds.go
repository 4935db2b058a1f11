package raftnode

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
)

// roundsAtOnce limits how many rounds may overlap. They overlap only between far sites, where a
// caller that waited for the current round would lose up to a round trip. Near nodes that are slow
// are busy, and more rounds would only add to their load.
const roundsAtOnce = 8

// batcher sends one request for many callers, in rounds. Each caller gets the response to a request
// that was sent after its call, so the response is as fresh as one of its own. Callers with
// different keys need different requests.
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

// run starts rounds until ctx ends, and then fails the callers that still wait.
func (r *batcher[K, A]) run(ctx context.Context) {
	defer r.close()
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, roundsAtOnce)
	var peers raftshim.Proximity
	for receive(ctx, r.wake) {
		if r.batchDelay > 0 {
			<-time.After(r.batchDelay)
		}

		// Start a round. The wait for a slot ends with ctx, because the rounds do.
		slots <- struct{}{}
		began := time.Now()
		ended := make(chan bool, 1)
		running.Go(func() {
			succeeded := r.round(ctx)
			<-slots
			ended <- succeeded
		})

		// Wait for its end. If the peers are far, wait only briefly, so that rounds overlap.
		var overlap <-chan time.Time
		if r.mayOverlap && !peers.Near() {
			overlap = time.After(raftshim.FarAfter)
		}
		select {
		case succeeded := <-ended:
			if succeeded {
				peers.RecordRoundTrip(time.Since(began))
			}
		case <-overlap:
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

// round sends one request for each key of the waiting callers. It reports whether any succeeded.
func (r *batcher[K, A]) round(ctx context.Context) (succeeded bool) {
	r.mu.Lock()
	callers := r.waiting
	r.waiting = nil
	r.mu.Unlock()
	results := map[K]result[A]{}
	for _, c := range callers {
		res, asked := results[c.key]
		if !asked {
			res.value, res.err = r.ask(ctx, c.key)
			results[c.key] = res
			if res.err == nil {
				succeeded = true
			}
		}
		c.answer <- res
	}
	return succeeded
}
