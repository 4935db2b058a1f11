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
func (w *worker) operate(ctx context.Context, driver Driver) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ended := make(chan uint64, w.cfg.Concurrency) // one slot for each running operation, so that a send never blocks
	running := map[uint64]bool{}
	tried, opened := map[uint64]bool{}, w.cfg.State.Applied().Index() // an earlier driver may have tried what is older
	for {
		ops, changed := w.owed(w.cfg.Concurrency + len(running))
		for _, op := range ops {
			if running[op.ID] || len(running) == w.cfg.Concurrency {
				continue
			}
			first := !tried[op.ID] && w.untried(op, opened) //mutant:second-try-looks-new
			running[op.ID], tried[op.ID] = true, true
			wg.Go(func() {
				w.operation(ctx, driver, op, first)
				ended <- op.ID
			})
		}
		if len(running) == w.cfg.Concurrency {
			changed = nil // only a finished operation frees a slot
		}
		select {
		case <-changed:
		case id := <-ended:
			delete(running, id)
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

func (w *worker) owed(limit int) (ops []fsm.Operation, changed <-chan struct{}) {
	changed = w.state.View(func(s *fsm.State) { ops = s.Owed(w.svc.Host, limit) })
	return ops, changed
}

// owes returns a check whether an operation is still assigned to this service.
func (w *worker) owes(op fsm.Operation) func(*fsm.State) bool {
	return func(s *fsm.State) bool { return s.Owes(w.svc.Host, op.ID) }
}

// operation makes one driver call and reports its result. A call that was rejected at the
// gate, cancelled or lost with its driver is repeated when the state allows it.
func (w *worker) operation(ctx context.Context, driver Driver, op fsm.Operation, first bool) {
	pause := newBackoff(w.cfg.Retry)
	for ; ; first = false {
		w.gate.await(ctx, fsm.CallVolume, w.owes(op))
		still := false
		w.state.View(func(s *fsm.State) { still = w.owes(op)(s) })
		if !still || ctx.Err() != nil {
			return
		}
		err := w.tryAlone(WithFirstTry(ctx, first), driver, op)
		if err == nil {
			return
		}
		w.logger.Debug("operation result not committed, retrying", "operation", op.ID, "volume", op.VolumeID, "error", err)
		pause.wait(ctx)
	}
}

// maxLosses is how many driver processes may end during one operation before it fails. The
// operation itself may be what kills them.
const maxLosses = 5

// tryAlone retries operations that a driver process did not survive, one at a time.
// Otherwise a fatal operation would keep killing the calls beside it.
func (w *worker) tryAlone(ctx context.Context, driver Driver, op fsm.Operation) error {
	if w.losses(op.ID) == 0 {
		return w.tryOperation(ctx, driver, op)
	}
	select {
	case w.suspect <- struct{}{}:
		defer func() { <-w.suspect }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return w.tryOperation(ctx, driver, op)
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

// tryOperation makes the driver call for an operation, and reports its result. After an
// error, the operation is still pending.
func (w *worker) tryOperation(ctx context.Context, driver Driver, op fsm.Operation) error {
	admitted, token, leave, err := w.gate.enter(ctx, purpose{fsm.CallVolume, w.owes(op)})
	if err != nil {
		return err
	}
	var did done
	failure := errPoison
	if w.losses(op.ID) < maxLosses {
		did, failure = w.callFor(admitted, driver, op, token)
	}
	cancelled := context.Cause(admitted)
	leave()
	if errors.Is(failure, ErrDriverLost) && (cancelled == nil || errors.Is(cancelled, ErrDriverLost)) {
		w.noteLoss(op.ID)
	}
	if err := interrupted(failure, cancelled); err != nil {
		return err
	}
	return w.endOperation(ctx, op, token, did, failure)
}

// interrupted returns why a failed call must be repeated, or nil if the driver itself
// rejected the operation. The cause of the call's context is cancelled.
func interrupted(failure, cancelled error) error {
	switch {
	case errors.Is(failure, ErrDriverLost):
		return failure
	case failure != nil && cancelled != nil:
		return cancelled
	case errors.Is(failure, ErrFenced), errors.Is(failure, ErrLeaseEnded): // the driver may notice the end of the lease first
		return failure
	}
	return nil
}

// endOperation reports what the driver did for an operation, or why it failed.
func (w *worker) endOperation(ctx context.Context, op fsm.Operation, token Token, did done, failure error) error {
	update, err := w.updateOf(ctx, did.VolumeUpdate)
	if err != nil {
		return err
	}
	end := fsm.EndOperation{Operation: op.ID, Host: w.svc.Host, Epoch: token.Epoch, Update: update, Size: did.SizeGiB} //mutant:operation-ends-at-a-later-epoch
	end.Replicating = did.replicating
	if failure != nil {
		end.Error = text(failure.Error())
		w.logger.Warn("volume operation failed", "operation", op.ID, "volume", op.VolumeID, "group", op.GroupID, "error", failure)
	}
	err = w.report(ctx, end)
	if errors.Is(err, fsm.ErrInvalid) { // repeating the call would return the same result
		end.Error, end.Update = text("cannot store the driver's data for the volume: "+explain.Error(err)), fsm.VolumeUpdate{}
		err = w.report(ctx, end)
	}
	return err
}

// errPoison fails an operation that no driver process survives.
var errPoison = fmt.Errorf("the driver's process ended %d times during this call", maxLosses)

// done is what a driver reports about a volume, a snapshot or a group.
type done struct {
	ManagedVolume

	replicating bool
}

// callFor makes the driver call for an operation.
func (w *worker) callFor(ctx context.Context, driver Driver, op fsm.Operation, token Token) (did done, err error) {
	s := w.describer(ctx, driver)
	if op.GroupID == "" {
		did.ManagedVolume, err = callVolume(ctx, driver, s, op, token)
		return did, err
	}
	changed, err := changeGroup(ctx, driver, s, op, token)
	did.ProviderData, did.replicating = changed.ProviderData, changed.Replicating
	return did, err
}

// callVolume makes the driver call for an operation on a volume or snapshot. The result has a size only for an
// adopted volume.
func callVolume(ctx context.Context, driver Driver, s describer, op fsm.Operation, token Token) (did ManagedVolume, err error) {
	if site, lost := s.LostAt(op.VolumeID); lost { // the driver would change whatever the active site has in its place //mutant:lost-volume-worked-on
		return did, fmt.Errorf("volume %s is at site %q, which is out of reach", op.VolumeID, site)
	}
	v, _ := s.Volume(op.VolumeID)
	volume := VolumeRequest{Token: token, Volume: s.volume(v)}
	switch op.Kind {
	case fsm.OpCreateVolume:
		did.VolumeUpdate, err = createVolume(ctx, driver, s, &v, volume)
		return did, err
	case fsm.OpDeleteVolume:
		return did, deleteVolume(ctx, driver, s.snapshots(op.Snapshots), volume)
	case fsm.OpExtendVolume:
		did.VolumeUpdate, err = driver.ExtendVolume(ctx, ExtendVolumeRequest{Token: token, Volume: volume.Volume, NewSizeGiB: op.Size})
		return did, err
	case fsm.OpCreateSnapshot:
		update, err := driver.CreateSnapshot(ctx, SnapshotRequest{Token: token, Snapshot: s.snapshot(op.SnapshotID)})
		did.ProviderID, did.ProviderLocation = update.ProviderID, update.ProviderLocation
		return did, err
	case fsm.OpDeleteSnapshot:
		return did, driver.DeleteSnapshot(ctx, SnapshotRequest{Token: token, Snapshot: s.snapshot(op.SnapshotID)})
	case fsm.OpManageVolume, fsm.OpUnmanageVolume:
		return adopt(ctx, driver, op.Kind, &v, volume)
	case fsm.OpRetypeVolume:
		did.VolumeUpdate, err = retypeVolume(ctx, driver, s, op, volume)
		return did, err
	case fsm.OpCreateGroup, fsm.OpUpdateGroup, fsm.OpReplicateGroup, fsm.OpDeleteGroup: // not of a volume
	}
	return did, fmt.Errorf("operation of kind %d: %w", op.Kind, fsm.ErrInvalid)
}

// createVolume creates an empty volume or a copy.
func createVolume(ctx context.Context, driver Driver, s describer, v *fsm.Volume, req VolumeRequest) (VolumeUpdate, error) {
	from := CopyRequest{Token: req.Token, Volume: req.Volume}
	switch {
	case v.SnapshotID != "":
		from.Snapshot = new(s.snapshot(v.SnapshotID))
	case v.SourceVolumeID != "":
		source, _ := s.Volume(v.SourceVolumeID)
		from.Source = new(s.volume(source))
	default:
		return driver.CreateVolume(ctx, req)
	}
	if !driver.Capabilities().Copy {
		return VolumeUpdate{}, errors.New("the driver cannot copy volumes")
	}
	return driver.CreateVolumeFrom(ctx, from)
}

// errCannotManage is the error of a driver that can neither adopt nor release volumes.
var errCannotManage = errors.New("the driver cannot adopt existing data as volumes, or release volumes")

// adopt adopts or releases a volume.
func adopt(ctx context.Context, driver Driver, kind fsm.OperationKind, v *fsm.Volume, req VolumeRequest) (did ManagedVolume, err error) {
	switch manages, releases := driver.Capabilities().Manage, kind == fsm.OpUnmanageVolume; {
	case !manages && releases && v.Size == 0:
		return did, nil // the volume was never adopted
	case !manages:
		return did, errCannotManage
	case releases:
		return did, driver.UnmanageVolume(ctx, req)
	}
	return driver.ManageVolume(ctx, ManageVolumeRequest{Token: req.Token, Volume: req.Volume, Reference: v.Reference})
}

// retypeVolume tells the driver about a new type. A driver that cannot change volumes does
// not need to know, unless the type changes whether the volume is replicated.
func retypeVolume(ctx context.Context, driver Driver, s describer, op fsm.Operation, req VolumeRequest) (VolumeUpdate, error) {
	if !driver.Capabilities().Retype {
		if op.Replicated == req.Volume.Replicated {
			return VolumeUpdate{}, nil
		}
		return VolumeUpdate{}, errors.New("the driver cannot start or stop the replication of a volume")
	}
	return driver.RetypeVolume(ctx, RetypeVolumeRequest{
		Token: req.Token, Volume: req.Volume, Replicated: op.Replicated, Type: typeOf(s.State, op.VolumeType), Snapshots: s.snapshots(op.Snapshots),
	})
}

// deleteVolume deletes the snapshots of a volume, then the volume.
func deleteVolume(ctx context.Context, driver Driver, snapshots []Snapshot, req VolumeRequest) error {
	for _, sn := range snapshots {
		if err := driver.DeleteSnapshot(ctx, SnapshotRequest{Token: req.Token, Snapshot: sn}); err != nil {
			return err
		}
	}
	return driver.DeleteVolume(ctx, req)
}
