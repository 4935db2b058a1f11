package instances

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Nova lists changed servers cheaply, but one after another: about 80 a second. Many hosts change more than that.
// A step with many active servers therefore reads each by its id, when its task is likely to have ended.

const (
	// maxListedServers is the number of active servers above which a step reads them singly.
	maxListedServers = 48
	// pollOverlap is how far a list of changed servers reaches back into the previous one.
	pollOverlap = 2 * time.Second
	// maxServerAge is how long a server may be missing from those lists, which depend on Nova's clocks.
	maxServerAge = 20 * time.Second
	// The interval between two readings of a server is a share of the time since its request, within these bounds.
	readsPerTask    = 8
	minReadInterval = time.Second
	maxReadInterval = 10 * time.Second
)

// pollNova reads the changes in Nova. A move also forces down the hosts that are due.
func (w *stepWorker) pollNova(ctx context.Context) error {
	if err := w.hosts.refresh(ctx, w.Compute); err != nil {
		return err
	}
	if w.isMove() {
		if err := w.forceDownLostHosts(ctx); err != nil {
			return err
		}
	}
	return w.pollServers(ctx, slices.DeleteFunc(slices.Clone(w.tracked), func(t *trackedServer) bool { return !w.isReadDue(t) }))
}

// pollServers reads the servers that have changed. A step that reads them singly reads only those that are due.
func (w *stepWorker) pollServers(ctx context.Context, due []*trackedServer) error {
	switch {
	case w.hosts.slow: // the next round reads its servers singly, which involves only their own cell
		return nil
	case w.readsSingly:
		w.forEachServer(due, func(t *trackedServer) {
			_ = w.reloadServer(ctx, t) // a round reports the error once the last reading is too old
		})
		return ctx.Err()
	}

	changed, err := w.listChanges(ctx)
	if err != nil {
		return err
	}
	if w.task.Kind == fsm.StepStop {
		w.updateSurvey(changed)
	}
	for _, s := range changed {
		if t, ok := w.byID[s.ID]; ok {
			t.observe(s)
		}
	}
	return nil
}

// listChanges returns the servers that have changed since the last list.
func (w *stepWorker) listChanges(ctx context.Context) ([]Server, error) {
	changed, at, err := w.Compute.Servers(ctx, w.listedAt.Add(-pollOverlap))
	if err != nil && !errors.Is(err, ErrCellDown) {
		return nil, fmt.Errorf("list servers: %w", err)
	}
	w.listedAt = at
	return changed, nil
}

// isReadDue reports whether a step that reads its servers singly should read one now.
func (w *stepWorker) isReadDue(t *trackedServer) bool {
	isWatched := t.State == fsm.ServerFollowed && t.tries[Reset] > 0 // see [stepWorker.watchResetServers]
	if !w.readsSingly || (!isWatched && (t.done || !t.isUnderWay || t.postponed())) {
		return false
	}
	elapsed := time.Since(t.requestedAt)
	interval := min(max(elapsed/readsPerTask, minReadInterval), maxReadInterval)
	if usual := w.throttle.usual[t.request.action]; t.request.stage == requestRunning && elapsed < usual*3/4 {
		interval = maxServerAge
	}
	return time.Since(t.observedAt) >= interval
}
