//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// ReadBlocks implements [driverhost.BlockDriver].
func (d *Driver) ReadBlocks(ctx context.Context, req driverhost.BlocksRequest, into []byte) error {
	j, err := d.jobs.Readable(req)
	if err != nil {
		return err
	}
	return j.withAdmittedImage(ctx, req, func(_ *pool, i *rbd.Image) error {
		_, err := i.ReadAt(into, req.Offset)
		return err
	})
}

// WriteBlocks implements [driverhost.BlockDriver].
func (d *Driver) WriteBlocks(ctx context.Context, req driverhost.BlocksRequest, data []byte) error {
	return d.changeBlocks(ctx, req, func(i *rbd.Image) error {
		result, err := i.WriteAt(data, req.Offset)
		if result < 0 {
			return writeError(result)
		}
		return err
	})
}

// ZeroBlocks implements [driverhost.BlockDriver]. It does not use a discard, which may skip small parts.
// librbd also frees the space if one block of zeros is written repeatedly, and skips nothing then.
func (d *Driver) ZeroBlocks(ctx context.Context, req driverhost.BlocksRequest) error {
	// The length of the block must divide that of the range.
	const page = 4096
	largestPowerOfTwoDivisor := req.Length & -req.Length
	zeros := make([]byte, min(page, max(0, largestPowerOfTwoDivisor)))
	return d.changeBlocks(ctx, req, func(i *rbd.Image) error {
		_, err := i.WriteSame(uint64(req.Offset), uint64(req.Length), zeros, rados.OpFlagNone)
		return err
	})
}

// FlushBlocks only confirms that the site admits the token, because each write is durable.
func (d *Driver) FlushBlocks(ctx context.Context, req driverhost.BlocksRequest) error {
	req.Extent = driverhost.Extent{}
	j, err := d.jobs.Readable(req)
	if err != nil {
		return err
	}
	return j.site.withPool(ctx, func(p *pool) error { return p.admitToken(ctx, req.Token, nil) })
}

// changeBlocks flushes each change, or librbd's cache would send it after the call.
func (d *Driver) changeBlocks(ctx context.Context, req driverhost.BlocksRequest, change func(*rbd.Image) error) error {
	j, err := d.jobs.Writable(req)
	if err != nil {
		return err
	}
	return j.withAdmittedImage(ctx, req, func(_ *pool, i *rbd.Image) error { return errors.Join(change(i), i.Flush()) })
}

// withAdmittedImage calls do with the image of a job, after the site has admitted the token. It fails
// if the snapshot or its parent has vanished meanwhile, because do may then have read zeros.
func (j *blockJob) withAdmittedImage(ctx context.Context, req driverhost.BlocksRequest, do func(*pool, *rbd.Image) error) error {
	if j.writable {
		ctx = allowLockBreaking(ctx)
	}
	err := j.site.withPool(ctx, func(p *pool) error {
		return j.with(p, func(i *rbd.Image) error {
			if err := p.admitToken(ctx, req.Token, nil); err != nil {
				return err
			}
			if err := do(p, i); err != nil {
				return err
			}
			return errors.Join(p.confirmSnapshot(j.id, j.source), p.confirmParent(j.link))
		})
	})
	if err != nil {
		return fmt.Errorf("%s, %d bytes at %d: %w", j.name, req.Length, req.Offset, err)
	}
	return nil
}
