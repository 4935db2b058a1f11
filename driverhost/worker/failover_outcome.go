package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// outcomeReporter commits the progress and the outcome of a promotion.
type outcomeReporter struct {
	*member

	records *recordConverter
	stopped <-chan struct{} // closed when the worker must end; set before the first promotion
}

// reportOutcome reports how an attempt ended: the target is promoted, the driver guarantees
// that nothing is promoted, or the outcome is unknown.
func (o *outcomeReporter) reportOutcome(ctx context.Context, a claimedAttempt, out promotionOutcome) error {
	ctx, stop := o.outcomeContext(ctx, out.err) //mutant:lost-driver-cancels-the-report
	defer stop()
	switch {
	case out.err == nil:
		return o.commitSwitch(ctx, a, out)
	case isRefusal(out.err), out.reopened:
		return o.reportRefusal(ctx, a, out)
	}

	// The attempt has no result. The leader decides whether this member or another makes the next.
	event := "promotion ended, outcome unknown"
	if errors.Is(out.err, driverhost.ErrNotBegun) {
		event = "promotion not begun"
	}
	o.logger.Warn(event, "failover", a.task.Failover, "attempt", a.task.Attempt, "error", out.err)
	return o.endAttempt(ctx, a, out)
}

// shutdownReportGrace is how long a stopping agent still tries to report an outcome.
const shutdownReportGrace = 2 * time.Second

// outcomeContext returns a context that ends with ctx, but later if the driver is lost.
// Without its report, this member would repeat the attempt, and no other member would get a turn.
func (o *outcomeReporter) outcomeContext(ctx context.Context, failure error) (_ context.Context, stop func()) {
	if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, driverhost.ErrDriverLost) {
		return ctx, func() {}
	}

	// After the loss of the driver, the report gets its usual timeout. A stopping agent cuts that down to the
	// grace period.
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	wg.Go(func() {
		defer cancel()
		receive(longer, ctx.Done())
		if errors.Is(failure, driverhost.ErrDriverLost) || errors.Is(context.Cause(ctx), driverhost.ErrDriverLost) {
			select {
			case <-time.After(reportTimeout):
			case <-o.stopped:
			case <-longer.Done():
			}
			_ = sleep.For(longer, shutdownReportGrace)
		}
	})

	return longer, func() {
		cancel()
		wg.Wait()
	}
}

// isRefusal reports whether err is the driver's guarantee that nothing is promoted.
func isRefusal(err error) bool {
	return errors.Is(err, driverhost.ErrInvalidReplicationTarget) || errors.Is(err, driverhost.ErrUnableToFailOver) //mutant:unknown-reported-as-refusal
}

func (o *outcomeReporter) reportRefusal(ctx context.Context, a claimedAttempt, out promotionOutcome) error {
	refusal := fsm.UnableToFailOver
	switch {
	case errors.Is(out.err, driverhost.ErrInvalidReplicationTarget):
		refusal = fsm.InvalidReplicationTarget
	case !isRefusal(out.err):
		refusal = fsm.NotBegun
	}
	o.logger.Warn("driver refused the failover", "failover", a.task.Failover, "error", out.err)

	// Stage the volumes that could not be reopened, so that the refusal commits their errors with it.
	var unopened []fsm.VolumeResult
	if out.reopened {
		var err error
		unopened, err = o.resultsOf(ctx, out.result, a.task.From)
		if err != nil {
			return err
		}
	}
	for chunk := range slices.Chunk(unopened, stageChunk) {
		if err := o.stageResults(ctx, a, chunk); err != nil {
			return err
		}
	}

	return o.report(ctx, fsm.FailoverRefused{
		Failover: a.task.Failover, Attempt: a.task.Attempt, ClaimIndex: a.claimIndex,
		Refusal: refusal, Error: sanitizeText(out.err.Error()),
		Reopened: out.reopened, OldSite: out.oldSite, Results: uint64(len(unopened)),
	})
}

// endAttempt reports an attempt without a result.
func (o *outcomeReporter) endAttempt(ctx context.Context, a claimedAttempt, out promotionOutcome) error {
	return o.report(ctx, fsm.AttemptEnded{
		Failover: a.task.Failover, Attempt: a.task.Attempt, ClaimIndex: a.claimIndex,
		NotBegun: errors.Is(out.err, driverhost.ErrNotBegun), Error: sanitizeText(out.err.Error()), LeaseLost: out.leaseLost,
	})
}

// stageChunk is the number of results in a command, which keeps it below the size limit of
// a log entry.
const stageChunk = 1000

// stageConcurrency is how many of these commands share a round through the log. More would delay
// the commands of others.
const stageConcurrency = 3

