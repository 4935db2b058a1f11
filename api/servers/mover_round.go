package servers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// maxActiveServers limits the servers in one round. Each may wait a minute for its guest to shut down.
	maxActiveServers = 32
	// The pause between rounds grows with the active servers, because each costs Nova time to list.
	minPause       = 250 * time.Millisecond
	pausePerServer = 30 * time.Millisecond
	// pollOverlap is how far a list of changed servers reaches back into the previous one.
	pollOverlap = 2 * time.Second
	// maxServerAge is how long a server may be missing from those lists, which depend on Nova's clocks.
	maxServerAge = 20 * time.Second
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
		active := w.selectActive()
		forEachParallel(active, func(t *trackedServer) { w.prepareAction(ctx, t, inProgress, next) })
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
		forEachParallel(active, func(t *trackedServer) { w.sendAction(ctx, t, next) })
		w.retryTransientFaults(active)
		if err := w.commitRecords(ctx); err != nil {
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

// pauseAfter returns the time until the next round. It spares a struggling Nova while all servers wait.
func (w *stepWorker) pauseAfter(active []*trackedServer) time.Duration {
	if !slices.ContainsFunc(w.tracked, func(t *trackedServer) bool { return !t.done && !t.postponed() }) {
		return recheckInterval / 2
	}
	return minPause + time.Duration(len(active))*pausePerServer
}

// selectActive returns the first unfinished servers that nothing delays.
func (w *stepWorker) selectActive() []*trackedServer {
	var active []*trackedServer
	for _, t := range w.tracked {
		if len(active) == maxActiveServers {
			break
		}
		if t.done || t.postponed() {
			continue
		}
		if d := w.delayOf(t); d != nil {
			t.applyDelay(d)
			continue
		}
		t.delayedSince = time.Time{}
		t.sharedWith = w.sharingRuns(t)
		w.mergePeerRecords(t)
		active = append(active, t)
	}
	return active
}

// pollNova reads the changes in Nova. A move also forces down the hosts that are due.
func (w *stepWorker) pollNova(ctx context.Context) error {
	if err := w.hosts.refresh(ctx, w.Compute); err != nil {
		return err
	}
	if w.task.Kind == fsm.StepMove {
		if err := w.forceDownLostHosts(ctx); err != nil {
			return err
		}
	}
	return w.pollServers(ctx)
}

// pollServers reads the servers that have changed.
func (w *stepWorker) pollServers(ctx context.Context) error {
	if w.hosts.slow { // the next round reads its servers singly, which involves only their own cell
		return nil
	}
	changed, at, err := w.Compute.Servers(ctx, w.listedAt.Add(-pollOverlap))
	if err != nil && !errors.Is(err, ErrCellDown) {
		return fmt.Errorf("list servers: %w", err)
	}
	w.listedAt = at
	for _, s := range changed {
		if t, ok := w.byID[s.ID]; ok {
			t.observe(s)
		}
	}
	return nil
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
