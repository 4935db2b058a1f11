//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

var _ driverhost.PointKeeper = (*Driver)(nil)

// pointPrefix begins the name of a recovery point's snapshot. The point's id follows. The name has the form of
// cinder-backup's, so Cinder deletes the snapshot with its volume after an export.
const pointPrefix = "backup.lockstep-point.snap."

func pointSnapshot(id string) string { return pointPrefix + id }

func isPoint(s rbd.SnapInfo) bool { return strings.HasPrefix(s.Name, pointPrefix) }

func errNoSnapshot(snapshot string) error {
	return fmt.Errorf("%w: it has no snapshot %s: choose another recovery point", fs.ErrNotExist, snapshot)
}

// snapshotTime returns when an image's snapshot was taken.
func snapshotTime(image *rbd.Image, name string) (time.Time, error) {
	all, err := image.GetSnapshotNames()
	if err != nil {
		return time.Time{}, err
	}
	i := slices.IndexFunc(all, func(s rbd.SnapInfo) bool { return s.Name == name })
	if i < 0 {
		return time.Time{}, errNoSnapshot(name)
	}
	at, err := image.GetSnapTimestamp(all[i].Id)
	return time.Unix(at.Sec, at.Nsec), err
}

// poolOf returns the driver for the pool of a volume, or of one of Nova's disks.
func (d *Driver) poolOf(v driverhost.Volume) (*Driver, error) {
	switch {
	case !v.Disk:
		return d, nil
	case d.novaPool == nil:
		return nil, fmt.Errorf("%s is a disk of Nova, but the backend has no nova_pool: %w", v.Name, fs.ErrInvalid)
	}
	return d.novaPool, nil
}

// pointImage is the image of one volume in a call about recovery points.
type pointImage struct {
	p      *pool
	volume driverhost.Volume
	name   string
}

// withPointImages calls do with the images of volumes at a site, once each of their pools has admitted the token.
func (d *Driver) withPointImages(ctx context.Context, token driverhost.Token, siteID string, volumes []driverhost.Volume, do func([]pointImage) error) error {
	images := make([]pointImage, len(volumes))
	var addPools func() error
	addPools = func() error {
		first := slices.IndexFunc(images, func(image pointImage) bool { return image.p == nil })
		if first < 0 {
			return do(images)
		}

		owner, err := d.poolOf(volumes[first])
		if err != nil {
			return err
		}
		s, err := owner.site(siteID)
		if err != nil {
			return err
		}

		return s.withToken(ctx, token, func(p *pool) error {
			for i, v := range volumes {
				if v.Disk == volumes[first].Disk {
					images[i] = pointImage{p: p, volume: v, name: p.imageOf(v)}
				}
			}
			return addPools()
		})
	}
	return addPools()
}

// forEachPointImage calls do for the images, [parallelImages] at a time. Each error names its image.
func forEachPointImage(ctx context.Context, images []pointImage, do func(pointImage) error) error {
	return errors.Join(inParallelN(parallelImages, images, func(image pointImage) error {
		if err := withProgress(ctx, func(string) error { return do(image) })(image.name); err != nil {
			return fmt.Errorf("%s: %w", image.name, err)
		}
		return nil
	})...)
}

// CopyPoint implements [driverhost.PointKeeper]. It copies the data, because the source may be in the other pool.
func (d *Driver) CopyPoint(ctx context.Context, req driverhost.CopyPointRequest) (driverhost.VolumeUpdate, error) {
	ctx = allowLockBreaking(ctx)
	v := req.Volume
	name := d.imageOf(v)
	owner, err := d.poolOf(req.Source)
	if err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	err = d.withTokenForCreate(ctx, req.Token, v, func(p *pool) error {
		// If the image exists, an earlier call has copied the data.
		err := p.withImage(name, func(i *rbd.Image) error { return d.applyVolumeType(ctx, p, i, v) })
		if cephCode(err) != codeNotFound {
			return err
		}
		return owner.withToken(ctx, req.Token, req.Source, func(from *pool) error {
			return d.copyPoint(ctx, pointImage{p: from, name: from.imageOf(req.Source)}, pointSnapshot(req.Point), p, v)
		})
	})
	return driverhost.VolumeUpdate{ProviderID: &name}, err
}

func (d *Driver) copyPoint(ctx context.Context, source pointImage, snapshot string, p *pool, v driverhost.Volume) error {
	return viewSnapshot(source.p.io, source.name, snapshot, func(data disk) error {
		if err := checkFits(data, v); err != nil {
			return err
		}
		return d.createFilled(ctx, p, v, func(i *rbd.Image) error {
			if err := fillImage(ctx, i, data); err != nil {
				return err
			}
			return source.confirmSnapshot(snapshot)
		})
	})
}

// confirmSnapshot returns an error if a snapshot is gone. Its readers then get zeros, and no error.
func (i pointImage) confirmSnapshot(snapshot string) error {
	return i.p.viewImage(i.name, func(image *rbd.Image) error {
		_, err := snapshotTime(image, snapshot)
		return err
	})
}
