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

// rounds asks one question for many callers. Each caller gets the answer to a question
// that was asked after its call, so the answer is as fresh as one of its own. Callers with
// different keys need different questions.
type rounds[K comparable, A any] struct {
	ask    func(ctx context.Context, key K) (A, error)
	kick   chan struct{}
	gather time.Duration // how long a round waits for more callers
	beside bool          // the next round need not wait for a slow one

	mu      sync.Mutex
	waiting []caller[K, A]
	closed  bool // set once run has ended
}

type caller[K comparable, A any] struct {
	key    K
	answer chan answered[A] // capacity one
}

type answered[A any] struct {
	is  A
	err error
}

func newRounds[K comparable, A any](ask func(context.Context, K) (A, error)) *rounds[K, A] {
	return &rounds[K, A]{ask: ask, kick: make(chan struct{}, 1)}
}

// get returns the answer of the next round.
func (r *rounds[K, A]) get(ctx context.Context, key K) (answer A, err error) {
	c := caller[K, A]{key: key, answer: make(chan answered[A], 1)}
	if !r.enqueue(c) {
		return answer, errStops()
	}
	notify(r.kick)
	select {
	case a := <-c.answer:
		return a.is, a.err
	case <-ctx.Done():
		return answer, fmt.Errorf("ask other nodes: %w", context.Cause(ctx))
	}
}

func (r *rounds[K, A]) enqueue(c caller[K, A]) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.waiting = append(r.waiting, c)
	}
	return !r.closed
}

// run makes rounds until ctx ends, and then fails the callers that still wait.
func (r *rounds[K, A]) run(ctx context.Context) {
	defer r.close()
	var running sync.WaitGroup
	defer running.Wait()
	room := make(chan struct{}, roundsAtOnce)
	var others raftshim.Nearness
	for receive(ctx, r.kick) {
		if r.gather > 0 {
			<-time.After(r.gather)
		}
		room <- struct{}{} // rounds end with ctx
		began, ended := time.Now(), make(chan bool, 1)
		running.Go(func() { got := r.round(ctx); <-room; ended <- got })
		var slow <-chan time.Time
		if r.beside && !others.Near() {
			slow = time.After(raftshim.FarAfter)
		}
		select {
		case got := <-ended:
			if got {
				others.Answered(time.Since(began))
			}
		case <-slow:
		}
	}
}

func (r *rounds[K, A]) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	for _, c := range r.waiting {
		c.answer <- answered[A]{err: errStops()}
	}
	r.waiting = nil
}

// round reports whether it got any answer.
func (r *rounds[K, A]) round(ctx context.Context) (got bool) {
	r.mu.Lock()
	callers := r.waiting
	r.waiting = nil
	r.mu.Unlock()
	answers := map[K]answered[A]{}
	for _, c := range callers {
		a, asked := answers[c.key]
		if !asked {
			a.is, a.err = r.ask(ctx, c.key)
			answers[c.key], got = a, got || a.err == nil
		}
		c.answer <- a
	}
	return got
}
