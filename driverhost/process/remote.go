package process

import (
	"context"
	"encoding/json"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// callWith returns the part of a request that all calls have in common. The interceptor adds
// its id and its deadline.
func callWith(token driverhost.Token) *driverpb.Call {
	return &driverpb.Call{Token: tokenToWire(token)}
}

// longCallWith is like callWith, for a request that lists volumes.
func longCallWith(token driverhost.Token) *driverpb.Call {
	return &driverpb.Call{Token: tokenToWire(token), Long: true}
}

// Capabilities implements [driverhost.Driver].
func (r *remote) Capabilities() driverhost.Capabilities { return r.capabilities }

// About implements [driverhost.Driver].
func (r *remote) About() driverhost.About { return r.about }

// Sites implements [driverhost.Driver].
func (r *remote) Sites(ctx context.Context) ([]driverhost.SiteReport, error) {
	return readSites(ctx, r.driver, r.cfg.Options)
}

// Stats implements [driverhost.Driver].
func (r *remote) Stats(ctx context.Context) (driverhost.Stats, error) {
	out, err := r.driver.Stats(ctx, &driverpb.BackendRequest{Call: callWith(driverhost.Token{})})
	if err != nil {
		return driverhost.Stats{}, err
	}
	return statsOf(out), errorOf(out.GetProblem())
}

// FreezeBackend implements [driverhost.Driver].
func (r *remote) FreezeBackend(ctx context.Context, token driverhost.Token) error {
	_, err := r.driver.FreezeBackend(ctx, &driverpb.BackendRequest{Call: callWith(token)})
	return err
}

// ThawBackend implements [driverhost.Driver].
func (r *remote) ThawBackend(ctx context.Context, token driverhost.Token) error {
	_, err := r.driver.ThawBackend(ctx, &driverpb.BackendRequest{Call: callWith(token)})
	return err
}

// CreateVolume implements [driverhost.Driver].
func (r *remote) CreateVolume(ctx context.Context, req driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
	out, err := r.driver.CreateVolume(ctx, volumeRequestToWire(req))
	return updateOf(out.GetUpdate()), err
}

// CreateVolumeFrom implements [driverhost.Driver].
func (r *remote) CreateVolumeFrom(ctx context.Context, req driverhost.CopyRequest) (driverhost.VolumeUpdate, error) {
	out, err := r.driver.CreateVolumeFrom(ctx, copyToWire(req))
	return updateOf(out.GetUpdate()), err
}

// DeleteVolume implements [driverhost.Driver].
func (r *remote) DeleteVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	_, err := r.driver.DeleteVolume(ctx, volumeRequestToWire(req))
	return err
}

// ExtendVolume implements [driverhost.Driver].
func (r *remote) ExtendVolume(ctx context.Context, req driverhost.ExtendVolumeRequest) (driverhost.VolumeUpdate, error) {
	out, err := r.driver.ExtendVolume(ctx, &driverpb.ExtendVolumeRequest{
		Call: callWith(req.Token), Volume: volumeToWire(req.Volume), NewSizeGib: req.NewSizeGiB,
	})
	return updateOf(out.GetUpdate()), err
}

// CreateSnapshot implements [driverhost.Driver].
func (r *remote) CreateSnapshot(ctx context.Context, req driverhost.SnapshotRequest) (driverhost.SnapshotUpdate, error) {
	out, err := r.driver.CreateSnapshot(ctx, snapshotRequestToWire(req))
	return snapshotUpdateOf(out.GetUpdate()), err
}

// DeleteSnapshot implements [driverhost.Driver].
func (r *remote) DeleteSnapshot(ctx context.Context, req driverhost.SnapshotRequest) error {
	_, err := r.driver.DeleteSnapshot(ctx, snapshotRequestToWire(req))
	return err
}

// ManageVolume implements [driverhost.Driver].
func (r *remote) ManageVolume(ctx context.Context, req driverhost.ManageVolumeRequest) (driverhost.ManagedVolume, error) {
	out, err := r.driver.ManageVolume(ctx, &driverpb.ManageVolumeRequest{
		Call: callWith(req.Token), Volume: volumeToWire(req.Volume), Reference: req.Reference,
	})
	return driverhost.ManagedVolume{VolumeUpdate: updateOf(out.GetUpdate()), SizeGiB: out.GetSizeGib()}, err
}

// UnmanageVolume implements [driverhost.Driver].
func (r *remote) UnmanageVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	_, err := r.driver.UnmanageVolume(ctx, volumeRequestToWire(req))
	return err
}

