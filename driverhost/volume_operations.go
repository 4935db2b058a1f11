package driverhost

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// operate makes the driver calls for pending volume operations, several at once, until ctx
// ends.
func (w *worker) operate(ctx context.Context, driver Process) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ended := make(chan uint64)
	running := newSlots(w.cfg.Concurrency)
	tried, opened := map[uint64]bool{}, w.cfg.State.Applied().Index() // an earlier driver may have tried what is older
	for {
		var ops []fsm.Operation
		changed := w.state.View(func(s *fsm.State) { ops = running.fill(s, w.svc.Host) })
		for _, op := range ops {
			first := !tried[op.ID] && w.untried(op, opened) //mutant:second-try-looks-new
			tried[op.ID] = true
			wg.Go(func() {
				w.operation(ctx, driver, op, first)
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
			w.state.View(func(s *fsm.State) { forgetEnded(s, w.svc.Host, tried) })
		case <-ctx.Done():
			return
		}
	}
}

func (w *worker) untried(op fsm.Operation, opened uint64) (untried bool) {
	w.state.View(func(s *fsm.State) { untried = s.Untried(op, opened) })
	return untried
}

// forgetEnded removes the operations that a member no longer owes.
func forgetEnded[T any](s *fsm.State, host string, operations map[uint64]T) {
	maps.DeleteFunc(operations, func(id uint64, _ T) bool { return !s.Owes(host, id) })
}

// owes returns a check whether an operation is still assigned to this service.
func (w *worker) owes(op fsm.Operation) func(*fsm.State) bool {
	return func(s *fsm.State) bool { return s.Owes(w.svc.Host, op.ID) }
}

// operation makes one driver call and reports its result. A call that was rejected at the
// gate, cancelled or lost with its driver is repeated when the state allows it.
func (w *worker) operation(ctx context.Context, driver Process, op fsm.Operation, first bool) {
	pause := newBackoff(w.cfg.Retry)
	for ; ; first = false {
		w.gate.await(ctx, fsm.CallVolume, w.owes(op))
		still := false
		w.state.View(func(s *fsm.State) { still = w.owes(op)(s) })
		if !still || ctx.Err() != nil {
			return
		}
		res, err := w.try(WithFirstTry(ctx, first), driver, op)
		if err == nil {
			err = w.endOperation(ctx, op, res)
		}
		if err == nil {
			return
		}
		w.logger.Debug("operation result not committed, retrying", "operation", op.ID, "volume", op.VolumeID, "error", err)
		pause.wait(ctx)
	}
}

// result is how an operation has ended.
type result struct {
	callOutput

	token   Token // under which the driver was called
	failure error
}

// driverCall asks the driver for its part of an operation.
type driverCall func(ctx context.Context, s describer, token Token) (callOutput, error)

// try does the work of an operation. After an error, the operation is still pending.
func (w *worker) try(ctx context.Context, driver Process, op fsm.Operation) (result, error) {
	if copiesImage(op) {
		return w.tryCopy(ctx, driver, op)
	}
	switch {
	case op.UsesBackupStore():
		return w.tryJob(ctx, driver, op, runBackupJob)
	case isMigrationJob(op):
		return w.tryJob(ctx, driver, op, runMigrationJob)
	case op.Formats:
		return w.tryJob(ctx, driver, op, runFormatJob)
	}
	return w.callAlone(ctx, driver, op, func(ctx context.Context, s describer, token Token) (callOutput, error) {
		return callFor(ctx, driver, s, op, token)
	})
}

// maxLosses is how many driver processes may end during one operation before it fails. The
// operation itself may be what kills them.
const maxLosses = 5

// callAlone retries operations that a driver process did not survive, one at a time.
// Otherwise a fatal operation would keep killing the calls beside it. Copies take their turns
// apart, because they would hold up the others for hours.
func (w *worker) callAlone(ctx context.Context, driver Process, op fsm.Operation, call driverCall) (result, error) {
	if w.losses(op.ID) == 0 {
		return w.callAdmitted(ctx, driver, op, call)
	}
	turn := w.isolatedCallSlot
	if copiesImage(op) {
		turn = w.isolatedCopySlot
	}
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return result{}, context.Cause(ctx)
	}
	return w.callAdmitted(ctx, driver, op, call)
}

func (w *worker) losses(operation uint64) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lost[operation]
}

