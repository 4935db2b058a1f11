package instances

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// The pause between rounds grows with the active servers while Nova lists them, and with all servers, because
	// each costs this node and the log a little time in every round.
	minPause        = 250 * time.Millisecond
	pausePerServer  = 30 * time.Millisecond
	pausePerTracked = 20 * time.Microsecond
	// progressTimeout is how long Nova may be unreachable, or a server make no progress.
	progressTimeout = 5 * time.Minute
	// diskCopyTimeout replaces progressTimeout while Nova copies a local disk.
	diskCopyTimeout = time.Hour
)

// errAmended ends the work of a [stepWorker] whose question is outdated.
var errAmended = errors.New("the run was amended")

// runRounds repeats rounds until all servers have finished. A server's record has the state inProgress
// from its first action on.
func (w *stepWorker) runRounds(ctx context.Context, inProgress fsm.ServerState, next nextAction) error {
	if err := w.retryNova(ctx, w.readLateRequests); err != nil {
		return err
	}

	w.buildTiers()
	w.throttle = newThrottle(w.countWorkingHosts())
	defer w.stopNetworkCheck()
	for {
		// Decide on an action for each active server.
		w.refreshState()
		if w.isAmended() {
			return errAmended
		}
		if err := w.refreshTiers(ctx); err != nil {
			return err
		}
		w.noteAdvances()
		w.adaptThrottle(w.tracked)
		active := w.selectActive()
		w.beginRound(active)
		w.forEachServer(active, func(t *trackedServer) { w.prepareAction(ctx, t, inProgress, next) })
		w.adaptThrottle(active)
		w.retryTransientFaults(active)

		// Commit the intents first. Nova takes no fencing token, but the log rejects a replaced
		// attempt, and tells a successor what may have been sent (G18).
		if err := w.commitRecords(ctx); err != nil {
			return err
		}
		for _, t := range active {
			w.cancelOutdatedIntent(t)
		}

		// Send the actions, and commit the results.
		w.forEachServer(active, func(t *trackedServer) { w.sendAction(ctx, t, next) })
		w.adaptThrottle(active)
		w.retryTransientFaults(active)
		if err := w.commitRecords(ctx); err != nil {
			return err
		}
		if err := w.checkRetries(ctx); err != nil {
			return err
		}

		watching := w.watchResetServers()
		if !watching && !slices.ContainsFunc(w.tracked, (*trackedServer).keepsStepOpen) {
			return nil
		}
		if err := w.noteUnreachable(ctx); err != nil {
			return err
		}

		// Give Nova time, and read what has changed.
		active = slices.DeleteFunc(active, func(t *trackedServer) bool { return t.done || t.postponed() })
		if err := pause(ctx, w.pauseAfter(active)); err != nil {
			return err
		}
		if err := w.retryNova(ctx, w.pollNova); err != nil {
			return w.failRemaining(ctx, err)
		}
	}
}

// beginRound sets what the servers of a round share.
func (w *stepWorker) beginRound(active []*trackedServer) {
	w.readsSingly = w.readsSingly || w.throttle.working > maxListedServers
	w.throttle.hasManyProjects = slices.ContainsFunc(active, func(t *trackedServer) bool { return t.Project != active[0].Project })
	w.recheckAfter = w.recheckIntervalFor(active)
	w.currentAttachments = sync.OnceValue(func() map[string][]fsm.Attachment { return attachmentsByServer(w.Log.Applied()) })
}

// forEachServer is [forEachParallel] within the throttle of the step.
func (w *stepWorker) forEachServer(servers []*trackedServer, do func(*trackedServer)) {
	forEachLimited(servers, w.throttle.calls(), do)
}

// pauseAfter returns the time until the next round. It spares a struggling Nova while all servers wait.
func (w *stepWorker) pauseAfter(active []*trackedServer) time.Duration {
	if !slices.ContainsFunc(w.tracked, func(t *trackedServer) bool { return !t.done && !t.postponed() }) {
		return recheckInterval / 2
	}
	wait := max(minPause, time.Duration(len(w.tracked))*pausePerTracked)
	if !w.readsSingly {
		wait += time.Duration(len(active)) * pausePerServer
	}
	return wait
}

// failRemaining fails the servers that have not ended, so that the record names them.
func (w *stepWorker) failRemaining(ctx context.Context, cause error) error {
	if err := ctx.Err(); err != nil {
		return err // a successor takes them
	}
	for _, t := range w.tracked {
		if !t.done {
			t.finish(fsm.ServerFailed, cause.Error())
		}
	}
	return w.commitRecords(ctx)
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}
