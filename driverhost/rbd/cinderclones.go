//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"strings"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Cinder tracks its clones by the names of images and snapshots. This driver leaves the tracking to Ceph.
const (
	cloneSuffix   = ".clone_snap" // ends the name of the source's snapshot for one copy
	deletedSuffix = ".deleted"    // ends the name of a deleted volume that has such snapshots
)

// isCinderSnapshot reports whether Cinder has taken a snapshot for a clone or a backup.
func isCinderSnapshot(s rbd.SnapInfo) bool {
	forClone := strings.HasSuffix(s.Name, cloneSuffix)
	forBackup := strings.HasPrefix(s.Name, "backup.") && strings.Contains(s.Name, ".snap.")
	return forClone || forBackup
}

// cinderParentOf returns the parent of an image, if that is a snapshot which Cinder has taken only to
// clone this image. Otherwise it returns nil.
func (p *pool) cinderParentOf(name string) (parent *rbd.ParentInfo) {
	err := p.viewImage(name, func(i *rbd.Image) (err error) {
		parent, err = i.GetParent()
		return err
	})
	if err != nil || int64(parent.Image.PoolID) != p.io.GetPoolID() {
		return nil
	}
	if parent.Snap.SnapName != strings.TrimSuffix(name, deletedSuffix)+cloneSuffix {
		return nil
	}
	return parent
}

// releaseCinderParent removes the parent snapshot of a clone that is gone. It then removes each ancestor
// that Cinder has deleted, and kept only for that clone.
func (p *pool) releaseCinderParent(ctx context.Context, parent *rbd.ParentInfo) error {
	if parent == nil {
		return nil
	}
	name := parent.Image.ImageName
	err := driverhost.Allowed(ctx)
	if err == nil {
		err = p.withImage(name, func(i *rbd.Image) error { return removeSnapshot(i, parent.Snap.SnapName) })
	}
	if err != nil || !strings.HasSuffix(name, deletedSuffix) || p.hasClones(name) {
		return err
	}
	next := p.cinderParentOf(name)
	if err := p.removeImage(ctx, name, removeWithin); err != nil {
		return fmt.Errorf("delete %s: %w", name, err)
	}
	return p.releaseCinderParent(ctx, next)
}