// noteLoss counts a driver process that ended during an operation, and forgets operations
// that are no longer assigned to this service.
func (w *worker) noteLoss(operation uint64) {
	s := w.cfg.State.Applied() // before the lock, because a reader of the state may wait for this lock
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lost[operation]++
	forgetEnded(s, w.svc.Host, w.lost)
}

// callAdmitted makes a call inside the gate. After an error, the call must be repeated.
func (w *worker) callAdmitted(ctx context.Context, driver Process, op fsm.Operation, call driverCall) (result, error) {
	return w.inGate(ctx, driver, op, func() { w.noteLoss(op.ID) }, func(ctx context.Context, token Token) (callOutput, error) {
		return call(ctx, w.describer(ctx, driver), token)
	})
}

// gatedCall is a driver call that the gate has admitted with a token.
type gatedCall func(context.Context, Token) (callOutput, error)

// inGate is callAdmitted for a call that needs no records. It calls lost if the call may have ended the driver's process.
func (w *worker) inGate(ctx context.Context, driver Process, op fsm.Operation, lost func(), call gatedCall) (result, error) {
	admitted, token, leave, err := w.gate.enter(ctx, purpose{fsm.CallVolume, w.owes(op)})
	if err != nil {
		return result{}, err
	}
	if op.Long() {
		defer w.watchCopy(admitted, driver)()
	}
	res := result{token: token, failure: errPoison}
	if w.losses(op.ID) < maxLosses {
		res.callOutput, res.failure = call(admitted, token)
	}
	cancelled := context.Cause(admitted)
	if lostOnlyLease(admitted, res.failure) { //mutant:lapse-counts-as-a-loss
		cancelled = ErrLeaseEnded
	}
	leave()
	if errors.Is(res.failure, ErrDriverLost) && (cancelled == nil || errors.Is(cancelled, ErrDriverLost)) {
		lost()
	}
	return res, interrupted(res.failure, cancelled)
}

// interrupted returns why a failed call must be repeated, or nil if the driver itself
// rejected the operation. The cause of the call's context is cancelled.
func interrupted(failure, cancelled error) error {
	switch {
	case errors.Is(failure, ErrDriverLost):
		return failure
	case failure != nil && cancelled != nil:
		return cancelled
	case errors.Is(failure, ErrFenced):
		return failure
	}
	return nil
}

// endOperation reports what the driver did for an operation, or why it failed.
func (w *worker) endOperation(ctx context.Context, op fsm.Operation, did result) error {
	update, err := w.updateOf(ctx, did.VolumeUpdate)
	if err != nil {
		return err
	}
	end := fsm.EndOperation{Operation: op.ID, Host: w.svc.Host, Epoch: did.token.Epoch, Update: update, Size: did.SizeGiB} //mutant:operation-ends-at-a-later-epoch
	end.Replicating, end.Restored = did.replicating, did.restored
	if did.failure == nil && did.HasReplica != nil {
		w.state.View(func(s *fsm.State) {
			end.HasReplica = replicaAnswer(s, did.VolumeUpdate)
			did.failure = checkCopyHasReplica(s, op.VolumeID, did.VolumeUpdate)
		})
	}
	if len(did.snapshots) > 0 {
		end.Snapshots = &did.snapshots
	}
	if did.failure != nil {
		end.Error = sanitizeText(did.failure.Error())
		if cause := causeOf(did.failure); w.supports(fsm.EndOperation{Cause: cause}) {
			end.Cause = cause
		}
		w.logger.Warn("volume operation failed", "operation", op.ID, "volume", op.VolumeID, "group", op.GroupID, "error", did.failure)
	}
	err = w.report(ctx, end)
	if end.Restored != nil && (errors.Is(err, fsm.ErrInvalid) || errors.Is(err, fsm.ErrTooLarge)) { // the bytes matter more
		w.logger.Warn("volume restored without the metadata in its backup", "volume", op.VolumeID, "error", explain.Error(err))
		end.Restored = &fsm.BackedUpVolume{Bootable: end.Restored.Bootable}
		err = w.report(ctx, end)
	}
	if errors.Is(err, fsm.ErrInvalid) || errors.Is(err, fsm.ErrTooLarge) { // repeating the call would return the same result
		end.Error, end.Update, end.Snapshots = sanitizeText("cannot store the driver's data for the volume: "+explain.Error(err)), fsm.VolumeUpdate{}, nil
		err = w.report(ctx, end)
	}
	return err
}

// errPoison fails an operation that no driver process survives.
var errPoison = fmt.Errorf("the driver's process ended %d times during this call", maxLosses)
