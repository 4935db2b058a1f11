package process

import (
	"context"
	"errors"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

func done(err error) (*driverpb.Done, error) { return &driverpb.Done{Failure: failureOf(err)}, nil }

func updated(u driverhost.VolumeUpdate, err error) (*driverpb.VolumeResponse, error) {
	return &driverpb.VolumeResponse{Failure: failureOf(err), Update: updateToWire(u)}, nil
}

// optional calls a method of an interface that a driver may lack, or returns [errors.ErrUnsupported].
func optional[D, Q, A any](ctx context.Context, driver driverhost.Driver, method func(D, context.Context, Q) (A, error), req Q) (none A, _ error) {
	if able, ok := driver.(D); ok {
		return method(able, ctx, req)
	}
	return none, errors.ErrUnsupported
}

// optionalDone is optional for a method without a result.
func optionalDone[D, Q any](ctx context.Context, driver driverhost.Driver, method func(D, context.Context, Q) error, req Q) (*driverpb.Done, error) {
	if able, ok := driver.(D); ok {
		return done(method(able, ctx, req))
	}
	return done(errors.ErrUnsupported)
}

// Stats implements [driverpb.DriverServer].
func (s *server) Stats(ctx context.Context, _ *driverpb.BackendRequest) (*driverpb.StatsResponse, error) {
	return statsToWire(s.driver.Stats(ctx)), nil
}

// FreezeBackend implements [driverpb.DriverServer].
func (s *server) FreezeBackend(ctx context.Context, req *driverpb.BackendRequest) (*driverpb.Done, error) {
	return done(s.driver.FreezeBackend(ctx, tokenIn(req)))
}

// ThawBackend implements [driverpb.DriverServer].
func (s *server) ThawBackend(ctx context.Context, req *driverpb.BackendRequest) (*driverpb.Done, error) {
	return done(s.driver.ThawBackend(ctx, tokenIn(req)))
}

// CreateVolume implements [driverpb.DriverServer].
func (s *server) CreateVolume(ctx context.Context, req *driverpb.VolumeRequest) (*driverpb.VolumeResponse, error) {
	return updated(s.driver.CreateVolume(ctx, volumeRequestOf(req)))
}

// CreateVolumeFrom implements [driverpb.DriverServer].
func (s *server) CreateVolumeFrom(ctx context.Context, req *driverpb.CopyRequest) (*driverpb.VolumeResponse, error) {
	return updated(s.driver.CreateVolumeFrom(ctx, copyOf(req)))
}

// DeleteVolume implements [driverpb.DriverServer].
func (s *server) DeleteVolume(ctx context.Context, req *driverpb.VolumeRequest) (*driverpb.Done, error) {
	return done(s.driver.DeleteVolume(ctx, volumeRequestOf(req)))
}

// ExtendVolume implements [driverpb.DriverServer].
func (s *server) ExtendVolume(ctx context.Context, req *driverpb.ExtendVolumeRequest) (*driverpb.VolumeResponse, error) {
	return updated(s.driver.ExtendVolume(ctx, driverhost.ExtendVolumeRequest{
		Token: tokenIn(req), Volume: volumeOf(req.GetVolume()), NewSizeGiB: req.GetNewSizeGib(),
	}))
}

// CreateSnapshot implements [driverpb.DriverServer].
func (s *server) CreateSnapshot(ctx context.Context, req *driverpb.SnapshotRequest) (*driverpb.SnapshotResponse, error) {
	update, err := s.driver.CreateSnapshot(ctx, snapshotRequestOf(req))
	return &driverpb.SnapshotResponse{Failure: failureOf(err), Update: snapshotUpdateToWire(update)}, nil
}

// DeleteSnapshot implements [driverpb.DriverServer].
func (s *server) DeleteSnapshot(ctx context.Context, req *driverpb.SnapshotRequest) (*driverpb.Done, error) {
	return done(s.driver.DeleteSnapshot(ctx, snapshotRequestOf(req)))
}

// ManageVolume implements [driverpb.DriverServer].
func (s *server) ManageVolume(ctx context.Context, req *driverpb.ManageVolumeRequest) (*driverpb.ManageVolumeResponse, error) {
	managed, err := s.driver.ManageVolume(ctx, driverhost.ManageVolumeRequest{
		Token: tokenIn(req), Volume: volumeOf(req.GetVolume()), Reference: req.GetReference(),
	})
	return &driverpb.ManageVolumeResponse{Failure: failureOf(err), Update: updateToWire(managed.VolumeUpdate), SizeGib: managed.SizeGiB}, nil
}

// UnmanageVolume implements [driverpb.DriverServer].
func (s *server) UnmanageVolume(ctx context.Context, req *driverpb.VolumeRequest) (*driverpb.Done, error) {
	return done(s.driver.UnmanageVolume(ctx, volumeRequestOf(req)))
}

// ManageableVolumes implements [driverpb.DriverServer].
func (s *server) ManageableVolumes(ctx context.Context, req *driverpb.ManageableVolumesRequest) (*driverpb.ManageableVolumesResponse, error) {
	all, err := s.driver.ManageableVolumes(ctx, driverhost.ManageableRequest{
		After: req.GetAfter(), Limit: int(req.GetLimit()), Known: each(req.GetKnown(), volumeOf),
	})
	return &driverpb.ManageableVolumesResponse{Failure: failureOf(err), Volumes: each(all, manageableToWire)}, nil
}

// RetypeVolume implements [driverpb.DriverServer].
func (s *server) RetypeVolume(ctx context.Context, req *driverpb.RetypeVolumeRequest) (*driverpb.VolumeResponse, error) {
	return updated(s.driver.RetypeVolume(ctx, driverhost.RetypeVolumeRequest{
		Token: tokenIn(req), Volume: volumeOf(req.GetVolume()), Replicated: req.GetReplicated(), Type: typeOf(req.GetType()),
		Snapshots: each(req.GetSnapshots(), snapshotOf),
	}))
}

// TerminateConnection implements [driverpb.DriverServer].
func (s *server) TerminateConnection(ctx context.Context, req *driverpb.ConnectionRequest) (*driverpb.Done, error) {
	return done(s.driver.TerminateConnection(ctx, connectionOf(req)))
}

// CloseSite implements [driverpb.DriverServer].
func (s *server) CloseSite(ctx context.Context, req *driverpb.SiteRequest) (*driverpb.Done, error) {
	return done(s.driver.CloseSite(ctx, siteOf(req)))
}

// ResyncSite implements [driverpb.DriverServer].
func (s *server) ResyncSite(ctx context.Context, req *driverpb.SiteRequest) (*driverpb.ResyncResponse, error) {
	progress, err := s.driver.ResyncSite(ctx, siteOf(req))
	return &driverpb.ResyncResponse{Failure: failureOf(err), Left: progress.Left, Note: utf8Of(progress.Note)}, nil
}

// Failover implements [driverpb.DriverServer].
func (s *server) Failover(ctx context.Context, req *driverpb.FailoverRequest) (*driverpb.FailoverResponse, error) {
	result, err := s.driver.Failover(ctx, driverhost.FailoverRequest{
		Token: tokenIn(req), ID: req.GetId(), From: req.GetFrom(), Target: req.GetTarget(), Planned: req.GetPlanned(),
		Volumes: each(req.GetVolumes(), volumeOf), Group: req.GetGroup(), Groups: each(req.GetGroups(), moveOf), Identity: req.GetIdentity(),
		Others: each(req.GetOthers(), volumeOf), Completes: req.GetCompletes(),
	})
	return &driverpb.FailoverResponse{
		Failure: failureOf(err), Volumes: each(result.Volumes, resultToWire), OldSite: oldSiteToWire(result.OldSite),
		ChangedSnapshots: each(result.ChangedSnapshots, utf8Of),
	}, nil
}

// FailoverCompleted implements [driverpb.DriverServer].
func (s *server) FailoverCompleted(ctx context.Context, req *driverpb.FailoverCompletedRequest) (*driverpb.Done, error) {
	return done(s.driver.FailoverCompleted(ctx, driverhost.FailoverCompletedRequest{
		Token: tokenIn(req), ActiveBackendID: req.GetActiveBackendId(), Identity: req.GetIdentity(), Groups: new(groupsOf(req.GetGroups())),
		Inherited: req.GetInherited(),
	}))
}

// Demote implements [driverpb.DriverServer].
func (s *server) Demote(ctx context.Context, req *driverpb.DemoteRequest) (*driverpb.Done, error) {
	return done(s.driver.Demote(ctx, demotionOf(req)))
}

func demotionOf(req *driverpb.DemoteRequest) driverhost.DemoteRequest {
	return driverhost.DemoteRequest{
		Token: tokenIn(req), ID: req.GetId(), From: req.GetFrom(), Target: req.GetTarget(),
		Volumes: each(req.GetVolumes(), volumeOf), Group: req.GetGroup(), Groups: each(req.GetGroups(), moveOf),
	}
}
