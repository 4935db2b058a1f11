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
	// pollTimeout is how long the rounds wait for such a list. After that, or an error, they read their servers singly.
	pollTimeout = 5 * time.Second
	// maxServerAge is how long a server may be missing from those lists, which depend on Nova's clocks.
	maxServerAge = 20 * time.Second
	// The interval between two readings of a server is a share of the time since its request, within these bounds.
	readsPerTask    = 8
	minReadInterval = time.Second
	maxReadInterval = 10 * time.Second
)

// pollNova reads the changes in Nova. A move also forces down the hosts that are due. No round runs without the
// heartbeats, because they may show that a lost host is alive.
func (w *stepWorker) pollNova(ctx context.Context) error {
	if err := w.hosts.refresh(ctx, w.reads()); err != nil {
		return err
	}
	w.forceDownLostHosts(ctx)

	isWatchDue := func(t *trackedServer) bool { return t.isWatched() && !t.hasJob() && w.isReadDue(t) }
	w.pollServers(ctx, slices.DeleteFunc(slices.Clone(w.tracked), func(t *trackedServer) bool { return !isWatchDue(t) }))
	return ctx.Err()
}

// pollServers reads the servers that have changed. A step that reads them singly reads only those that are due, and
// leaves the active ones to [stepWorker.followRequest].
func (w *stepWorker) pollServers(ctx context.Context, due []*trackedServer) {
	switch {
	case w.hosts.slow: // the next round reads its servers singly, which involves only their own cell
	case w.readsSingly:
		w.runJobs(jobsFor(due, func(t *trackedServer) {
			_ = w.reloadServer(ctx, t) // the last reading counts until another succeeds
		}), jobPatience)
	default:
		ctx, cancel := context.WithTimeout(ctx, pollTimeout)
		defer cancel()
		w.readsSingly = w.observeChanges(ctx) != nil
	}
}

// observeChanges stores the servers that have changed since the last list.
func (w *stepWorker) observeChanges(ctx context.Context) error {
	began := time.Now()
	changed, err := w.listChanges(ctx)
	if err != nil {
		return err
	}
	if w.task.Kind == fsm.StepStop {
		w.updateSurvey(changed)
	}

	// The list may be older than what a job has sent or read meanwhile.
	for _, s := range changed {
		switch t := w.byID[s.ID]; {
		case t == nil:
		case t.hasJob():
			t.missedChange = true
		case t.requestedAt.After(began), t.observedAt.After(began):
			t.observedAt = time.Time{}
		default:
			t.observe(s)
		}
	}
	return nil
}

// followRequest reads an active server if that is due, and notes the end of its last request. It reports whether
// the server keeps its place, because a further action must fit the present limits.
func (w *stepWorker) followRequest(ctx context.Context, t *trackedServer) bool {
	if w.isReadDue(t) {
		_ = w.reloadServer(ctx, t) // the decision reports the error once the last reading is too old
	}
	w.noteRequestEnd(ctx, t)
	return t.isUnderWay
}

// noteRequestEnd learns from a request that the last reading of a server shows to have ended.
func (w *stepWorker) noteRequestEnd(ctx context.Context, t *trackedServer) {
	if !w.throttle.judgeProgress(t) {
		return
	}
	action := t.request.action
	if t.moveHasFailed() {
		t.setbacks++
		t.Problem = t.retryProblem(action)
		w.blameHost(t, w.failedDestination(ctx, t))
	} else if action.choosesHost() && !w.hostLost(t.server.Host) {
		t.setbacks = 0
		w.clearHost(t.server.Host)
	}
	t.isUnderWay = w.hasReachedGoal(t)
}

// listChanges returns the servers that have changed since the last list.
func (w *stepWorker) listChanges(ctx context.Context) ([]Server, error) {
	changed, at, err := w.reads().Servers(ctx, w.listedAt.Add(-pollOverlap))
	if err != nil && !errors.Is(err, ErrCellDown) {
		return nil, fmt.Errorf("list servers: %w", err)
	}
	w.listedAt = at
	return changed, nil
}

// isReadDue reports whether a step that reads its servers singly should read one now.
func (w *stepWorker) isReadDue(t *trackedServer) bool {
	if !w.readsSingly {
		return false
	}
	elapsed := time.Since(t.requestedAt)
	interval := min(max(elapsed/readsPerTask, minReadInterval), maxReadInterval)
	if usual := w.throttle.usual[t.request.action]; t.request.stage == requestRunning && elapsed < usual*3/4 {
		interval = maxServerAge
	}
	return time.Since(t.observedAt) >= interval
}
