package worker

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// callOutput is what a driver reports about a volume, a snapshot or a group.
type callOutput struct {
	driverhost.ManagedVolume

	replicating bool
	snapshots   []fsm.SnapshotUpdate // of a group snapshot
	restored    *fsm.BackedUpVolume
}

// callFor makes the driver call for an operation.
func callFor(
	ctx context.Context, driver driverhost.Driver, s describer, op fsm.Operation, token driverhost.Token,
) (did callOutput, err error) {
	if op.GroupSnapshotID != "" {
		did.snapshots, err = callGroupSnapshot(ctx, driver, s, op, token)
		return did, err
	}
	if op.GroupID == "" {
		did.ManagedVolume, err = callVolume(ctx, driver, s, op, token)
		return did, err
	}
	changed, err := changeGroup(ctx, driver, s, op, token)
	did.ProviderData = changed.ProviderData
	did.replicating = changed.Replicating
	return did, err
}

// inReach returns an error for a volume that a failover has left behind. The driver would change
// whatever the active site has in its place.
func (d describer) inReach(volume string) error {
	if site, lost := d.LostAt(volume); lost { //mutant:lost-volume-worked-on
		return fmt.Errorf("volume %s is at site %q, which is out of reach", volume, site)
	}
	return nil
}

// callVolume makes the driver call for an operation on a volume or snapshot. The result has a size only for what
// is adopted.
func callVolume(
	ctx context.Context, driver driverhost.Driver, s describer, op fsm.Operation, token driverhost.Token,
) (did driverhost.ManagedVolume, err error) {
	if err := s.inReach(op.VolumeID); err != nil {
		return did, err
	}

	v, _ := s.Volume(op.VolumeID)
	volume := driverhost.VolumeRequest{Token: token, Volume: s.volume(v)}
	switch op.Kind {
	case fsm.OpCreateVolume:
		did.VolumeUpdate, err = createVolume(ctx, driver, s, op, volume)
		return did, err
	case fsm.OpDeleteVolume:
		snapshots := append(s.snapshots(op.Snapshots), s.returnedSnapshots(driver, v.ID)...)
		return did, deleteVolume(ctx, driver, snapshots, volume)
	case fsm.OpExtendVolume:
		did.VolumeUpdate, err = driver.ExtendVolume(ctx, driverhost.ExtendVolumeRequest{Token: token, Volume: volume.Volume, NewSizeGiB: op.Size})
		return did, err
	case fsm.OpCreateSnapshot:
		update, err := driver.CreateSnapshot(ctx, driverhost.SnapshotRequest{Token: token, Snapshot: s.snapshot(op.SnapshotID)})
		did.ProviderID = update.ProviderID
		did.ProviderLocation = update.ProviderLocation
		return did, err
	case fsm.OpDeleteSnapshot:
		return did, driver.DeleteSnapshot(ctx, driverhost.SnapshotRequest{Token: token, Snapshot: s.snapshot(op.SnapshotID)})
	case fsm.OpManageVolume, fsm.OpUnmanageVolume:
		return adopt(ctx, driver, op.Kind, &v, volume)
	case fsm.OpRetypeVolume:
		did.VolumeUpdate, err = retypeVolume(ctx, driver, s, op, volume)
		if op.CopyID != "" && (errors.Is(err, errors.ErrUnsupported) || !driver.Capabilities().Retype) {
			err = WithCause(fsm.DriverCannot, err)
		}
		return did, err
	case fsm.OpRevertVolume:
		did.VolumeUpdate, err = revert(ctx, driver, driverhost.SnapshotRequest{Token: token, Snapshot: s.snapshot(op.SnapshotID)})
		return did, err
	case fsm.OpManageSnapshot, fsm.OpUnmanageSnapshot:
		return adoptSnapshot(ctx, driver, s, op, token)
	case fsm.OpSettleVolume:
		return did, settle(ctx, driver, volume)
	case fsm.OpRecordOwner:
		return did, recordOwner(ctx, driver, s, volume)
	case fsm.OpTransferVolume:
		did.VolumeUpdate, err = transferVolume(ctx, driver, s, &v, token)
		return did, err
	case fsm.OpReimageVolume, fsm.OpUploadVolume: // see imageCopy
	case fsm.OpBackUpVolume, fsm.OpBackUpCopy, fsm.OpRestoreVolume, fsm.OpImportBackup, fsm.OpDeleteBackup,
		fsm.OpLendVolume, fsm.OpReceiveVolume, fsm.OpAwaitReplica: // see job
	case fsm.OpCreateGroup, fsm.OpUpdateGroup, fsm.OpReplicateGroup, fsm.OpDeleteGroup, fsm.OpCreateGroupSnapshot, fsm.OpDeleteGroupSnapshot: // not of a volume
	}
	return did, fmt.Errorf("operation of kind %d: %w", op.Kind, fsm.ErrInvalid)
}

