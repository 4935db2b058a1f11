//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

const gib = 1 << 30

// imageFeatures are those of every image. Mirroring by journal adds another one.
const imageFeatures = rbd.FeatureLayering | rbd.FeatureExclusiveLock | rbd.FeatureObjectMap | rbd.FeatureFastDiff | rbd.FeatureDeepFlatten

// listVolumes returns the names of the images that are volumes, in order.
func (p *pool) listVolumes() ([]string, error) {
	names, _, err := p.listImages()
	return names, err
}

// listImages returns the names of the volumes' images, and those of the quarantined images, both in order.
// The latter omit those of other backends.
func (p *pool) listImages() (volumes, quarantined []string, err error) {
	names, err := rbd.GetImageNames(p.io)
	if err != nil {
		return nil, nil, fmt.Errorf("list the images: %w", err)
	}
	slices.Sort(names)
	quarantined, err = p.withoutForeign(filterImages(names, p.isQuarantined))
	return filterImages(names, p.isVolume), quarantined, err
}

// withImage opens an image for writing, and closes it after do. It refuses a full pool, where librbd would
// wait without a timeout to register its watch.
func (p *pool) withImage(name string, do func(*rbd.Image) error) error {
	if err := p.refuseIfFull(siteSpace.blocksMetadata); err != nil {
		return fmt.Errorf("open %s: %w", name, err)
	}
	image, closeImage, err := p.openImage(name)
	if err != nil {
		return fmt.Errorf("open %s: %w", name, err)
	}
	defer closeImage()
	return p.explainKeptLock(name, do(image))
}

// viewImage opens an image read-only, and closes it after do. That needs no watch.
func (p *pool) viewImage(name string, do func(*rbd.Image) error) error {
	image, err := rbd.OpenImageReadOnly(p.io, name, rbd.NoSnapshot)
	if err != nil {
		return fmt.Errorf("open %s: %w", name, err)
	}
	defer func() { _ = image.Close() }()
	return do(image)
}

// mayExist reports false only if Ceph says that an image does not exist.
func (p *pool) mayExist(name string) bool {
	return cephCode(p.viewImage(name, func(*rbd.Image) error { return nil })) != codeNotFound
}

// CreateVolume implements [driverhost.Driver].
func (d *Driver) CreateVolume(ctx context.Context, req driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
	ctx = allowLockBreaking(ctx)
	if err := checkSupported(req.Volume); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	name := d.imageOf(req.Volume)
	err := d.withTokenForCreate(ctx, req.Token, req.Volume, func(p *pool) error {
		if err := p.createImage(name, req.Volume.SizeGiB); err != nil {
			return err
		}
		return p.withImage(name, func(i *rbd.Image) error { return d.applyVolumeType(ctx, p, i, req.Volume) })
	})
	return driverhost.VolumeUpdate{ProviderID: &name}, err
}

// createImage makes an empty image, unless it exists.
func (p *pool) createImage(name string, sizeGiB int64) error {
	options, err := newOptions()
	if err != nil {
		return err
	}
	defer options.Destroy()
	err = rbd.CreateImage(p.io, name, uint64(sizeGiB)*gib, options)
	if cephCode(err) == codeExists && p.lacksHeader(name) {
		if err := rbd.RemoveImage(p.io, name); err != nil && cephCode(err) != codeNotFound {
			return fmt.Errorf("remove the half-created image %s: %w", name, err)
		}
		err = rbd.CreateImage(p.io, name, uint64(sizeGiB)*gib, options)
	}
	if err != nil && cephCode(err) != codeExists {
		return fmt.Errorf("create %s: %w", name, p.explainDataPool(err))
	}
	return nil
}

// lacksHeader reports whether the pool's directory lists an image that has no header. librbd writes
// the header after the name, so that is what a driver leaves if it is killed during a creation.
func (p *pool) lacksHeader(name string) bool {
	id, err := p.imageID(name)
	if err != nil || id == "" {
		return false
	}
	_, err = p.io.Stat(cls.Header(id))
	return cephCode(err) == codeNotFound
}

// imageID looks an image up in the pool's directory. It returns "" for an unknown name.
func (p *pool) imageID(name string) (string, error) {
	key := "name_" + name
	entries, err := p.io.GetOmapValues(directoryObject, "", key, 1)
	if cephCode(err) == codeNotFound {
		return "", nil
	}
	return cls.String(entries[key]), err
}

// newOptions returns the options of a new image. The caller destroys them.
func newOptions() (*rbd.ImageOptions, error) {
	options := rbd.NewRbdImageOptions()
	if err := options.SetUint64(rbd.ImageOptionFeatures, imageFeatures); err != nil {
		options.Destroy()
		return nil, err
	}
	return options, nil
}

// removeWithin is how long a deletion waits for the mirror daemon of the other site, which
// may read the image for a moment.
const removeWithin = 10 * time.Second

// DeleteVolume implements [driverhost.Driver].
func (d *Driver) DeleteVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	ctx = allowLockBreaking(ctx)
	name := d.imageOf(req.Volume)
	return d.withToken(ctx, req.Token, req.Volume, func(p *pool) error {
		// Remove the image, its roster entry, and what an interrupted creation has left.
		err := p.prepareRemoval(req.Volume)
		if err == nil {
			err = d.removeVolume(ctx, p.deletions, req.Volume)
		}
		if err == nil || cephCode(err) == codeNotFound {
			err = p.removeFromRoster(name)
		}
		if err == nil {
			err = p.removeImage(ctx, incomingPrefix+req.Volume.ID, deadClientTimeout)
		}
		switch cephCode(err) {
		case codeNotFound:
			return nil
		case codeBusy, codeNotEmpty:
			return fmt.Errorf("delete %s: %w: %w", name, driverhost.ErrBusy, err)
		}
		if err != nil {
			return fmt.Errorf("delete %s: %w", name, err)
		}
		return nil
	})
}

