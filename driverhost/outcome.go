package driverhost

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// reportOutcome reports how an attempt ended: the target is promoted, the driver guarantees
// that nothing is promoted, or the outcome is unknown.
func (w *worker) reportOutcome(ctx context.Context, a claimedAttempt, out outcome) error {
	switch {
	case out.err == nil:
		return w.complete(ctx, a, out)
	case refuses(out.err), out.reopened:
		return w.reportRefusal(ctx, a, out)
	}
	event := "promotion ended, outcome unknown"
	if errors.Is(out.err, ErrNotBegun) {
		event = "promotion not begun"
	}
	w.logger.Warn(event, "failover", a.task.Failover, "attempt", a.task.Attempt, "error", out.err)
	return w.endAttempt(ctx, a, out.err)
}

// refuses reports whether err is the driver's guarantee that nothing is promoted.
func refuses(err error) bool {
	return errors.Is(err, ErrInvalidReplicationTarget) || errors.Is(err, ErrUnableToFailOver) //mutant:unknown-reported-as-refusal
}

func (w *worker) reportRefusal(ctx context.Context, a claimedAttempt, out outcome) error {
	refusal := fsm.UnableToFailOver
	switch {
	case errors.Is(out.err, ErrInvalidReplicationTarget):
		refusal = fsm.InvalidReplicationTarget
	case !refuses(out.err):
		refusal = fsm.NotBegun
	}
	w.logger.Warn("driver refused the failover", "failover", a.task.Failover, "error", out.err)
	return w.report(ctx, fsm.FailoverRefused{
		Failover: a.task.Failover, Attempt: a.task.Attempt, ClaimIndex: a.claim,
		Refusal: refusal, Error: text(out.err.Error()), Reopened: out.reopened, OldSite: out.oldSite,
	})
}

// endAttempt reports an attempt without a result. The loss of the driver also ends ctx, and
// must not cancel the report: this member would try again, and no other would get its turn.
func (w *worker) endAttempt(ctx context.Context, a claimedAttempt, failure error) error {
	if cause := context.Cause(ctx); errors.Is(failure, ErrDriverLost) && (cause == nil || errors.Is(cause, ErrDriverLost)) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second) // short, because the agent may be stopping
		defer cancel()
	}
	return w.report(ctx, fsm.AttemptEnded{
		Failover: a.task.Failover, Attempt: a.task.Attempt, ClaimIndex: a.claim,
		NotBegun: errors.Is(failure, ErrNotBegun), Error: text(failure.Error()),
	})
}

// stageChunk is the number of results in a command, which keeps it below the size limit of
// a log entry.
const stageChunk = 1000

// complete stages the results, then commits the switch. If the state rejects the results,
// complete ends the attempt, because the same call would return them again.
func (w *worker) complete(ctx context.Context, a claimedAttempt, out outcome) error {
	results := resultsOf(out.result)
	for chunk := range slices.Chunk(results, stageChunk) {
		if err := w.stage(ctx, a, chunk); err != nil {
			w.logger.Error("promotion results not staged", "failover", a.task.Failover, "error", err)
			if code := fsm.CodeOf(err); code == fsm.ErrTooLarge || code == fsm.ErrInvalid {
				return w.endAttempt(ctx, a, err)
			}
			return err
		}
	}
	return w.report(ctx, fsm.FailoverCompleted{
		Failover: a.task.Failover, Attempt: a.task.Attempt, ClaimIndex: a.claim, Results: uint64(len(results)), OldSite: out.oldSite,
	})
}

// stage commits results. If they are too large for one log entry, it splits them.
func (w *worker) stage(ctx context.Context, a claimedAttempt, results []fsm.VolumeResult) error {
	err := w.report(ctx, fsm.StageResults{
		Failover: a.task.Failover, Attempt: a.task.Attempt, ClaimIndex: a.claim, Results: results,
	})
	if half := len(results) / 2; half > 0 && errors.Is(err, fsm.ErrTooLarge) {
		if err = w.stage(ctx, a, results[:half]); err == nil {
			err = w.stage(ctx, a, results[half:])
		}
		return err
	}
	if err != nil {
		return fmt.Errorf("stage results: %w", err)
	}
	return nil
}

// resultsOf returns one result for each volume. If the driver reports a volume twice, the
// last result counts.
func resultsOf(result FailoverResult) []fsm.VolumeResult {
	at := make(map[string]int, len(result.Volumes))
	var results []fsm.VolumeResult
	for _, r := range result.Volumes {
		update := updateOf(r.VolumeUpdate)
		if r.Error != "" && update.ReplicationExtendedStatus == "" {
			update.ReplicationExtendedStatus = text(r.Error)
		}
		next := kept(fsm.VolumeResult{VolumeID: r.VolumeID, Failed: r.Failed, VolumeUpdate: update})
		if i, again := at[r.VolumeID]; again {
			results[i] = next
			continue
		}
		at[r.VolumeID] = len(results)
		results = append(results, next)
	}
	return results
}

// kept returns r in a form that the log accepts. If the driver's data for a volume are
// invalid or too large, only that volume counts as failed.
func kept(r fsm.VolumeResult) fsm.VolumeResult {
	err := fsm.Check(fsm.Meta{}, fsm.StageResults{Results: []fsm.VolumeResult{r}})
	if err == nil {
		return r
	}
	return fsm.VolumeResult{VolumeID: r.VolumeID, Failed: true, VolumeUpdate: fsm.VolumeUpdate{
		ReplicationExtendedStatus: text("cannot store the driver's data for the volume: " + explain.Error(err)),
	}}
}
