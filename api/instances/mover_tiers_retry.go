package instances

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A project that waits for its boot tiers keeps the move step open. Retries of other servers normally follow the
// step, and would be delayed by that wait. So three kinds of retry happen within the running attempt: one that an
// operator requests, the automatic retry of an auto-failover run, and the retry after a drill's clean-up.

// tierRetryBackoff is the pause before an automatic retry. It equals the longest one between two attempts.
const tierRetryBackoff = 30 * time.Second

// errRetryDue ends the rounds of a move, which then plans again.
var errRetryDue = errors.New("servers are due for a retry")

// tierRetries is what a move remembers between its rounds to find the retries that are due.
type tierRetries struct {
	givenUp        map[recordKey]bool // the blocked and failed records, as of the last round
	onlyWaitsSince time.Time          // zero unless all unfinished servers wait for their tiers

	retriesBlocked    bool // in the next plan
	retriedAfterDrill bool
}

// recordKey names the record of a server in a run.
type recordKey struct{ run, server string }

// runMoveRounds is [stepWorker.runRounds] with the retries that boot tiers must not delay.
func (w *stepWorker) runMoveRounds(ctx context.Context) error {
	for {
		if err := w.runRounds(ctx, fsm.ServerMoving, w.nextMoveAction); !errors.Is(err, errRetryDue) {
			return err
		}
		if err := w.planAgain(ctx); err != nil {
			return err
		}
		w.keepOnly(func(t *trackedServer) bool {
			retriesBlocked := t.State == fsm.ServerBlocked && w.retries.retriesBlocked
			retriesFailed := t.State == fsm.ServerFailed && w.unattended()
			return t.peerOnly || !t.State.Terminal() || retriesBlocked || retriesFailed
		})
		w.retries.retriesBlocked = false
		w.retries.onlyWaitsSince = time.Time{}
	}
}

// checkRetries returns errRetryDue if a move should plan again now.
func (w *stepWorker) checkRetries(ctx context.Context) error {
	if !w.isMove() || w.isAmended() {
		return nil
	}

	// The log has given another try to a server that the rounds had given up.
	if w.noteRetriedRecords() {
		return errRetryDue
	}

	// The other retries wait until nothing but boot tiers keeps the step open.
	r := &w.retries
	if !w.onlyAwaitsTiers() {
		r.onlyWaitsSince = time.Time{}
		return nil
	}
	if r.onlyWaitsSince.IsZero() {
		r.onlyWaitsSince = time.Now()
	}
	idle := time.Since(r.onlyWaitsSince)

	// Blocked servers get one retry with the capacity that a drill has freed.
	awaitsDrillCleanup := len(w.testInstances) > 0 && !r.retriedAfterDrill
	if awaitsDrillCleanup && (idle >= drillCleanupTimeout || !w.hasTestInstances(ctx)) {
		r.retriedAfterDrill = true
		r.retriesBlocked = true
		return errRetryDue
	}

	// A policy's run retries its failed servers after a backoff.
	hasFailed := func(t *trackedServer) bool { return t.State == fsm.ServerFailed && !t.peerOnly }
	if w.unattended() && idle >= tierRetryBackoff && slices.ContainsFunc(w.tracked, hasFailed) {
		return errRetryDue
	}
	return w.tellPeersOfBlockers(ctx)
}

// onlyAwaitsTiers reports whether servers keep the step open, and all of them wait for their tier.
func (w *stepWorker) onlyAwaitsTiers() (waits bool) {
	for _, t := range w.tracked {
		if t.keepsStepOpen() && !t.AwaitsTier {
			return false
		}
		waits = waits || t.keepsStepOpen()
	}
	return waits
}

// tellPeersOfBlockers marks the blocked servers in the records of peer runs, so that an operator sees them and can
// retry. Those runs would find out only in their own step, after the waits.
func (w *stepWorker) tellPeersOfBlockers(ctx context.Context) error {
	changed := map[string][]fsm.RunServer{}
	for _, t := range w.tracked {
		if !t.done || t.hasJob() || t.State != fsm.ServerBlocked {
			continue
		}
		for _, run := range t.sharedWith {
			peer, _ := w.state.Run(run)
			if record, listed := peer.Server(t.ID); listed && !record.State.Terminal() && w.state.Shares(run) {
				record.State = fsm.ServerBlocked
				record.Problem = t.Problem
				changed[run] = append(changed[run], record)
				w.retries.givenUp[recordKey{run: run, server: t.ID}] = true
			}
		}
	}

	for run, records := range changed {
		if err := w.reportRecords(ctx, run, records); err != nil {
			return err
		}
	}
	return nil
}

// noteRetriedRecords reports whether the log has given another try to a server that the rounds no longer work on.
// It may be one of a peer run, whose own move waits for this one.
func (w *stepWorker) noteRetriedRecords() (isRetried bool) {
	givenUp := map[recordKey]bool{}
	for cluster := range w.routes {
		run, _ := w.state.OpenRun(cluster)
		for i := range run.Servers {
			record := &run.Servers[i]
			key := recordKey{run: run.ID, server: record.ID}
			if record.State == fsm.ServerBlocked || record.State == fsm.ServerFailed {
				givenUp[key] = true
			}
			if record.State == fsm.ServerWaiting && w.retries.givenUp[key] {
				t := w.byID[record.ID]
				isRetried = isRetried || (t != nil && t.done)
			}
		}
	}
	w.retries.givenUp = givenUp
	return isRetried
}
