package process

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// SettleVolume implements [driverhost.Settler].
func (r *remote) SettleVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	_, err := r.driver.SettleVolume(ctx, volumeRequestToWire(req))
	return err
}

// SettleVolume implements [driverpb.CopiesServer].
func (s *server) SettleVolume(ctx context.Context, req *driverpb.VolumeRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.Settler.SettleVolume, volumeRequestOf(req))
}

// LostWrites implements [driverhost.Rescuer].
func (r *remote) LostWrites(ctx context.Context, req driverhost.LostWritesRequest) ([]driverhost.LostCopy, error) {
	out, err := r.driver.LostWrites(ctx, &driverpb.LostWritesRequest{
		Call: callWith(driverhost.Token{}), BackendId: utf8Of(req.BackendID), After: utf8Of(req.After), Limit: int64(req.Limit),
	})
	return each(out.GetCopies(), func(c *driverpb.LostCopy) driverhost.LostCopy {
		return driverhost.LostCopy{Reference: c.GetReference(), StorageID: c.GetStorageId(), SizeGiB: c.GetSizeGib(), WrittenAt: timeOf(c.GetWrittenAt())}
	}), err
}

// LostWrites implements [driverpb.CopiesServer].
func (s *server) LostWrites(ctx context.Context, req *driverpb.LostWritesRequest) (*driverpb.LostWritesResponse, error) {
	copies, err := optional(ctx, s.driver, driverhost.Rescuer.LostWrites, driverhost.LostWritesRequest{
		BackendID: req.GetBackendId(), After: req.GetAfter(), Limit: int(req.GetLimit()),
	})
	return &driverpb.LostWritesResponse{Failure: failureOf(err), Copies: each(copies, func(c driverhost.LostCopy) *driverpb.LostCopy {
		return &driverpb.LostCopy{Reference: utf8Of(c.Reference), StorageId: utf8Of(c.StorageID), SizeGib: c.SizeGiB, WrittenAt: nanos(c.WrittenAt)}
	})}, nil
}

// RescueVolume implements [driverhost.Rescuer].
func (r *remote) RescueVolume(ctx context.Context, req driverhost.RescueRequest) (driverhost.VolumeUpdate, error) {
	out, err := r.driver.RescueVolume(ctx, &driverpb.RescueRequest{
		Call: callWith(req.Token), Volume: volumeToWire(req.Volume), BackendId: req.BackendID, Reference: utf8Of(req.Reference),
	})
	return updateOf(out.GetUpdate()), err
}

// RescueVolume implements [driverpb.CopiesServer].
func (s *server) RescueVolume(ctx context.Context, req *driverpb.RescueRequest) (*driverpb.VolumeResponse, error) {
	update, err := optional(ctx, s.driver, driverhost.Rescuer.RescueVolume, driverhost.RescueRequest{
		Token: tokenIn(req), Volume: volumeOf(req.GetVolume()), BackendID: req.GetBackendId(), Reference: req.GetReference(),
	})
	return &driverpb.VolumeResponse{Failure: failureOf(err), Update: updateToWire(update)}, nil
}

// RecordOwner implements [driverhost.OwnerKeeper].
func (r *remote) RecordOwner(ctx context.Context, req driverhost.OwnerRequest) error {
	_, err := r.driver.RecordOwner(ctx, &driverpb.OwnerRequest{Call: callWith(req.Token), Volume: volumeToWire(req.Volume), Owner: ownerToWire(req.Owner)})
	return err
}

// RecordOwner implements [driverpb.CopiesServer].
func (s *server) RecordOwner(ctx context.Context, req *driverpb.OwnerRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.OwnerKeeper.RecordOwner, driverhost.OwnerRequest{
		Token: tokenIn(req), Volume: volumeOf(req.GetVolume()), Owner: ownerOf(req.GetOwner()),
	})
}

// TransferVolume implements [driverhost.Transferrer].
func (r *remote) TransferVolume(ctx context.Context, req driverhost.TransferRequest) (driverhost.VolumeUpdate, error) {
	out, err := r.driver.TransferVolume(ctx, &driverpb.TransferRequest{
		Call: callWith(req.Token), Volume: volumeToWire(req.Volume),
		FormerProjectId: utf8Of(req.FormerProjectID), FormerUserId: utf8Of(req.FormerUserID),
	})
	return updateOf(out.GetUpdate()), err
}

// TransferVolume implements [driverpb.CopiesServer].
func (s *server) TransferVolume(ctx context.Context, req *driverpb.TransferRequest) (*driverpb.VolumeResponse, error) {
	update, err := optional(ctx, s.driver, driverhost.Transferrer.TransferVolume, driverhost.TransferRequest{
		Token: tokenIn(req), Volume: volumeOf(req.GetVolume()),
		FormerProjectID: req.GetFormerProjectId(), FormerUserID: req.GetFormerUserId(),
	})
	return &driverpb.VolumeResponse{Failure: failureOf(err), Update: updateToWire(update)}, nil
}

func ownerToWire(o driverhost.Owner) *driverpb.Owner {
	if o.Since == 0 {
		return nil
	}
	return &driverpb.Owner{ProjectId: utf8Of(o.ProjectID), UserId: utf8Of(o.UserID), Since: o.Since}
}

func ownerOf(o *driverpb.Owner) driverhost.Owner {
	return driverhost.Owner{ProjectID: o.GetProjectId(), UserID: o.GetUserId(), Since: o.GetSince()}
}
