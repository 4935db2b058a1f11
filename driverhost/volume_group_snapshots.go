package driverhost

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

// GroupSnapshotter is a driver with the capability GroupSnapshots. If a call returns
// [errors.ErrUnsupported], the agent handles one snapshot after the other, unless they must be
// consistent.
type GroupSnapshotter interface {
	// CreateGroupSnapshot takes all snapshots at one point in time. It returns their updates by
	// id, and may omit empty ones. Each snapshot can be the source of a volume.
	CreateGroupSnapshot(ctx context.Context, req GroupSnapshotRequest) (map[string]SnapshotUpdate, error)

	// DeleteGroupSnapshot deletes those of the snapshots that exist.
	DeleteGroupSnapshot(ctx context.Context, req GroupSnapshotRequest) error
}

// GroupSnapshotRequest names the snapshots of the volumes of a group.
type GroupSnapshotRequest struct {
	Token     Token
	ID        string // UUID
	Name      string // display name; may be empty or ambiguous
	Group     Group  // even if the storage does not keep it
	Snapshots []Snapshot
}

// callGroupSnapshot makes the driver calls for an operation on a group snapshot. Even after an
// error it returns the updates so far, which the driver needs to delete those snapshots.
func callGroupSnapshot(ctx context.Context, driver Driver, s describer, op fsm.Operation, token Token) (updates []fsm.SnapshotUpdate, err error) {
	record, _ := s.GroupSnapshot(op.GroupSnapshotID)
	group, _ := s.Group(record.GroupID)
	req := GroupSnapshotRequest{Token: token, ID: op.GroupSnapshotID, Name: record.Name, Group: *s.anyGroup(&group), Snapshots: s.snapshots(op.Snapshots)}
	for _, sn := range req.Snapshots {
		if err := s.inReach(sn.Volume.ID); err != nil {
			return nil, err
		}
	}
	if op.Kind == fsm.OpDeleteGroupSnapshot {
		return nil, deleteGroupSnapshot(ctx, driver, req)
	}
	made, err := snapshotTogether(ctx, driver, req)
	if errors.Is(err, errors.ErrUnsupported) {
		if kind, _ := s.GroupType(record.GroupType); kind.Consistent() { //mutant:consistent-snapshots-one-by-one
			return nil, fmt.Errorf("the driver cannot take consistent snapshots of this group (%w): use a group type that does not demand them", err)
		}
		made, err = snapshotEach(ctx, driver, req)
	}
	for _, id := range op.Snapshots {
		if u := made[id]; u != (SnapshotUpdate{}) {
			updates = append(updates, fsm.SnapshotUpdate{ID: id, ProviderID: storable(u.ProviderID), ProviderLocation: storable(u.ProviderLocation)})
		}
	}
	return updates, err
}

func snapshotTogether(ctx context.Context, driver Driver, req GroupSnapshotRequest) (map[string]SnapshotUpdate, error) {
	if snapshotter, ok := driver.(GroupSnapshotter); ok && driver.Capabilities().GroupSnapshots {
		return snapshotter.CreateGroupSnapshot(ctx, req)
	}
	return nil, errors.ErrUnsupported
}

func snapshotEach(ctx context.Context, driver Driver, req GroupSnapshotRequest) (made map[string]SnapshotUpdate, err error) {
	made = map[string]SnapshotUpdate{}
	for _, sn := range req.Snapshots {
		if made[sn.ID], err = driver.CreateSnapshot(ctx, SnapshotRequest{Token: req.Token, Snapshot: sn}); err != nil {
			return made, fmt.Errorf("volume %s: %w", sn.Volume.ID, err)
		}
	}
	return made, nil
}

func deleteGroupSnapshot(ctx context.Context, driver Driver, req GroupSnapshotRequest) error {
	if snapshotter, ok := driver.(GroupSnapshotter); ok && driver.Capabilities().GroupSnapshots {
		if err := snapshotter.DeleteGroupSnapshot(ctx, req); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	return deleteSnapshots(ctx, driver, req.Snapshots, req.Token)
}