// createVolume creates an empty volume or a copy.
func createVolume(
	ctx context.Context, driver driverhost.Driver, s describer, op fsm.Operation, req driverhost.VolumeRequest,
) (driverhost.VolumeUpdate, error) {
	v, _ := s.Volume(op.VolumeID)
	from := driverhost.CopyRequest{Token: req.Token, Volume: req.Volume}
	source := v.SourceVolumeID
	switch {
	case op.Lost.Site != "":
		return rescue(ctx, driver, driverhost.RescueRequest{Token: req.Token, Volume: req.Volume, BackendID: op.Lost.Site, Reference: op.Lost.Reference})
	case op.Point.ID != "":
		return copyPoint(ctx, driver, s, op.Point, req)
	case v.SnapshotID != "":
		from.Snapshot = new(s.snapshot(v.SnapshotID))
		source = from.Snapshot.Volume.ID
	case source != "":
		original, _ := s.Volume(source)
		from.Source = new(s.volume(original))
	default:
		return driver.CreateVolume(ctx, req)
	}

	// The new volume is a copy of a snapshot or of another volume.
	if !driver.Capabilities().Copy {
		return driverhost.VolumeUpdate{}, errors.New("the driver cannot copy volumes")
	}
	if err := s.inReach(source); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	return driver.CreateVolumeFrom(ctx, from)
}

// errCannotManage is the error of a driver that can neither adopt nor release volumes.
var errCannotManage = errors.New("the driver cannot adopt existing data as volumes, or release volumes")

// adopt adopts or releases a volume.
func adopt(
	ctx context.Context, driver driverhost.Driver, kind fsm.OperationKind, v *fsm.Volume, req driverhost.VolumeRequest,
) (did driverhost.ManagedVolume, err error) {
	canManage := driver.Capabilities().Manage
	isRelease := kind == fsm.OpUnmanageVolume
	switch {
	case !canManage && isRelease && v.Size == 0:
		return did, nil // the volume was never adopted
	case !canManage:
		return did, errCannotManage
	case isRelease:
		return did, driver.UnmanageVolume(ctx, req)
	}
	return driver.ManageVolume(ctx, driverhost.ManageVolumeRequest{Token: req.Token, Volume: req.Volume, Reference: v.Reference})
}

// retypeVolume tells the driver about a new type. A driver that cannot change volumes does
// not need to know, unless the type changes whether the volume is replicated.
func retypeVolume(
	ctx context.Context, driver driverhost.Driver, s describer, op fsm.Operation, req driverhost.VolumeRequest,
) (driverhost.VolumeUpdate, error) {
	if !driver.Capabilities().Retype {
		if op.Replicated == req.Volume.Replicated {
			return driverhost.VolumeUpdate{}, nil
		}
		return driverhost.VolumeUpdate{}, errors.New("the driver cannot start or stop the replication of a volume")
	}
	return driver.RetypeVolume(ctx, driverhost.RetypeVolumeRequest{
		Token: req.Token, Volume: req.Volume, Replicated: op.Replicated, Type: typeOf(s.State, op.VolumeType), Snapshots: s.snapshots(op.Snapshots),
	})
}

// deleteVolume deletes the snapshots of a volume, then the volume.
func deleteVolume(ctx context.Context, driver driverhost.Driver, snapshots []driverhost.Snapshot, req driverhost.VolumeRequest) error {
	if err := deleteSnapshots(ctx, driver, snapshots, req.Token); err != nil {
		return err
	}
	return driver.DeleteVolume(ctx, req)
}

func deleteSnapshots(ctx context.Context, driver driverhost.Driver, snapshots []driverhost.Snapshot, token driverhost.Token) error {
	for _, sn := range snapshots {
		if err := driver.DeleteSnapshot(ctx, driverhost.SnapshotRequest{Token: token, Snapshot: sn}); err != nil {
			return err
		}
	}
	return nil
}

// offered returns the calls of a capability, if the driver declares it.
func offered[T any](driver driverhost.Driver, declared bool, capability string) (T, error) { //nolint:revive // declared is data
	calls, ok := driver.(T)
	if !ok || !declared {
		return calls, fmt.Errorf("the driver lacks the capability %s: use the storage's own tools", capability)
	}
	return calls, nil
}

func settle(ctx context.Context, driver driverhost.Driver, req driverhost.VolumeRequest) error {
	settler, err := offered[driverhost.Settler](driver, driver.Capabilities().Settle, "settle")
	if err != nil {
		return err
	}
	return settler.SettleVolume(ctx, req)
}

func recordOwner(ctx context.Context, driver driverhost.Driver, s describer, req driverhost.VolumeRequest) error {
	keeper, err := offered[driverhost.OwnerKeeper](driver, driver.Capabilities().Owners, "owners")
	if _, exists := s.Volume(req.Volume.ID); err != nil || !exists {
		return err
	}
	o, _ := s.Owner(req.Volume.ID)
	owner := driverhost.Owner{ProjectID: o.ProjectID, UserID: o.UserID, Since: int64(o.Since)}
	return keeper.RecordOwner(ctx, driverhost.OwnerRequest{Token: req.Token, Volume: req.Volume, Owner: owner})
}

// transferVolume tells the driver of a volume's new owner. A driver without that call has no accounts to change,
// as after the volume has migrated to other storage.
func transferVolume(
	ctx context.Context, driver driverhost.Driver, s describer, v *fsm.Volume, token driverhost.Token,
) (driverhost.VolumeUpdate, error) {
	former, isPending := s.StorageTransfer(v.ID)
	if !isPending || !driver.Capabilities().Transfer {
		return driverhost.VolumeUpdate{}, nil
	}
	transferrer, err := offered[driverhost.Transferrer](driver, true, "transfer")
	if err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	s.whole = true
	return transferrer.TransferVolume(ctx, driverhost.TransferRequest{
		Token: token, Volume: s.volume(*v), FormerProjectID: former.ProjectID, FormerUserID: former.UserID,
	})
}
