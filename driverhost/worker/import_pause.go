package worker

import (
	"context"
	"errors"

	"github.com/lockstep-storage/lockstep/fsm"
)

// waitWhilePaused waits for as long as Cinder may be using the storage. No driver is open meanwhile, because
// even opening one may write there. The lease continues, and shows that the member is alive.
func (w *worker) waitWhilePaused(ctx context.Context) {
	if w.checkNotPaused() == nil {
		return
	}
	w.logger.Info("leaving the storage to Cinder")
	w.status.noteProblem("")
	w.measurements.forgetStats()
	w.state.waitUntil(ctx, func(s *fsm.State) bool { return !s.Resting() })
}

// runUntilPaused is [worker.runInRole], and ends without an error when the member must pause. Each
// check of an import gets a new driver, because the records and the site may have changed.
func (w *worker) runUntilPaused(ctx context.Context) error {
	var round uint64
	w.state.View(func(s *fsm.State) { round = s.Move().Round })
	w.importChecker.round.Store(round)
	awake, stop := w.state.contextWhile(ctx, func(s *fsm.State) bool { return !s.Resting() && s.Move().Round == round }) //mutant:driver-outlives-the-export
	defer stop()
	if err := w.runInRole(awake); awake.Err() == nil && !errors.Is(err, fsm.ErrMoving) {
		return err
	}
	return nil
}