// commitSwitch stages the results, then commits the switch. If the state rejects the results,
// the attempt ends, because the same call would return them again.
func (o *outcomeReporter) commitSwitch(ctx context.Context, a claimedAttempt, out promotionOutcome) error {
	results, err := o.resultsOf(ctx, out.result, a.task.Target)
	if err != nil {
		return err
	}

	// The results may not fit into one log entry. They change no volume while they are only staged.
	for round := range slices.Chunk(results, stageConcurrency*stageChunk) {
		if err := o.stageConcurrently(ctx, a, round); err != nil {
			o.logger.Error("promotion results not staged", "failover", a.task.Failover, "error", err)
			if code := fsm.CodeOf(err); code == fsm.ErrTooLarge || code == fsm.ErrInvalid {
				return o.endAttempt(ctx, a, promotionOutcome{err: err})
			}
			return err
		}
	}

	// This report precedes the switch, so it carries the old epoch.
	if changed := out.result.ChangedSnapshots; len(changed) > 0 {
		o.logger.Warn("snapshots promoted with changed data", "failover", a.task.Failover, "snapshots", changed)
		if err := reportChangedSnapshots(ctx, o.member, a.task.Epoch-1, a.task.Target, changed); err != nil {
			return err
		}
	}

	// One entry changes the active site and applies all staged results (G6).
	return o.report(ctx, fsm.FailoverCompleted{
		Failover: a.task.Failover, Attempt: a.task.Attempt, ClaimIndex: a.claimIndex,
		Results: uint64(len(results)), OldSite: out.oldSite, Recovery: o.recoveryOf(a, out),
	})
}

// stageConcurrently commits the chunks of results at the same time, and returns the first error.
func (o *outcomeReporter) stageConcurrently(ctx context.Context, a claimedAttempt, results []fsm.VolumeResult) error {
	chunks := slices.Collect(slices.Chunk(results, stageChunk))
	errs := make([]error, len(chunks))
	var staging sync.WaitGroup
	for i, chunk := range chunks {
		staging.Go(func() { errs[i] = o.stageResults(ctx, a, chunk) })
	}
	staging.Wait()
	return cmp.Or(errs...)
}

// stageResults commits results.
func (o *outcomeReporter) stageResults(ctx context.Context, a claimedAttempt, results []fsm.VolumeResult) error {
	err := reportList(ctx, o.member, results, func(part []fsm.VolumeResult) fsm.Command {
		return fsm.StageResults{
			Failover:   a.task.Failover,
			Attempt:    a.task.Attempt,
			ClaimIndex: a.claimIndex,
			Results:    part,
		}
	})
	if err != nil {
		return fmt.Errorf("stage results: %w", err)
	}
	return nil
}

// resultsOf returns one result for each volume of a promotion at a site. If the driver reports a volume twice, the
// last result counts.
func (o *outcomeReporter) resultsOf(
	ctx context.Context, result driverhost.FailoverResult, site string,
) ([]fsm.VolumeResult, error) {
	indexByID := make(map[string]int, len(result.Volumes))
	var results []fsm.VolumeResult
	for _, r := range result.Volumes {
		update, err := o.records.updateOf(ctx, r.VolumeUpdate)
		if err != nil {
			return nil, err
		}
		if r.Error != "" && update.ReplicationExtendedStatus == "" {
			update.ReplicationExtendedStatus = sanitizeText(r.Error)
		}
		if r.RolledBack { // the failover's record names only the first ones
			o.logger.Warn("volume promoted with older data than its last recovery point", "volume", r.VolumeID)
		}

		next := storableResult(fsm.VolumeResult{VolumeID: r.VolumeID, Failed: r.Failed, VolumeUpdate: update})
		if r.Failed && r.Pending {
			next.PendingAt = site
		}

		if i, seen := indexByID[r.VolumeID]; seen {
			results[i] = next
			continue
		}
		indexByID[r.VolumeID] = len(results)
		results = append(results, next)
	}
	return results, nil
}

// storableResult returns r in a form that the log accepts. If the driver's data for a volume are
// invalid or too large, only that volume counts as failed.
func storableResult(r fsm.VolumeResult) fsm.VolumeResult {
	err := fsm.Check(fsm.Meta{}, fsm.StageResults{Results: []fsm.VolumeResult{r}})
	if err == nil {
		return r
	}
	return fsm.VolumeResult{
		VolumeID: r.VolumeID, Failed: true,
		ReplicationExtendedStatus: sanitizeText("cannot store the driver's data for the volume: " + explain.Error(err)),
	}
}
