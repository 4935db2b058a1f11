//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"strings"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Cinder's copies share data with their source, unlike those of this driver.
const (
	cloneSuffix   = ".clone_snap" // ends the name of the source's snapshot for one copy
	deletedSuffix = ".deleted"    // ends the name of a deleted volume that has such snapshots
)

// isCinders reports whether Cinder has taken a snapshot for a clone or a backup.
func isCinders(s rbd.SnapInfo) bool {
	return strings.HasSuffix(s.Name, cloneSuffix) || strings.HasPrefix(s.Name, "backup.") && strings.Contains(s.Name, ".snap.")
}

// clonesOf returns the pools and the names of a snapshot's clones. Without a snapshot, it returns
// those of the whole image.
func (p *pool) clonesOf(name, snapshot string) (pools, images []string, err error) {
	image, err := rbd.OpenImageReadOnly(p.io, name, snapshot)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = image.Close() }()
	return image.ListChildren()
}

// hasClones reports whether others are known to share the data of an image.
func (p *pool) hasClones(name string) bool {
	_, clones, _ := p.clonesOf(name, rbd.NoSnapshot) // Ceph itself removes no parent
	return len(clones) > 0
}

// flattenClones gives data of their own to the volumes that are clones of an image or its
// snapshot. Other clones stay, and keep it busy.
func (p *pool) flattenClones(ctx context.Context, name, snapshot string) error {
	own, err := p.io.GetPoolName()
	if err != nil {
		return err
	}
	pools, clones, err := p.clonesOf(name, snapshot)
	if err != nil && code(err) != codeNotFound {
		return fmt.Errorf("list the clones of %s: %w", name, err)
	}
	for i, clone := range clones {
		if pools[i] != own || !p.isVolume(strings.TrimSuffix(clone, deletedSuffix)) {
			continue
		}
		err := p.with(clone, func(image *rbd.Image) error { return flatten(ctx, image) })
		if err != nil && code(err) != codeNotFound {
			return fmt.Errorf("%w: %w", driverhost.ErrBusy, err)
		}
	}
	return nil
}

// separate frees an image that is to be deleted from Cinder's clones and snapshots.
func (p *pool) separate(ctx context.Context, image *rbd.Image) error {
	if err := p.flattenClones(ctx, image.GetName(), rbd.NoSnapshot); err != nil {
		return err
	}
	return dropSnapshots(image, isCinders)
}

// beforeUnmirrored flattens the clones of a volume whose replication ends. Ceph would refuse to
// stop it, because their replicas need the volume's.
func (p *pool) beforeUnmirrored(ctx context.Context, was, v driverhost.Volume) error {
	if !was.Replicated || v.Replicated {
		return nil
	}
	return p.flattenClones(ctx, p.imageOf(v), rbd.NoSnapshot)
}

// parentOf returns the snapshot that Cinder has taken to make an image, or nil.
func (p *pool) parentOf(name string) (parent *rbd.ParentInfo) {
	err := p.view(name, func(i *rbd.Image) (err error) {
		parent, err = i.GetParent()
		return err
	})
	if err != nil || int64(parent.Image.PoolID) != p.io.GetPoolID() || parent.Snap.SnapName != strings.TrimSuffix(name, deletedSuffix)+cloneSuffix {
		return nil
	}
	return parent
}

// release removes the snapshot of a clone that is gone, and each deleted ancestor that has no other.
func (p *pool) release(ctx context.Context, parent *rbd.ParentInfo) error {
	if parent == nil {
		return nil
	}
	name := parent.Image.ImageName
	err := driverhost.Allowed(ctx)
	if err == nil {
		err = p.with(name, func(i *rbd.Image) error { return removeSnapshot(i, parent.Snap.SnapName) })
	}
	if err != nil || !strings.HasSuffix(name, deletedSuffix) || p.hasClones(name) {
		return err
	}
	next := p.parentOf(name)
	if err := p.remove(ctx, name, removeWithin); err != nil {
		return fmt.Errorf("delete %s: %w", name, err)
	}
	return p.release(ctx, next)
}