// ManageableVolumes implements [driverhost.Driver].
func (r *remote) ManageableVolumes(ctx context.Context, req driverhost.ManageableRequest) ([]driverhost.Manageable, error) {
	out, err := r.driver.ManageableVolumes(ctx, &driverpb.ManageableVolumesRequest{
		Call: longCallWith(driverhost.Token{}), After: req.After, Limit: int64(req.Limit), Known: each(req.Known, volumeToWire),
	})
	return each(out.GetVolumes(), manageableOf), err
}

// RetypeVolume implements [driverhost.Driver].
func (r *remote) RetypeVolume(ctx context.Context, req driverhost.RetypeVolumeRequest) (driverhost.VolumeUpdate, error) {
	out, err := r.driver.RetypeVolume(ctx, &driverpb.RetypeVolumeRequest{
		Call: callWith(req.Token), Volume: volumeToWire(req.Volume), Replicated: req.Replicated, Type: typeToWire(req.Type),
		Snapshots: each(req.Snapshots, snapshotToWire),
	})
	return updateOf(out.GetUpdate()), err
}

// InitializeConnection implements [driverhost.Driver].
func (r *remote) InitializeConnection(ctx context.Context, req driverhost.ConnectionRequest) (json.RawMessage, error) {
	out, err := r.driver.InitializeConnection(ctx, connectionToWire(req))
	return out.GetInfo(), err
}

// TerminateConnection implements [driverhost.Driver].
func (r *remote) TerminateConnection(ctx context.Context, req driverhost.ConnectionRequest) error {
	_, err := r.driver.TerminateConnection(ctx, connectionToWire(req))
	return err
}

// CloseSite implements [driverhost.Driver].
func (r *remote) CloseSite(ctx context.Context, req driverhost.SiteRequest) error {
	_, err := r.driver.CloseSite(ctx, siteToWire(req))
	return err
}

// ResyncSite implements [driverhost.Driver].
func (r *remote) ResyncSite(ctx context.Context, req driverhost.SiteRequest) (driverhost.Resync, error) {
	out, err := r.driver.ResyncSite(ctx, siteToWire(req))
	return driverhost.Resync{Left: out.GetLeft(), Note: out.GetNote()}, err
}

// Failover implements [driverhost.Driver].
func (r *remote) Failover(ctx context.Context, req driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	wire := &driverpb.FailoverRequest{
		Call: longCallWith(req.Token), Id: req.ID, From: req.From, Target: req.Target, Planned: req.Planned,
		Group: req.Group, Groups: each(req.Groups, moveToWire), Identity: req.Identity, Others: each(req.Others, volumeToWire),
		Completes: req.Completes,
	}
	volumes, err := withVolumes(wire, req.Volumes)
	if err != nil {
		return driverhost.FailoverResult{}, err
	}
	out, err := r.driver.Failover(ctx, wire, volumes)
	return driverhost.FailoverResult{
		Volumes: each(out.GetVolumes(), resultOf), OldSite: oldSites()[out.GetOldSite()], ChangedSnapshots: out.GetChangedSnapshots(),
	}, err
}

// FailoverCompleted implements [driverhost.Driver].
func (r *remote) FailoverCompleted(ctx context.Context, req driverhost.FailoverCompletedRequest) error {
	wire := &driverpb.FailoverCompletedRequest{Call: callWith(req.Token), ActiveBackendId: req.ActiveBackendID, Identity: req.Identity, Inherited: req.Inherited}
	if req.Groups != nil {
		wire.Groups = groupsToWire(*req.Groups)
	}
	_, err := r.driver.FailoverCompleted(ctx, wire)
	return err
}

// Demote implements [driverhost.Driver].
func (r *remote) Demote(ctx context.Context, req driverhost.DemoteRequest) error {
	wire := demotionToWire(longCallWith(req.Token), req)
	volumes, err := withVolumes(wire, req.Volumes)
	if err == nil {
		_, err = r.driver.Demote(ctx, wire, volumes)
	}
	return err
}

// demotionToWire leaves the volumes to [withVolumes].
func demotionToWire(call *driverpb.Call, req driverhost.DemoteRequest) *driverpb.DemoteRequest {
	return &driverpb.DemoteRequest{Call: call, Id: req.ID, From: req.From, Target: req.Target, Group: req.Group, Groups: each(req.Groups, moveToWire)}
}
