package schedules

import (
	"context"
	"errors"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// runRetentionClock adds the time that this node has measured as the leader, until ctx ends. Time that it
// cannot vouch for is left out, which only keeps data longer.
func (r *Runner) runRetentionClock(ctx context.Context) {
	var (
		since   time.Time // monotonic; zero while the clock stands still
		reading time.Duration
	)
	for range ticks.Every(ctx, roundInterval) {
		state := r.Log.Applied()
		switch {
		case !r.Log.Leads() || !state.RetentionClockRuns():
			since = time.Time{}
		case since.IsZero() || state.RetentionClock() != reading:
			since = time.Now()
			reading = state.RetentionClock()
		case time.Since(since) >= fsm.RetentionClockInterval:
			now := time.Now()
			reading += now.Sub(since)
			since = now
			r.advanceRetentionClock(ctx, reading)
		}
	}
}

func (r *Runner) advanceRetentionClock(ctx context.Context, to time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	_, err := r.Log.Propose(ctx, "", fsm.AdvanceRetentionClock{To: to})
	if err != nil && ctx.Err() == nil && r.Log.Leads() && !errors.Is(err, fsm.ErrStale) {
		r.Logger.Warn("retention clock not advanced, retrying", "error", explain.Error(err))
	}
}
