package process

import (
	"context"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/grpc/mem"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// OpenBlocks implements [driverpb.BlocksServer].
func (s *server) OpenBlocks(ctx context.Context, req *driverpb.BlocksJob) (*driverpb.OpenBlocksResponse, error) {
	out, err := optional(ctx, s.driver, driverhost.BlockDriver.OpenBlocks, jobOf(req))
	return &driverpb.OpenBlocksResponse{Failure: failureOf(err), Size: out.Size, Note: utf8Of(out.Note), Again: out.Again}, nil
}

// Extents implements [driverpb.BlocksServer].
func (s *server) Extents(ctx context.Context, req *driverpb.BlocksRequest) (*driverpb.ExtentsResponse, error) {
	extents, err := optional(ctx, s.driver, driverhost.BlockDriver.Extents, rangeOf(req))
	return &driverpb.ExtentsResponse{Failure: failureOf(err), Extents: each(extents, extentToWire)}, nil
}

// ChangedExtents implements [driverpb.BlocksServer].
func (s *server) ChangedExtents(ctx context.Context, req *driverpb.BlocksRequest) (*driverpb.ExtentsResponse, error) {
	extents, err := optional(ctx, s.driver, driverhost.BlockDriver.ChangedExtents, rangeOf(req))
	return &driverpb.ExtentsResponse{Failure: failureOf(err), Extents: each(extents, extentToWire)}, nil
}

// ReadBlocks implements [driverpb.BlocksServer].
func (s *server) ReadBlocks(ctx context.Context, req *driverpb.BlocksRequest) (*driverpb.ReadBlocksResponse, error) {
	read := func(d driverhost.BlockDriver, ctx context.Context, part driverhost.BlocksRequest) ([]byte, error) {
		data := *mem.DefaultBufferPool().Get(int(part.Length))
		if err := d.ReadBlocks(ctx, part, data); err != nil {
			return nil, err // the buffer is not reused, because the storage may still fill it
		}
		return data, nil
	}
	var data []byte
	err := checkRange(rangeOf(req).Extent, driverhost.MaxBlocks)
	if err == nil {
		data, err = optional(ctx, s.driver, read, rangeOf(req))
	}
	if err == nil && req.GetSum() {
		defer mem.DefaultBufferPool().Put(&data)
		return &driverpb.ReadBlocksResponse{Sum: binary.BigEndian.AppendUint64(nil, xxhash.Sum64(data))}, nil
	}
	return &driverpb.ReadBlocksResponse{Failure: failureOf(err), Data: data}, nil
}

// WriteBlocks implements [driverpb.BlocksServer].
func (s *server) WriteBlocks(ctx context.Context, req *driverpb.BlocksRequest) (*driverpb.Done, error) {
	write := func(d driverhost.BlockDriver, ctx context.Context, part driverhost.BlocksRequest) error {
		if err := d.WriteBlocks(ctx, part, req.GetData()); err != nil {
			return err // the buffer is not reused, because the storage may still read it
		}
		mem.DefaultBufferPool().Put(&req.Data)
		return nil
	}
	return optionalDone(ctx, s.driver, write, rangeOf(req))
}

// ZeroBlocks implements [driverpb.BlocksServer].
func (s *server) ZeroBlocks(ctx context.Context, req *driverpb.BlocksRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.BlockDriver.ZeroBlocks, rangeOf(req))
}

// FlushBlocks implements [driverpb.BlocksServer].
func (s *server) FlushBlocks(ctx context.Context, req *driverpb.BlocksRequest) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.BlockDriver.FlushBlocks, rangeOf(req))
}

// CloseBlocks implements [driverpb.BlocksServer].
func (s *server) CloseBlocks(ctx context.Context, req *driverpb.BlocksJob) (*driverpb.Done, error) {
	return optionalDone(ctx, s.driver, driverhost.BlockDriver.CloseBlocks, jobOf(req))
}

// PublishBlocks implements [driverpb.BlocksServer].
func (s *server) PublishBlocks(ctx context.Context, req *driverpb.BlocksJob) (*driverpb.VolumeResponse, error) {
	return updated(optional(ctx, s.driver, driverhost.Drafter.PublishBlocks, jobOf(req)))
}
