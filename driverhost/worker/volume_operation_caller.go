package worker

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// maxLosses is how many driver processes may end during one operation before it fails. The
// operation itself may be what kills them.
const maxLosses = 5

// operationCaller makes the driver calls of operations and jobs inside the gate. It counts the driver processes
// that end during each operation, and isolates an operation that may be the cause.
type operationCaller struct {
	*member

	records *recordConverter

	isolatedCallSlot chan struct{} // capacity one: serialises operations during which a driver process ended
	isolatedCopySlot chan struct{} // the same for image copies

	lost map[uint64]int // by operation: number of driver processes that ended during its calls; guarded by mu
}

func newOperationCaller(m *member, records *recordConverter) *operationCaller {
	return &operationCaller{
		member:           m,
		records:          records,
		isolatedCallSlot: make(chan struct{}, 1),
		isolatedCopySlot: make(chan struct{}, 1),
		lost:             map[uint64]int{},
	}
}

// callAlone retries operations that a driver process did not survive, one at a time.
// Otherwise a fatal operation would keep killing the calls beside it. Copies take their turns
// apart, because they would hold up the others for hours.
func (oc *operationCaller) callAlone(
	ctx context.Context, driver driverhost.Process, op fsm.Operation, call driverCall,
) (result, error) {
	if oc.lossCount(op.ID) == 0 {
		return oc.callAdmitted(ctx, driver, op, call)
	}
	turn := oc.isolatedCallSlot
	if copiesImage(op) {
		turn = oc.isolatedCopySlot
	}
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return result{}, context.Cause(ctx)
	}
	return oc.callAdmitted(ctx, driver, op, call)
}

func (oc *operationCaller) lossCount(operation uint64) int {
	oc.mu.Lock()
	defer oc.mu.Unlock()
	return oc.lost[operation]
}

// noteLoss counts a driver process that ended during an operation, and forgets operations
// that are no longer assigned to this service.
func (oc *operationCaller) noteLoss(operation uint64) {
	s := oc.cfg.State.Applied() // before the lock, because a reader of the state may wait for this lock
	oc.mu.Lock()
	defer oc.mu.Unlock()
	oc.lost[operation]++
	forgetEnded(s, oc.svc.Host, oc.lost)
}

// callAdmitted makes a call inside the gate. After an error, the call must be repeated.
func (oc *operationCaller) callAdmitted(
	ctx context.Context, driver driverhost.Process, op fsm.Operation, call driverCall,
) (result, error) {
	onLoss := func() { oc.noteLoss(op.ID) }
	return oc.inGate(ctx, driver, op, onLoss, func(ctx context.Context, token driverhost.Token) (callOutput, error) {
		records := oc.records.describer(ctx, driver)
		if err := refuseBlockedInput(records.State, op); err != nil { //mutant:member-copies-a-blocked-volume
			return callOutput{}, err
		}
		return call(ctx, records, token)
	})
}

// refuseBlockedInput fails an operation that would copy a volume which a failover has blocked since.
func refuseBlockedInput(s *fsm.State, op fsm.Operation) error {
	if err := s.RefuseBlockedInput(op); err != nil {
		return errors.New(explain.Error(err))
	}
	return nil
}

// gatedCall is a driver call that the gate has admitted with a token.
type gatedCall func(context.Context, driverhost.Token) (callOutput, error)

// inGate is callAdmitted for a call that needs no records. It calls lost if the call may have ended the
// driver's process.
func (oc *operationCaller) inGate(
	ctx context.Context, driver driverhost.Process, op fsm.Operation, lost func(), call gatedCall,
) (result, error) {
	admitted, token, leave, err := oc.gate.enter(ctx, purpose{fsm.CallVolume, oc.owes(op)})
	if err != nil {
		return result{}, err
	}
	if op.Long() {
		defer oc.watchCopy(admitted, driver)()
	}

	// An operation that has ended the driver's process too often fails without another call.
	res := result{token: token, failure: errPoison}
	if oc.lossCount(op.ID) < maxLosses {
		res.callOutput, res.failure = call(admitted, token)
	}

	// Read why the call has ended before leaving the gate, which cancels its context in any case.
	cancelled := context.Cause(admitted)
	if lostOnlyLease(admitted, res.failure) { //mutant:lapse-counts-as-a-loss
		cancelled = driverhost.ErrLeaseEnded
	}
	leave()

	// A call that was cancelled for another reason is not blamed for the loss of the driver.
	if errors.Is(res.failure, driverhost.ErrDriverLost) && (cancelled == nil || errors.Is(cancelled, driverhost.ErrDriverLost)) {
		lost()
	}
	return res, interrupted(res.failure, cancelled)
}

// interrupted returns why a failed call must be repeated, or nil if the driver itself
// rejected the operation. The cause of the call's context is cancelled.
func interrupted(failure, cancelled error) error {
	switch {
	case errors.Is(failure, driverhost.ErrDriverLost):
		return failure
	case failure != nil && cancelled != nil:
		return cancelled
	case errors.Is(failure, driverhost.ErrFenced):
		return failure
	}
	return nil
}

// errPoison fails an operation that no driver process survives.
var errPoison = fmt.Errorf("the driver's process ended %d times during this call", maxLosses)

// awaitGate reports whether the gate opens within keepStaged.
func (oc *operationCaller) awaitGate(ctx context.Context, op fsm.Operation) bool {
	ctx, cancel := context.WithTimeout(ctx, keepStaged)
	defer cancel()
	oc.gate.await(ctx, fsm.CallVolume, oc.owes(op))
	return ctx.Err() == nil
}
