package worker

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

// stepsPerMeasurement is how often a [pointLoop] makes a step between two measurements of the backend.
const stepsPerMeasurement = 4

// pointLoop is one kind of work on points. Its driver calls run in the background, so that a slow call delays no
// other one. It is used by one goroutine.
type pointLoop interface {
	// plan replaces the list of calls to make. It reads all sets, so a large cloud plans seldom.
	plan(s *fsm.State)
	// step commits the results of the calls that have ended, in one batch, and starts further calls.
	step(ctx context.Context) error
}

// drive runs a loop while the gate is open, until ctx ends.
func (ps *pointSession) drive(ctx context.Context, loop pointLoop) {
	var logged lastLogged
	var planAt time.Time
	for ctx.Err() == nil {
		ps.gate.await(ctx, fsm.CallLook, ps.isCurrent)
		if began := time.Now(); !began.Before(planAt) {
			loop.plan(ps.cfg.State.Applied())
			planAt = time.Now().Add(ps.restAfter(time.Since(began)))
		}
		if err := loop.step(ctx); err != nil && ctx.Err() == nil && logged.changes(err.Error()) {
			ps.logger.Warn("work on recovery points failed", "error", err)
		}
		_ = sleep.For(ctx, ps.cfg.StatsEvery/stepsPerMeasurement)
	}
}

// backgroundCalls runs the calls of a [pointLoop], and keeps their results for its next step.
type backgroundCalls[R any] struct {
	owner *sync.WaitGroup
	open  int // calls whose results have not been collected

	mu      sync.Mutex
	results []R
}

func (b *backgroundCalls[R]) start(call func() R) {
	b.open++
	b.owner.Go(func() {
		result := call()
		b.mu.Lock()
		defer b.mu.Unlock()
		b.results = append(b.results, result)
	})
}

// collect returns the results of the calls that have ended, and forgets them.
func (b *backgroundCalls[R]) collect() []R {
	b.mu.Lock()
	defer b.mu.Unlock()
	ended := b.results
	b.results = nil
	b.open -= len(ended)
	return ended
}

// volumeClaims keeps the taking and the pruning of one volume's points apart. Otherwise a removal could meet a
// point that the log did not have when the removal began.
type volumeClaims struct {
	mu      sync.Mutex
	claimed map[string]bool
}

// claim claims all of some volumes, or reports false and claims none.
func (c *volumeClaims) claim(volumes []string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.ContainsFunc(volumes, func(id string) bool { return c.claimed[id] }) { //mutant:prune-meets-a-new-point
		return false
	}
	if c.claimed == nil {
		c.claimed = map[string]bool{}
	}
	for _, id := range volumes {
		c.claimed[id] = true
	}
	return true
}

func (c *volumeClaims) release(volumes []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range volumes {
		delete(c.claimed, id)
	}
}
