package process

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

var _ driverhost.DiskReplicator = (*remote)(nil)

// ListDisks implements [driverhost.DiskReplicator].
func (r *remote) ListDisks(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	out, err := r.driver.ListDisks(ctx, disksRequestToWire(req))
	return disksResultOf(out), err
}

// InspectDisks implements [driverhost.DiskReplicator].
func (r *remote) InspectDisks(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	out, err := r.driver.InspectDisks(ctx, disksRequestToWire(req))
	return disksResultOf(out), err
}

// FlattenDisk implements [driverhost.DiskReplicator].
func (r *remote) FlattenDisk(ctx context.Context, req driverhost.DisksRequest) error {
	_, err := r.driver.FlattenDisk(ctx, disksRequestToWire(req))
	return err
}

// ReplicateDisks implements [driverhost.DiskReplicator].
func (r *remote) ReplicateDisks(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	out, err := r.driver.ReplicateDisks(ctx, disksRequestToWire(req))
	return disksResultOf(out), err
}

// ReleaseDisks implements [driverhost.DiskReplicator].
func (r *remote) ReleaseDisks(ctx context.Context, req driverhost.DisksRequest) error {
	_, err := r.driver.ReleaseDisks(ctx, disksRequestToWire(req))
	return err
}

// QuarantineDisks implements [driverhost.DiskReplicator].
func (r *remote) QuarantineDisks(ctx context.Context, req driverhost.DisksRequest) error {
	_, err := r.driver.QuarantineDisks(ctx, disksRequestToWire(req))
	return err
}

// RemoveResizeSnapshot implements [driverhost.DiskReplicator].
func (r *remote) RemoveResizeSnapshot(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	out, err := r.driver.RemoveResizeSnapshot(ctx, disksRequestToWire(req))
	return disksResultOf(out), err
}

// RetainDisk implements [driverhost.DiskRetainer].
func (r *remote) RetainDisk(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	out, err := r.driver.RetainDisk(ctx, disksRequestToWire(req))
	return disksResultOf(out), err
}

// RetainDisk implements [driverpb.DisksServer].
func (s *server) RetainDisk(ctx context.Context, req *driverpb.DisksRequest) (*driverpb.DisksResponse, error) {
	return disksResultToWire(optional(ctx, s.driver, driverhost.DiskRetainer.RetainDisk, disksRequestOf(req))), nil
}

// ListDisks implements [driverpb.DisksServer].
func (s *server) ListDisks(ctx context.Context, req *driverpb.DisksRequest) (*driverpb.DisksResponse, error) {
	return disksResultToWire(optional(ctx, s.driver, driverhost.DiskReplicator.ListDisks, disksRequestOf(req))), nil
}

// InspectDisks implements [driverpb.DisksServer].
func (s *server) InspectDisks(ctx context.Context, req *driverpb.DisksRequest) (*driverpb.DisksResponse, error) {
	return disksResultToWire(optional(ctx, s.driver, driverhost.DiskReplicator.InspectDisks, disksRequestOf(req))), nil
}

// FlattenDisk implements [driverpb.DisksServer].
func (s *server) FlattenDisk(ctx context.Context, req *driverpb.DisksRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.DiskReplicator.FlattenDisk, disksRequestOf(req))
}

// ReplicateDisks implements [driverpb.DisksServer].
func (s *server) ReplicateDisks(ctx context.Context, req *driverpb.DisksRequest) (*driverpb.DisksResponse, error) {
	return disksResultToWire(optional(ctx, s.driver, driverhost.DiskReplicator.ReplicateDisks, disksRequestOf(req))), nil
}

// ReleaseDisks implements [driverpb.DisksServer].
func (s *server) ReleaseDisks(ctx context.Context, req *driverpb.DisksRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.DiskReplicator.ReleaseDisks, disksRequestOf(req))
}

// QuarantineDisks implements [driverpb.DisksServer].
func (s *server) QuarantineDisks(ctx context.Context, req *driverpb.DisksRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.DiskReplicator.QuarantineDisks, disksRequestOf(req))
}

// RemoveResizeSnapshot implements [driverpb.DisksServer].
func (s *server) RemoveResizeSnapshot(ctx context.Context, req *driverpb.DisksRequest) (*driverpb.DisksResponse, error) {
	return disksResultToWire(optional(ctx, s.driver, driverhost.DiskReplicator.RemoveResizeSnapshot, disksRequestOf(req))), nil
}

func disksRequestToWire(req driverhost.DisksRequest) *driverpb.DisksRequest {
	return &driverpb.DisksRequest{
		Call: callWith(req.Token), Instance: utf8Of(req.Instance), Names: each(req.Names, utf8Of),
		Label: utf8Of(req.Label), Rollback: utf8Of(req.Rollback), TargetFollows: req.TargetFollows,
		Points: each(req.Points, utf8Of), RetainAs: utf8Of(req.RetainAs),
	}
}

func disksRequestOf(req *driverpb.DisksRequest) driverhost.DisksRequest {
	return driverhost.DisksRequest{
		Token: tokenIn(req), Instance: req.GetInstance(), Names: req.GetNames(),
		Label: req.GetLabel(), Rollback: req.GetRollback(), TargetFollows: req.GetTargetFollows(),
		Points: req.GetPoints(), RetainAs: req.GetRetainAs(),
	}
}

func disksResultToWire(r driverhost.DisksResult, err error) *driverpb.DisksResponse {
	return &driverpb.DisksResponse{
		Failure: failureOf(err), Disks: each(r.Disks, diskToWire), Problem: utf8Of(r.Problem), Recoverable: r.Recoverable, Arrived: r.Arrived,
	}
}

func disksResultOf(r *driverpb.DisksResponse) driverhost.DisksResult {
	return driverhost.DisksResult{
		Disks: each(r.GetDisks(), diskOf), Problem: r.GetProblem(), Recoverable: r.GetRecoverable(), Arrived: r.GetArrived(),
	}
}

func diskToWire(d driverhost.InstanceDisk) *driverpb.Disk {
	return &driverpb.Disk{
		Id: utf8Of(d.ID), Name: utf8Of(d.Name), Instance: utf8Of(d.Instance), Replicated: d.Replicated,
		Writable: d.Writable, Label: utf8Of(d.Label), Size: d.Size, UsedBytes: d.UsedBytes, SharedBytes: d.SharedBytes,
	}
}

func diskOf(d *driverpb.Disk) driverhost.InstanceDisk {
	return driverhost.InstanceDisk{
		ID: d.GetId(), Name: d.GetName(), Instance: d.GetInstance(), Replicated: d.GetReplicated(),
		Writable: d.GetWritable(), Label: d.GetLabel(), Size: d.GetSize(), UsedBytes: d.GetUsedBytes(), SharedBytes: d.GetSharedBytes(),
	}
}
