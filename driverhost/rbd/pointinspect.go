//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"slices"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// InspectPoint implements [driverhost.PointKeeper].
func (d *Driver) InspectPoint(ctx context.Context, req driverhost.PointRequest) ([]driverhost.PointVolume, error) {
	results := make([]driverhost.PointVolume, len(req.Volumes))
	err := d.withPointImages(ctx, req.Token, req.Site, req.Volumes, func(images []pointImage) error {
		return forEachPointImage(ctx, images, func(image pointImage) (err error) {
			results[image.indexIn(req)], err = image.inspect(ctx, pointSnapshot(req.ID))
			return err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("inspect recovery point %s: %w", req.ID, err)
	}
	return results, nil
}

// indexIn returns the position of the image's volume in a request.
func (i pointImage) indexIn(req driverhost.PointRequest) int {
	return slices.IndexFunc(req.Volumes, func(v driverhost.Volume) bool { return v.ID == i.volume.ID })
}

// viewPoint opens the image read-only, and calls do if the image exists and has the snapshot.
func (i pointImage) viewPoint(snapshot string, do func(*rbd.Image, imageHistory, cls.Snapshot) error) error {
	id, err := i.p.imageID(i.name)
	if err != nil || id == "" {
		return err
	}
	return i.p.viewImage(i.name, func(image *rbd.Image) error {
		history, err := i.p.readHistory(image)
		if err != nil {
			return err
		}
		if point, found := userSnapshot(history.all, snapshot); found {
			return do(image, history, point)
		}
		return nil
	})
}
