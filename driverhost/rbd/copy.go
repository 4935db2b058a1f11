//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// copyPrefix begins the name of a snapshot that exists only while its volume is copied.
const copyPrefix = "copy-"

// clonedKey is the key in a copy's metadata for its volume's id. It is set once the copy has
// its parent. librbd creates the image first, so one without the key may be empty.
const clonedKey = "lockstep.cloned"

// deadClientTimeout is how long Ceph may believe that a killed client still uses an image.
const deadClientTimeout = 45 * time.Second

// cloneFormat is the format of clones whose parent needs no protected snapshot.
const cloneFormat = 2

// CreateVolumeFrom implements [driverhost.Driver]. The new volume is a copy-on-write clone if
// neither volume is replicated, unless [Config.FullCopies] is set or the chain of clones is too long.
func (d *Driver) CreateVolumeFrom(ctx context.Context, req driverhost.CopyRequest) (driverhost.VolumeUpdate, error) {
	ctx = allowLockBreaking(ctx)
	if err := errors.Join(checkSupported(req.Volume), d.checkSameSite(req)); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	name := d.imageOf(req.Volume)
	err := d.withTokenForCreate(ctx, req.Token, req.Volume, func(p *pool) error {
		if req.Snapshot != nil {
			return d.copyFromSnapshot(ctx, p, req.Snapshot.Volume, d.snapshotOf(*req.Snapshot), req.Volume)
		}
		return d.copyFromVolume(ctx, p, *req.Source, req.Volume)
	})
	return driverhost.VolumeUpdate{ProviderID: &name}, err
}

// copyFromVolume makes a volume from a temporary snapshot of another one.
func (d *Driver) copyFromVolume(ctx context.Context, p *pool, source, v driverhost.Volume) error {
	sourceImage := d.imageOf(source)
	snapshot := copyPrefix + v.ID

	// The source may have been deleted since an earlier call completed the copy.
	err := p.takeSnapshot(ctx, snapshotRequest{image: sourceImage, name: snapshot})
	if err != nil && cephCode(err) != codeNotFound {
		return err
	}

	copyErr := d.copyFromSnapshot(ctx, p, source, snapshot, v)
	if err := driverhost.Allowed(ctx); err != nil { // the call will be repeated
		return errors.Join(copyErr, err)
	}

	// Remove the snapshot even after a failure, or it would keep the source from being deleted.
	// Ceph keeps the data of a removed snapshot for as long as a clone needs them.
	err = p.withImage(sourceImage, func(i *rbd.Image) error { return removeSnapshot(i, snapshot) })
	if cephCode(err) == codeNotFound {
		return copyErr
	}
	return errors.Join(copyErr, err)
}

// copyFromSnapshot makes a volume from a snapshot, or completes what an earlier attempt has begun.
func (d *Driver) copyFromSnapshot(ctx context.Context, p *pool, source driverhost.Volume, snapshot string, v driverhost.Volume) error {
	cloned, err := p.isCloned(d.imageOf(v), v)
	if err == nil && !cloned {
		err = d.cloneIncoming(ctx, p, d.imageOf(source), snapshot, v)
	}
	if err != nil {
		return err
	}
	return p.withImage(d.imageOf(v), func(i *rbd.Image) error {
		// An earlier release may have left an unfinished clone under the volume's name.
		if err := d.flattenUnlessShared(ctx, p, i, v, snapshot); err != nil {
			return err
		}
		if err := growImage(ctx, i, v.SizeGiB); err != nil {
			return err
		}
		return errors.Join(dropLimits(i, source.Type, v.Type), d.applyVolumeType(ctx, p, i, v))
	})
}

// isCloned reports whether an image is the finished clone for a volume.
func (p *pool) isCloned(name string, v driverhost.Volume) (bool, error) {
	var volumeID string
	err := p.viewImage(name, func(i *rbd.Image) (err error) {
		volumeID, err = i.GetMetadata(clonedKey)
		return err
	})
	if cephCode(err) == codeNotFound {
		return false, nil
	}
	return volumeID == v.ID, err // a clone inherits the key of its source
}

// cloneIncoming clones a snapshot under another name than the volume's, see [incomingPrefix].
func (d *Driver) cloneIncoming(ctx context.Context, p *pool, source, snapshot string, v driverhost.Volume) error {
	if err := p.removeIncomplete(ctx, p.imageOf(v)); err != nil {
		return err
	}
	cloned, err := p.isCloned(incomingPrefix+v.ID, v)
	if err == nil && !cloned {
		err = cloneSnapshot(ctx, p, source, snapshot, incomingPrefix+v.ID)
	}
	if err != nil {
		return err
	}
	return p.finishIncoming(ctx, v, func(i *rbd.Image) error {
		if err := i.SetMetadata(clonedKey, v.ID); err != nil {
			return fmt.Errorf("mark %s as cloned: %w", i.GetName(), err)
		}
		return d.flattenUnlessShared(ctx, p, i, v, snapshot)
	})
}

// cloneSnapshot makes an image from a snapshot. It replaces what an interrupted clone has left.
func cloneSnapshot(ctx context.Context, p *pool, source, snapshot, name string) error {
	options, err := newOptions()
	if err != nil {
		return err
	}
	defer options.Destroy()
	if err := options.SetUint64(rbd.ImageOptionCloneFormat, cloneFormat); err != nil {
		return err
	}
	if err := p.removeIncomplete(ctx, name); err != nil {
		return err
	}
	if err := rbd.CloneImage(p.io, source, snapshot, p.io, name, options); err != nil {
		return fmt.Errorf("clone %s of %s: %w", snapshot, source, err)
	}
	return nil
}

// removeIncomplete removes what an interrupted clone has left under a name, if anything.
func (p *pool) removeIncomplete(ctx context.Context, name string) error {
	if err := p.removeImage(ctx, name, deadClientTimeout); err != nil && cephCode(err) != codeNotFound {
		return fmt.Errorf("remove the incomplete clone %s: %w", name, err)
	}
	return nil
}
