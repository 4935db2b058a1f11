package process

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// RevertVolume implements [driverhost.Reverter].
func (r *remote) RevertVolume(ctx context.Context, req driverhost.SnapshotRequest) (driverhost.VolumeUpdate, error) {
	out, err := r.driver.RevertVolume(ctx, snapshotRequestToWire(req))
	return updateOf(out.GetUpdate()), err
}

// RevertVolume implements [driverpb.SnapshotsServer].
func (s *server) RevertVolume(ctx context.Context, req *driverpb.SnapshotRequest) (*driverpb.VolumeResponse, error) {
	return updated(optional(ctx, s.driver, driverhost.Reverter.RevertVolume, snapshotRequestOf(req)))
}

// ManageSnapshot implements [driverhost.SnapshotAdopter].
func (r *remote) ManageSnapshot(ctx context.Context, req driverhost.ManageSnapshotRequest) (driverhost.ManagedSnapshot, error) {
	out, err := r.driver.ManageSnapshot(ctx, &driverpb.ManageSnapshotRequest{
		Call: callWith(req.Token), Snapshot: snapshotToWire(req.Snapshot), Reference: req.Reference,
	})
	return driverhost.ManagedSnapshot{SnapshotUpdate: snapshotUpdateOf(out.GetUpdate()), SizeGiB: out.GetSizeGib()}, err
}

// ManageSnapshot implements [driverpb.SnapshotsServer].
func (s *server) ManageSnapshot(ctx context.Context, req *driverpb.ManageSnapshotRequest) (*driverpb.ManageSnapshotResponse, error) {
	out, err := optional(ctx, s.driver, driverhost.SnapshotAdopter.ManageSnapshot, driverhost.ManageSnapshotRequest{
		Token: tokenIn(req), Snapshot: snapshotOf(req.GetSnapshot()), Reference: req.GetReference(),
	})
	return &driverpb.ManageSnapshotResponse{Failure: failureOf(err), Update: snapshotUpdateToWire(out.SnapshotUpdate), SizeGib: out.SizeGiB}, nil
}

// UnmanageSnapshot implements [driverhost.SnapshotAdopter].
func (r *remote) UnmanageSnapshot(ctx context.Context, req driverhost.SnapshotRequest) error {
	_, err := r.driver.UnmanageSnapshot(ctx, snapshotRequestToWire(req))
	return err
}

// UnmanageSnapshot implements [driverpb.SnapshotsServer].
func (s *server) UnmanageSnapshot(ctx context.Context, req *driverpb.SnapshotRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.SnapshotAdopter.UnmanageSnapshot, snapshotRequestOf(req))
}

// ManageableSnapshots implements [driverhost.SnapshotAdopter].
func (r *remote) ManageableSnapshots(ctx context.Context, req driverhost.ManageableSnapshotsRequest) ([]driverhost.ManageableSnapshot, error) {
	out, err := r.driver.ManageableSnapshots(ctx, &driverpb.ManageableSnapshotsRequest{
		Call: longCallWith(driverhost.Token{}), After: req.After, Limit: int64(req.Limit), Known: each(req.Known, snapshotToWire),
	})
	return each(out.GetSnapshots(), func(m *driverpb.ManageableSnapshot) driverhost.ManageableSnapshot {
		return driverhost.ManageableSnapshot{Reference: m.GetReference(), Source: m.GetSource(), SizeGiB: m.GetSizeGib(), Unsafe: m.GetUnsafe()}
	}), err
}

// ManageableSnapshots implements [driverpb.SnapshotsServer].
func (s *server) ManageableSnapshots(ctx context.Context, req *driverpb.ManageableSnapshotsRequest) (*driverpb.ManageableSnapshotsResponse, error) {
	found, err := optional(ctx, s.driver, driverhost.SnapshotAdopter.ManageableSnapshots, driverhost.ManageableSnapshotsRequest{
		After: req.GetAfter(), Limit: int(req.GetLimit()), Known: each(req.GetKnown(), snapshotOf),
	})
	wire := each(found, func(m driverhost.ManageableSnapshot) *driverpb.ManageableSnapshot {
		return &driverpb.ManageableSnapshot{Reference: utf8Of(m.Reference), Source: utf8Of(m.Source), SizeGib: m.SizeGiB, Unsafe: utf8Of(m.Unsafe)}
	})
	return &driverpb.ManageableSnapshotsResponse{Failure: failureOf(err), Snapshots: wire}, nil
}

// CreateGroupSnapshot implements [driverhost.GroupSnapshotter].
func (r *remote) CreateGroupSnapshot(ctx context.Context, req driverhost.GroupSnapshotRequest) (map[string]driverhost.SnapshotUpdate, error) {
	out, err := r.driver.CreateGroupSnapshot(ctx, groupSnapshotToWire(req))
	return eachValue(out.GetUpdates(), snapshotUpdateOf), err
}

// CreateGroupSnapshot implements [driverpb.SnapshotsServer].
func (s *server) CreateGroupSnapshot(ctx context.Context, req *driverpb.GroupSnapshotRequest) (*driverpb.GroupSnapshotResponse, error) {
	updates, err := optional(ctx, s.driver, driverhost.GroupSnapshotter.CreateGroupSnapshot, groupSnapshotOf(req))
	return &driverpb.GroupSnapshotResponse{Failure: failureOf(err), Updates: eachValue(updates, snapshotUpdateToWire)}, nil
}

// DeleteGroupSnapshot implements [driverhost.GroupSnapshotter].
func (r *remote) DeleteGroupSnapshot(ctx context.Context, req driverhost.GroupSnapshotRequest) error {
	_, err := r.driver.DeleteGroupSnapshot(ctx, groupSnapshotToWire(req))
	return err
}

// DeleteGroupSnapshot implements [driverpb.SnapshotsServer].
func (s *server) DeleteGroupSnapshot(ctx context.Context, req *driverpb.GroupSnapshotRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.GroupSnapshotter.DeleteGroupSnapshot, groupSnapshotOf(req))
}

func groupSnapshotToWire(req driverhost.GroupSnapshotRequest) *driverpb.GroupSnapshotRequest {
	return &driverpb.GroupSnapshotRequest{
		Call: longCallWith(req.Token), Id: req.ID, Name: req.Name, Group: groupToWire(&req.Group), Snapshots: each(req.Snapshots, snapshotToWire),
	}
}

func groupSnapshotOf(req *driverpb.GroupSnapshotRequest) driverhost.GroupSnapshotRequest {
	out := driverhost.GroupSnapshotRequest{Token: tokenIn(req), ID: req.GetId(), Name: req.GetName(), Snapshots: each(req.GetSnapshots(), snapshotOf)}
	if group := groupOf(req.GetGroup()); group != nil {
		out.Group = *group
	}
	return out
}
