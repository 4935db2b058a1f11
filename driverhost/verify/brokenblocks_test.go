package verify_test

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func (d *broken) OpenBlocks(ctx context.Context, req driverhost.BlocksJob) (driverhost.OpenedBlocks, error) {
	if d.has("reads the volume for its snapshot") {
		req.Snapshot = nil
	}
	if d.has("resumes with the volume itself") && req.Resume {
		req.Freeze = false
	}
	return d.Driver.OpenBlocks(ctx, req)
}

func (d *broken) ZeroBlocks(ctx context.Context, req driverhost.BlocksRequest) error {
	if d.has("zeroes only large blocks") && req.Length < 4096 {
		return nil
	}
	return d.Driver.ZeroBlocks(ctx, req)
}

func (d *broken) Extents(ctx context.Context, req driverhost.BlocksRequest) ([]driverhost.Extent, error) {
	if d.has("omits extents") {
		req.Length /= 2
	}
	return d.Driver.Extents(ctx, req)
}

func (d *broken) ChangedExtents(ctx context.Context, req driverhost.BlocksRequest) ([]driverhost.Extent, error) {
	if d.has("takes holes for unchanged") {
		return d.Driver.Extents(ctx, req)
	}
	return d.Driver.ChangedExtents(ctx, req)
}

func (d *broken) PublishBlocks(ctx context.Context, req driverhost.BlocksJob) (driverhost.VolumeUpdate, error) {
	if d.has("publishes only new volumes") && req.Volume.Status != "creating" {
		return driverhost.VolumeUpdate{}, nil
	}
	return d.Driver.PublishBlocks(ctx, req)
}
