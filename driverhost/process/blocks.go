package process

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io/fs"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/grpc"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

var (
	_ driverhost.BlockDriver      = (*remote)(nil)
	_ driverhost.BlockChecksummer = (*remote)(nil)
)

// OpenBlocks implements [driverhost.BlockDriver].
func (r *remote) OpenBlocks(ctx context.Context, req driverhost.BlocksJob) (none driverhost.OpenedBlocks, _ error) {
	out, err := r.driver.OpenBlocks(ctx, jobToWire(req))
	switch {
	case err != nil:
		return none, err
	case len(out.GetNote()) > driverhost.MaxBlocksNote:
		return none, fmt.Errorf("the driver returned a note of %d bytes: at most %d are allowed", len(out.GetNote()), driverhost.MaxBlocksNote)
	case out.GetSize() <= 0 && !out.GetAgain():
		return none, fmt.Errorf("the driver returned a size of %d bytes: it must be greater than 0", out.GetSize())
	}
	return driverhost.OpenedBlocks{Size: out.GetSize(), Note: out.GetNote(), Again: out.GetAgain()}, nil
}

// Extents implements [driverhost.BlockDriver].
func (r *remote) Extents(ctx context.Context, req driverhost.BlocksRequest) ([]driverhost.Extent, error) {
	return askExtents(ctx, r.driver.Extents, req)
}

// ChangedExtents implements [driverhost.BlockDriver].
func (r *remote) ChangedExtents(ctx context.Context, req driverhost.BlocksRequest) ([]driverhost.Extent, error) {
	return askExtents(ctx, r.driver.ChangedExtents, req)
}

type extentsCall func(context.Context, *driverpb.BlocksRequest, ...grpc.CallOption) (*driverpb.ExtentsResponse, error)

func askExtents(ctx context.Context, call extentsCall, req driverhost.BlocksRequest) ([]driverhost.Extent, error) {
	if err := checkRange(req.Extent, driverhost.MaxSpan); err != nil {
		return nil, err
	}
	out, err := call(ctx, rangeToWire(req), grpc.MaxCallRecvMsgSize(maxBlocksAnswer))
	if err != nil {
		return nil, err
	}
	extents, next := each(out.GetExtents(), extentOf), req.Offset
	for _, e := range extents {
		if e.Offset < next || e.Length <= 0 || e.Length > req.End()-e.Offset {
			return nil, fmt.Errorf("the driver returned an extent of %d bytes at %d: it must lie between %d and %d, and not be empty",
				e.Length, e.Offset, next, req.End())
		}
		next = e.End()
	}
	return extents, nil
}

// ReadBlocks implements [driverhost.BlockDriver].
func (r *remote) ReadBlocks(ctx context.Context, req driverhost.BlocksRequest, into []byte) error {
	if err := checkBuffer(req.Extent, into); err != nil {
		return err
	}
	out, err := r.driver.ReadBlocks(ctx, rangeToWire(req), readingInto(into), grpc.MaxCallRecvMsgSize(maxBlocksAnswer))
	return cmp.Or(err, checkRead(req.Extent, out.GetData()))
}

// SumBlocks implements [driverhost.BlockChecksummer].
func (r *remote) SumBlocks(ctx context.Context, req driverhost.BlocksRequest) (uint64, error) {
	if err := checkRange(req.Extent, driverhost.MaxBlocks); err != nil {
		return 0, err
	}
	wire := rangeToWire(req)
	wire.Sum = true
	out, err := r.driver.ReadBlocks(ctx, wire, grpc.MaxCallRecvMsgSize(maxBlocksAnswer))
	if len(out.GetSum()) == 8 {
		return binary.BigEndian.Uint64(out.GetSum()), err
	}
	return xxhash.Sum64(out.GetData()), cmp.Or(err, checkRead(req.Extent, out.GetData()))
}

func checkRead(e driverhost.Extent, data []byte) error {
	if int64(len(data)) != e.Length {
		return fmt.Errorf("the driver returned %d bytes for a read of %d at %d", len(data), e.Length, e.Offset)
	}
	return nil
}

// WriteBlocks implements [driverhost.BlockDriver].
func (r *remote) WriteBlocks(ctx context.Context, req driverhost.BlocksRequest, data []byte) error {
	if err := checkBuffer(req.Extent, data); err != nil {
		return err
	}
	wire := rangeToWire(req)
	wire.Data = data
	_, err := r.driver.WriteBlocks(ctx, wire)
	return err
}

// ZeroBlocks implements [driverhost.BlockDriver].
func (r *remote) ZeroBlocks(ctx context.Context, req driverhost.BlocksRequest) error {
	if err := checkRange(req.Extent, driverhost.MaxSpan); err != nil {
		return err
	}
	_, err := r.driver.ZeroBlocks(ctx, rangeToWire(req))
	return err
}

// FlushBlocks implements [driverhost.BlockDriver].
func (r *remote) FlushBlocks(ctx context.Context, req driverhost.BlocksRequest) error {
	req.Extent = driverhost.Extent{}
	_, err := r.driver.FlushBlocks(ctx, rangeToWire(req))
	return err
}

// CloseBlocks implements [driverhost.BlockDriver].
func (r *remote) CloseBlocks(ctx context.Context, req driverhost.BlocksJob) error {
	_, err := r.driver.CloseBlocks(ctx, jobToWire(req))
	return err
}

// PublishBlocks implements [driverhost.Drafter].
func (r *remote) PublishBlocks(ctx context.Context, req driverhost.BlocksJob) (driverhost.VolumeUpdate, error) {
	out, err := r.driver.PublishBlocks(ctx, jobToWire(req))
	return updateOf(out.GetUpdate()), err
}

func checkRange(e driverhost.Extent, most int64) error {
	if e.Offset < 0 || e.End() < e.Offset || e.Length > most {
		return fmt.Errorf("range of %d bytes at %d: 0 to %d bytes of the disk are allowed: %w", e.Length, e.Offset, most, fs.ErrInvalid)
	}
	return nil
}

func checkBuffer(e driverhost.Extent, buffer []byte) error {
	if int64(len(buffer)) != e.Length {
		return fmt.Errorf("buffer of %d bytes for a range of %d: %w", len(buffer), e.Length, fs.ErrInvalid)
	}
	return checkRange(e, driverhost.MaxBlocks)
}
