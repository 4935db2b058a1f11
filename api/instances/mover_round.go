package instances

import (
	"cmp"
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
	ctx, cancel := context.WithCancel(ctx)
	defer w.finishJobs()
	defer cancel()
	defer w.stopNetworkCheck()

	w.throttle = newThrottle(w.countWorkingHosts())
	w.forceDownLostHosts(ctx)
	if err := w.retryNova(ctx, w.readLateRequests); err != nil {
		return err
	}
	w.buildTiers()

	for {
		err := w.runRound(ctx, inProgress, next)
		if errors.Is(err, errAmended) || errors.Is(err, errRetryDue) {
			return cmp.Or(w.leaveRounds(ctx), err)
		}
		if err != nil {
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
		wait := w.pauseAfterRound()
		if err := w.await(func() error { return pause(ctx, wait) }); err != nil {
			return err
		}
		if err := w.retryNova(ctx, w.pollNova); err != nil {
			return w.failRemaining(ctx, err)
		}
	}
}

func (w *stepWorker) runRound(ctx context.Context, inProgress fsm.ServerState, next nextAction) error {
	// Decide on an action for each active server.
	w.collectJobs()
	w.refreshState()
	if w.isAmended() {
		return errAmended
	}
	if err := w.refreshTiers(ctx); err != nil {
		return err
	}
	w.noteAdvances()
	w.throttle.review(&w.placement)
	active := w.selectActive()
	w.beginRound(active)
	w.runJobs(jobsFor(active, func(t *trackedServer) {
		if w.followRequest(ctx, t) {
			w.prepareAction(ctx, t, inProgress, next)
		}
	}), jobPatience)

	// Commit the intents first. Nova takes no fencing token, but the log rejects a replaced
	// attempt, and tells a successor what may have been sent (G18).
	intending := slices.DeleteFunc(slices.Clone(w.tracked), func(t *trackedServer) bool { return t.hasJob() || t.intent == noAction })
	if err := w.commitRecords(ctx); err != nil {
		return err
	}

	// Send the actions, and commit the results.
	w.runJobs(jobsFor(intending, func(t *trackedServer) { w.sendAction(ctx, t, next) }), jobPatience)
	if err := w.commitRecords(ctx); err != nil {
		return err
	}
	return w.checkRetries(ctx)
}

// leaveRounds records what the jobs have done, and withdraws the intents that no round will send. Otherwise the
// next rounds would wait for requests that were never sent.
func (w *stepWorker) leaveRounds(ctx context.Context) error {
	w.finishJobs()
	for _, t := range w.tracked {
		if t.intent != noAction {
			t.withdrawIntent()
		}
	}
	return w.commitRecords(ctx)
}

// beginRound sets what the servers of a round share.
func (w *stepWorker) beginRound(active []*trackedServer) {
	w.readsSingly = w.readsSingly || w.throttle.working > maxListedServers
	w.recheckAfter = w.recheckIntervalFor(active)
	w.currentAttachments = sync.OnceValue(func() map[string][]fsm.Attachment { return attachmentsByServer(w.Log.Applied()) })
}

// pauseAfterRound returns the time until the next round. It spares a struggling Nova while all servers wait.
func (w *stepWorker) pauseAfterRound() time.Duration {
	idle := recheckInterval / 2 // until the first server needs a round
	active := 0
	now := time.Now()
	for _, t := range w.tracked {
		if t.done && !t.hasJob() {
			continue
		}
		idle = min(idle, t.resumeAt.Sub(now))
		if t.isUnderWay && !t.resumeAt.After(now) {
			active++
		}
	}

	wait := max(minPause, time.Duration(len(w.tracked))*pausePerTracked)
	if !w.readsSingly {
		wait += time.Duration(active) * pausePerServer
	}
	return max(wait, idle)
}

// failRemaining fails the servers that have not ended, so that the record names them.
func (w *stepWorker) failRemaining(ctx context.Context, cause error) error {
	if err := ctx.Err(); err != nil {
		return err // a successor takes them
	}
	if err := w.leaveRounds(ctx); err != nil {
		return err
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
