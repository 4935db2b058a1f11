//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// InspectPoint implements [driverhost.PointKeeper].
func (d *Driver) InspectPoint(ctx context.Context, req driverhost.PointRequest) ([]driverhost.PointVolume, error) {
	results := make([]driverhost.PointVolume, len(req.Volumes))
	ends := make([]replica.End, len(req.Volumes))
	var mu sync.Mutex
	err := d.withPointImages(ctx, req.Token, req.Site, req.Volumes, func(images []pointImage) error {
		return forEachPointImage(ctx, images, func(image pointImage) error {
			result, end, err := image.inspect(ctx, pointSnapshot(req.ID))
			i := slices.IndexFunc(req.Volumes, func(v driverhost.Volume) bool { return v.ID == image.volume.ID })
			mu.Lock()
			defer mu.Unlock()
			results[i] = result
			ends[i] = end
			return err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("inspect recovery point %s: %w", req.ID, err)
	}

	for i, end := range ends {
		results[i].Changed = results[i].Changed || end.Precedes(ends)
	}
	return results, nil
}

// inspect compares an image with a snapshot. It also returns where the image's last copy from another site ends.
func (i pointImage) inspect(ctx context.Context, snapshot string) (result driverhost.PointVolume, end replica.End, err error) {
	missing := driverhost.PointVolume{Missing: true, Changed: true}
	id, err := i.p.imageID(i.name)
	if err != nil || id == "" {
		return missing, end, err
	}
	err = i.p.viewImage(i.name, func(image *rbd.Image) error {
		history, err := i.p.readHistory(image)
		if err != nil {
			return err
		}
		point, found := userSnapshot(history.all, snapshot)
		if !found {
			result = missing
			return nil
		}

		if end, err = history.endAfter(point); err != nil {
			return err
		}
		result.Changed, err = history.hasChangedSince(ctx, image, point)
		return err
	})
	return result, end, err
}

// endKey is the key in the map of an image's header for the [replica.End] of its last forced promotion.
const endKey = "lockstep.promoted.1"

// noteEnd precedes the forced promotion of a replica with snapshot mirroring, which removes the snapshots of its copies.
func (p *pool) noteEnd(image *rbd.Image) error {
	names, err := image.GetSnapshotNames()
	if err != nil || !slices.ContainsFunc(names, isPoint) {
		return err
	}
	id, err := image.GetId()
	if err != nil {
		return err
	}
	replicated := imageCopy{p: p, id: id}
	snapshots, err := replicated.settledSnapshots()
	if err != nil {
		return err
	}
	return replicated.writeJSON(endKey, replica.EndOfCopies(snapshots))
}

// endAfter returns the end of an image that was promoted by force after a point. Any other counts as current.
// So does a journal's replica, which ends later than the copy of a mirror snapshot.
func (h imageHistory) endAfter(point cls.Snapshot) (end replica.End, err error) {
	if err := h.readJSON(endKey, &end); err != nil || end.Snapshot > point.ID {
		return end, err
	}
	return replica.End{At: time.Now()}, nil
}

func (h imageHistory) hasChangedSince(ctx context.Context, image *rbd.Image, point cls.Snapshot) (changed bool, err error) {
	// After a return has begun, an image that equals the point may have lost writes on which the others depend.
	isLaterKept := func(s cls.Snapshot) bool { return s.ID > point.ID && isKept(s.Name) }
	if slices.ContainsFunc(h.all, isLaterKept) {
		return true, nil
	}

	// The journal of a dead client may have writes that the objects lack.
	_, silent, err := lockOwnersNow(image)
	if err != nil || len(silent) > 0 {
		return true, err
	}

	err = h.forEachChange(ctx, point.ID, func([]changedObject) (bool, error) {
		changed = true
		return false, nil
	})
	return changed, err
}