// removeVolume removes the image of a volume, and what Cinder has kept only for its sake. If the
// image has clones, Ceph keeps it in the trash until the last of them is gone.
func (d *Driver) removeVolume(ctx context.Context, p *pool, v driverhost.Volume) error {
	name := d.imageOf(v)
	if p.isUnpromotedReplica(name) {
		return p.removeReplica(ctx, name)
	}

	// The trash is not mirrored, so Cinder's replicated clones cannot keep a parent there.
	if v.Replicated {
		if err := p.flattenClones(ctx, name, rbd.NoSnapshot); err != nil {
			return err
		}
	}

	parent := p.cinderParentOf(name)
	err := p.removeImage(ctx, name, removeWithin)
	if cephCode(err) == codeNotEmpty {
		err = d.removeInternalSnapshots(ctx, p, v)
		if err == nil {
			err = p.removeImage(ctx, name, removeWithin)
		}
	}
	if err != nil {
		return err
	}
	if err := p.releaseCinderParent(ctx, parent); err != nil {
		d.log.Warn("source of a deleted clone stays", "image", name, "error", err)
	}
	return nil
}

// isUnpromotedReplica reports whether a failover has left an image read-only, as it does with an
// incomplete copy. Ceph refuses the ordinary deletion of such an image. One that was demoted by hand
// is still in the roster, and must be settled first.
func (p *pool) isUnpromotedReplica(name string) bool {
	info, err := p.readMirrorInfo(name)
	if err != nil || info.Primary || info.State != rbd.MirrorImageEnabled {
		return false
	}
	open, err := p.readRoster()
	_, wasOpen := open[name]
	return err == nil && !wasOpen
}

// removeImage removes an image. It tries again while a client uses the image, until the time is up.
func (p *pool) removeImage(ctx context.Context, name string, within time.Duration) error {
	return retry(ctx, within, func() (bool, error) {
		err := inBulk(ctx, func() error { return rbd.RemoveImage(cmp.Or(p.deletions, p).io, name) })
		return cephCode(err) == codeBusy, err
	})
}

// removeInternalSnapshots removes the snapshots that no user sees, and that keep an image from being deleted:
// that of the mirror daemon's first copy, and those of drills, clones, backups and recovery points.
// An image with other snapshots stays as it is, and the error names them.
func (d *Driver) removeInternalSnapshots(ctx context.Context, p *pool, v driverhost.Volume) error {
	v.Replicated = false
	return p.withImage(d.imageOf(v), func(i *rbd.Image) error {
		visible, err := userSnapshots(i)
		if err != nil {
			return err
		}
		if len(visible) > 0 {
			return fmt.Errorf("%w: the image still has the snapshots %q: adopt them with cinder snapshot-manage, or remove them with rbd snap rm",
				driverhost.ErrBusy, slices.Sorted(maps.Keys(visible)))
		}

		snapshots, err := i.GetSnapshotNames()
		if err != nil {
			return err
		}
		for _, s := range snapshots {
			if !isInternal(s) {
				continue
			}
			if err := p.removeParentSnapshot(ctx, i, s.Name); err != nil {
				return err
			}
		}

		if err := d.applyMirroring(ctx, p, i, v); err != nil {
			return err
		}
		return dropSnapshots(i, isSyncPoint)
	})
}

// ExtendVolume implements [driverhost.Driver].
func (d *Driver) ExtendVolume(ctx context.Context, req driverhost.ExtendVolumeRequest) (driverhost.VolumeUpdate, error) {
	ctx = allowLockBreaking(ctx)
	name := d.imageOf(req.Volume)
	err := d.withToken(ctx, req.Token, req.Volume, func(p *pool) error {
		return p.withImage(name, func(i *rbd.Image) error { return growImage(ctx, i, req.NewSizeGiB) })
	})
	return driverhost.VolumeUpdate{}, err
}

// growImage enlarges an image that is smaller than sizeGiB.
func growImage(ctx context.Context, image *rbd.Image, sizeGiB int64) error {
	size, err := image.GetSize()
	if err == nil && size < uint64(sizeGiB)*gib {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		err = image.Resize(uint64(sizeGiB) * gib)
	}
	if err != nil {
		return fmt.Errorf("grow %s to %d GiB: %w", image.GetName(), sizeGiB, err)
	}
	return nil
}

// CreateSnapshot implements [driverhost.Driver].
func (d *Driver) CreateSnapshot(ctx context.Context, req driverhost.SnapshotRequest) (driverhost.SnapshotUpdate, error) {
	ctx = allowLockBreaking(ctx)
	name := d.snapshotOf(req.Snapshot)
	err := d.withToken(ctx, req.Token, req.Snapshot.Volume, func(p *pool) error {
		protect := func(i *rbd.Image) error { return p.protectIfInherited(i, name) }
		return p.takeSnapshot(ctx, snapshotRequest{image: d.imageOf(req.Snapshot.Volume), name: name, finish: protect})
	})
	return driverhost.SnapshotUpdate{ProviderID: &name}, err
}

// DeleteSnapshot implements [driverhost.Driver].
func (d *Driver) DeleteSnapshot(ctx context.Context, req driverhost.SnapshotRequest) error {
	ctx = allowLockBreaking(ctx)
	err := d.withToken(ctx, req.Token, req.Snapshot.Volume, func(p *pool) error {
		return p.deleteSnapshot(ctx, req.Snapshot.Volume, d.snapshotOf(req.Snapshot))
	})
	if cephCode(err) == codeNotFound { // the volume
		return nil
	}
	return err
}
