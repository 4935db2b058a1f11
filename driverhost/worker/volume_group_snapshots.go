package worker

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// callGroupSnapshot makes the driver calls for an operation on a group snapshot. Even after an
// error it returns the updates so far, which the driver needs to delete those snapshots.
func callGroupSnapshot(
	ctx context.Context, driver driverhost.Driver, s describer, op fsm.Operation, token driverhost.Token,
) (updates []fsm.SnapshotUpdate, err error) {
	record, _ := s.GroupSnapshot(op.GroupSnapshotID)
	group, _ := s.Group(record.GroupID)
	req := driverhost.GroupSnapshotRequest{Token: token, ID: op.GroupSnapshotID, Name: record.Name, Group: *s.anyGroup(&group), Snapshots: s.snapshots(op.Snapshots)}
	for _, sn := range req.Snapshots {
		if err := s.inReach(sn.Volume.ID); err != nil {
			return nil, err
		}
	}

	if op.Kind == fsm.OpDeleteGroupSnapshot {
		return nil, deleteGroupSnapshot(ctx, driver, req)
	}

	// Take the snapshots together if the driver can. Otherwise take them one by one, unless they must be
	// consistent.
	made, err := snapshotTogether(ctx, driver, req)
	if errors.Is(err, errors.ErrUnsupported) {
		if kind, _ := s.GroupType(record.GroupType); kind.Consistent() { //mutant:consistent-snapshots-one-by-one
			return nil, fmt.Errorf("the driver cannot take consistent snapshots of this group (%w): use a group type that does not demand them", err)
		}
		made, err = snapshotEach(ctx, driver, req)
	}

	for _, id := range op.Snapshots {
		if u := made[id]; u != (driverhost.SnapshotUpdate{}) {
			updates = append(updates, fsm.SnapshotUpdate{ID: id, ProviderID: storable(u.ProviderID), ProviderLocation: storable(u.ProviderLocation)})
		}
	}
	return updates, err
}

func snapshotTogether(
	ctx context.Context, driver driverhost.Driver, req driverhost.GroupSnapshotRequest,
) (map[string]driverhost.SnapshotUpdate, error) {
	if snapshotter, ok := driver.(driverhost.GroupSnapshotter); ok && driver.Capabilities().GroupSnapshots {
		return snapshotter.CreateGroupSnapshot(ctx, req)
	}
	return nil, errors.ErrUnsupported
}

func snapshotEach(
	ctx context.Context, driver driverhost.Driver, req driverhost.GroupSnapshotRequest,
) (made map[string]driverhost.SnapshotUpdate, err error) {
	made = map[string]driverhost.SnapshotUpdate{}
	for _, sn := range req.Snapshots {
		if made[sn.ID], err = driver.CreateSnapshot(ctx, driverhost.SnapshotRequest{Token: req.Token, Snapshot: sn}); err != nil {
			return made, fmt.Errorf("volume %s: %w", sn.Volume.ID, err)
		}
	}
	return made, nil
}

func deleteGroupSnapshot(ctx context.Context, driver driverhost.Driver, req driverhost.GroupSnapshotRequest) error {
	if snapshotter, ok := driver.(driverhost.GroupSnapshotter); ok && driver.Capabilities().GroupSnapshots {
		if err := snapshotter.DeleteGroupSnapshot(ctx, req); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	return deleteSnapshots(ctx, driver, req.Snapshots, req.Token)
}
