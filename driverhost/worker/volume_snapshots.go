package worker

import (
	"context"
	"errors"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// revert gives a volume the content of a snapshot.
func revert(ctx context.Context, driver driverhost.Driver, req driverhost.SnapshotRequest) (driverhost.VolumeUpdate, error) {
	reverter, ok := driver.(driverhost.Reverter)
	if !ok || !driver.Capabilities().Revert {
		return driverhost.VolumeUpdate{}, errors.New("the driver cannot revert a volume: create a volume from the snapshot")
	}
	return reverter.RevertVolume(ctx, req)
}

// adoptSnapshot adopts or releases a snapshot.
func adoptSnapshot(
	ctx context.Context, driver driverhost.Driver, s describer, op fsm.Operation, token driverhost.Token,
) (did driverhost.ManagedVolume, err error) {
	adopter, ok := driver.(driverhost.SnapshotAdopter)
	sn, _ := s.Snapshot(op.SnapshotID)
	canManage := ok && driver.Capabilities().ManageSnapshots
	isRelease := op.Kind == fsm.OpUnmanageSnapshot
	switch {
	case !canManage && isRelease && sn.Reference != "":
		return did, nil // the snapshot was never adopted
	case !canManage:
		return did, errors.New("the driver cannot adopt or release snapshots")
	case isRelease:
		return did, adopter.UnmanageSnapshot(ctx, driverhost.SnapshotRequest{Token: token, Snapshot: s.snapshot(op.SnapshotID)})
	}

	req := driverhost.ManageSnapshotRequest{Token: token, Snapshot: s.snapshot(op.SnapshotID), Reference: sn.Reference}
	managed, err := adopter.ManageSnapshot(ctx, req)
	did.ProviderID = managed.ProviderID
	did.ProviderLocation = managed.ProviderLocation
	did.SizeGiB = managed.SizeGiB
	return did, err
}
