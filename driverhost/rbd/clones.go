//go:build ceph

package rbd

import (
	"context"
	"fmt"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// maxCloneDepth is the greatest number of ancestors of a clone, because a read may have to ask each
// of them. It is the default of Cinder's rbd_max_clone_depth.
const maxCloneDepth = 5

// mayBeClone reports whether a new volume may share data with a parent. Ceph mirrors a clone only
// together with its parent, so a replicated volume may not.
func (d *Driver) mayBeClone(v driverhost.Volume) bool {
	return !d.cfg.FullCopies && !v.Replicated
}

// cloneDepth returns how many ancestors a clone of a snapshot may have.
func (d *Driver) cloneDepth(snapshot string) int {
	switch b := d.cfg.cinder; {
	case b == nil:
		return maxCloneDepth
	case b.FlattenFromSnapshot && d.snapshotID(snapshot) != "":
		return 0
	default:
		return b.MaxCloneDepth
	}
}

// flattenUnlessShared turns the new clone of another volume's snapshot into a full copy, unless the two
// volumes may share data.
func (d *Driver) flattenUnlessShared(ctx context.Context, p *pool, image *rbd.Image, v driverhost.Volume, snapshot string) error {
	depth := d.cloneDepth(snapshot)
	if !d.mayBeClone(v) || depth == 0 {
		return flatten(ctx, image)
	}
	suitable, err := p.hasSuitableAncestors(image, depth)
	if err != nil {
		return fmt.Errorf("read the ancestors of %s: %w", image.GetName(), err)
	}
	if suitable {
		return nil
	}
	return flatten(ctx, image)
}

// hasSuitableAncestors reports whether an image has at most limit ancestors, and none in this pool
// is mirrored. A failover may roll a mirrored image back and a resync replaces it, and neither must
// have to wait for a clone.
func (p *pool) hasSuitableAncestors(image *rbd.Image, limit int) (bool, error) {
	link, err := image.GetParent()
	switch {
	case cephCode(err) == codeNotFound:
		return true, nil
	case err != nil:
		return false, err
	case limit == 0:
		return false, nil
	case int64(link.Image.PoolID) != p.io.GetPoolID():
		return true, nil // a Glance image ends the chain
	}

	// A deleted parent is in the trash, where only its id finds it.
	parent, err := rbd.OpenImageByIdReadOnly(p.io, link.Image.ImageID, rbd.NoSnapshot)
	if err != nil {
		return false, err
	}
	defer func() { _ = parent.Close() }()
	mode, err := modeOf(parent)
	if err != nil || mode != "" {
		return false, err
	}
	return p.hasSuitableAncestors(parent, limit-1)
}

// hasClones reports whether others are known to share the data of an image.
func (p *pool) hasClones(name string) bool {
	var clones []string
	_ = p.viewImage(name, func(i *rbd.Image) (err error) { // Ceph itself removes no parent
		_, clones, err = i.ListChildren()
		return err
	})
	return len(clones) > 0
}

// removeParentSnapshot removes a snapshot that may have clones. Clones of format 2 keep sharing its
// data. Those of format 1, which Cinder may have made, are flattened first.
func (p *pool) removeParentSnapshot(ctx context.Context, image *rbd.Image, snapshot string) error {
	err := removeSnapshot(image, snapshot)
	if cephCode(err) != codeBusy {
		return err
	}
	if err := p.flattenClones(ctx, image.GetName(), snapshot); err != nil {
		return err
	}
	return removeSnapshot(image, snapshot)
}

// beforeReplicationChange flattens the clones of a volume whose replication starts or ends. At the
// start, that keeps clones independent of failovers. At the end, Ceph would refuse to stop mirroring
// while the replicas of Cinder's clones need the volume's replica.
func (p *pool) beforeReplicationChange(ctx context.Context, was, v driverhost.Volume) error {
	if was.Replicated == v.Replicated {
		return nil
	}
	return p.flattenClones(ctx, p.imageOf(v), rbd.NoSnapshot)
}
