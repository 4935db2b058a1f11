//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// incomingPrefix begins the name of a new volume until it has all its data. If a failover left an
// unfinished image under the volume's own name, rbd-mirror could not create the replica there.
const incomingPrefix = "incoming-"

// WriteImage implements [driverhost.ImageCopier].
func (d *Driver) WriteImage(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error) {
	ctx = allowLockBreaking(ctx)
	file, err := os.Open(req.Path)
	if err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	err = d.withTokenForCreate(ctx, req.Token, req.Volume, func(p *pool) error {
		return d.writeVolumeData(ctx, p, req, disk{file, info.Size()})
	})
	return driverhost.VolumeUpdate{ProviderID: new(d.imageOf(req.Volume))}, err
}

// writeVolumeData gives the volume of a request the bytes of a source. A new volume is mirrored only once
// it is complete.
func (d *Driver) writeVolumeData(ctx context.Context, p *pool, req driverhost.ImageRequest, source disk) error {
	v := req.Volume
	if err := checkFits(source, v); err != nil {
		return err
	}
	if req.Replace || p.mayExist(d.imageOf(v)) {
		return d.rewriteInPlace(ctx, p, v, source)
	}
	return d.createFilled(ctx, p, v, func(i *rbd.Image) error {
		// An interrupted call may have left a clone, which still has the size of its Glance image.
		if err := growImage(ctx, i, v.SizeGiB); err != nil {
			return err
		}
		return fillImage(ctx, i, source)
	})
}

func checkFits(source disk, v driverhost.Volume) error {
	if source.size > v.SizeGiB*gib {
		return fmt.Errorf("%w: the image has %d bytes, more than %d GiB: choose a larger volume", fs.ErrInvalid, source.size, v.SizeGiB)
	}
	return nil
}

// createFilled creates a volume that gets its name only after write has succeeded.
func (d *Driver) createFilled(ctx context.Context, p *pool, v driverhost.Volume, write func(*rbd.Image) error) error {
	if err := checkSupported(v); err != nil {
		return err
	}
	if err := p.createImage(incomingPrefix+v.ID, v.SizeGiB); err != nil {
		return err
	}
	if err := p.finishIncoming(ctx, v, write); err != nil {
		return err
	}
	return p.withImage(d.imageOf(v), func(i *rbd.Image) error { return d.applyVolumeType(ctx, p, i, v) })
}

// finishIncoming gives a new volume its data, and then its name.
func (p *pool) finishIncoming(ctx context.Context, v driverhost.Volume, write func(*rbd.Image) error) error {
	incoming := incomingPrefix + v.ID
	if err := cmp.Or(p.withImage(incoming, write), driverhost.Allowed(ctx)); err != nil {
		return err
	}
	if err := rbd.GetImage(p.io, incoming).Rename(p.imageOf(v)); err != nil {
		return fmt.Errorf("rename %s: %w", incoming, err)
	}
	return nil
}

// rewriteInPlace replaces the bytes of a volume by ordinary writes, which both modes of mirroring carry.
// Its metadata tell the other site when they begin and end.
func (d *Driver) rewriteInPlace(ctx context.Context, p *pool, v driverhost.Volume, source disk) error {
	return p.withImage(d.imageOf(v), func(i *rbd.Image) error {
		if err := beginRewrite(i); err != nil {
			return err
		}
		if err := fillImage(ctx, i, source); err != nil {
			return err
		}
		return d.applyVolumeType(ctx, p, i, v)
	})
}

func beginRewrite(i *rbd.Image) error {
	if err := i.SetMetadata(completeKey, rewriting); err != nil {
		return fmt.Errorf("mark %s as incomplete: %w", i.GetName(), err)
	}
	return nil
}

// ReadImage implements [driverhost.ImageCopier].
func (d *Driver) ReadImage(ctx context.Context, req driverhost.ImageRequest) error {
	file, err := os.OpenFile(req.Path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	err = d.withToken(ctx, req.Token, req.Volume, func(p *pool) error {
		return viewSnapshot(p.io, d.imageOf(req.Volume), rbd.NoSnapshot, func(source disk) error { return writeDifferences(ctx, file, disk{}, source) })
	})
	return errors.Join(err, file.Close())
}
