package worker

import (
	"context"
	"errors"
	"maps"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// operationRunner does the volume operations that the state assigns to a member, and reports their results.
type operationRunner struct {
	*member

	caller  *operationCaller
	records *recordConverter
	jobEnv  jobEnv
}

// run makes the driver calls for pending volume operations, several at once, until ctx
// ends.
func (r *operationRunner) run(ctx context.Context, driver driverhost.Process) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ended := make(chan uint64)
	running := newSlots(r.cfg.Concurrency)
	tried := map[uint64]bool{}
	opened := r.cfg.State.Applied().Index() // an earlier driver may have tried what is older

	for {
		var ops []fsm.Operation
		changed := r.state.View(func(s *fsm.State) { ops = running.fill(s, r.svc.Host) })

		// Start the operations that have got a slot. Only a certain first try lets the driver skip its search for
		// leftovers.
		for _, op := range ops {
			first := !tried[op.ID] && r.isUntried(op, opened) //mutant:second-try-looks-new
			tried[op.ID] = true
			wg.Go(func() {
				r.runOperation(ctx, driver, op, first)
				select {
				case ended <- op.ID:
				case <-ctx.Done():
				}
			})
		}

		if running.full() {
			changed = nil // only a finished operation frees a slot
		}
		select {
		case <-changed:
		case id := <-ended:
			running.release(id)
			r.state.View(func(s *fsm.State) { forgetEnded(s, r.svc.Host, tried) })
		case <-ctx.Done():
			return
		}
	}
}

func (r *operationRunner) isUntried(op fsm.Operation, opened uint64) (untried bool) {
	r.state.View(func(s *fsm.State) { untried = s.Untried(op, opened) })
	return untried
}

// forgetEnded removes the operations that a member no longer owes.
func forgetEnded[T any](s *fsm.State, host string, operations map[uint64]T) {
	maps.DeleteFunc(operations, func(id uint64, _ T) bool { return !s.Owes(host, id) })
}

// runOperation makes one driver call and reports its result. A call that was rejected at the
// gate, cancelled or lost with its driver is repeated when the state allows it.
func (r *operationRunner) runOperation(ctx context.Context, driver driverhost.Process, op fsm.Operation, first bool) {
	pause := newBackoff(r.cfg.Retry)
	for ; ; first = false {
		r.gate.await(ctx, fsm.CallVolume, r.owes(op))
		still := false
		r.state.View(func(s *fsm.State) { still = r.owes(op)(s) && !s.AwaitsRollback(op) }) // which frees its slot
		if !still || ctx.Err() != nil {
			return
		}
		res, err := r.tryOperation(driverhost.WithFirstTry(ctx, first), driver, op)
		if err == nil {
			err = r.endOperation(ctx, op, res)
		}
		if err == nil {
			return
		}
		r.logger.Debug("operation result not committed, retrying",
			"operation", op.ID, "volume", op.VolumeID, "error", err)
		pause.wait(ctx)
	}
}

// result is how an operation has ended.
type result struct {
	callOutput

	token   driverhost.Token // under which the driver was called
	failure error
}

// driverCall asks the driver for its part of an operation.
type driverCall func(ctx context.Context, s describer, token driverhost.Token) (callOutput, error)

// tryOperation does the work of an operation. After an error, the operation is still pending.
func (r *operationRunner) tryOperation(ctx context.Context, driver driverhost.Process, op fsm.Operation) (result, error) {
	if copiesImage(op) {
		return r.tryCopy(ctx, driver, op)
	}
	switch {
	case op.UsesBackupStore():
		return r.tryJob(ctx, driver, op, runBackupJob)
	case isMigrationJob(op):
		return r.tryJob(ctx, driver, op, runMigrationJob)
	case op.Formats:
		return r.tryJob(ctx, driver, op, runFormatJob)
	case op.ChecksHeader:
		return r.tryJob(ctx, driver, op, runManageJob)
	}
	return r.caller.callAlone(ctx, driver, op, func(ctx context.Context, s describer, token driverhost.Token) (callOutput, error) {
		return callFor(ctx, driver, s, op, token)
	})
}

// endOperation reports what the driver did for an operation, or why it failed.
func (r *operationRunner) endOperation(ctx context.Context, op fsm.Operation, did result) error {
	update, err := r.records.updateOf(ctx, did.VolumeUpdate)
	if err != nil {
		return err
	}

	// The report carries the epoch of the call, so that the log refuses a result from before a failover.
	end := fsm.EndOperation{Operation: op.ID, Host: r.svc.Host, Epoch: did.token.Epoch, Update: update, Size: did.SizeGiB} //mutant:operation-ends-at-a-later-epoch
	end.Replicating = did.replicating
	end.Restored = did.restored
	if did.failure == nil && did.HasReplica != nil {
		end.HasReplica = did.HasReplica
		r.state.View(func(s *fsm.State) { did.failure = checkCopyHasReplica(s, op.VolumeID, did.VolumeUpdate) })
	}
	if len(did.snapshots) > 0 {
		end.Snapshots = &did.snapshots
	}

	if did.failure != nil {
		end.Error = sanitizeText(did.failure.Error())
		end.Cause = causeIn(&op, did.failure)
		r.logger.Warn("volume operation failed",
			"operation", op.ID, "volume", op.VolumeID, "group", op.GroupID, "error", did.failure)
	}
	err = r.report(ctx, end)

	// If the log rejects the metadata of a restored volume, keep the volume: its data matter more.
	if end.Restored != nil && (errors.Is(err, fsm.ErrInvalid) || errors.Is(err, fsm.ErrTooLarge)) {
		r.logger.Warn("volume restored without the metadata in its backup",
			"volume", op.VolumeID, "error", explain.Error(err))
		end.Restored = &fsm.BackedUpVolume{Bootable: end.Restored.Bootable}
		err = r.report(ctx, end)
	}

	// If the log rejects the driver's data, fail the operation: a retry would return the same data.
	if errors.Is(err, fsm.ErrInvalid) || errors.Is(err, fsm.ErrTooLarge) {
		end.Error = sanitizeText("cannot store the driver's data for the volume: " + explain.Error(err))
		end.Update = fsm.VolumeUpdate{}
		end.Snapshots = nil
		err = r.report(ctx, end)
	}
	return err
}
