//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Extents implements [driverhost.BlockDriver].
func (d *Driver) Extents(ctx context.Context, req driverhost.BlocksRequest) (extents []driverhost.Extent, _ error) {
	j, err := d.jobs.Readable(req)
	if err != nil || req.Length == 0 {
		return nil, err
	}
	err = j.withAdmittedImage(ctx, req, func(_ *pool, i *rbd.Image) error {
		data, holes, err := j.diff(i, rbd.NoSnapshot, req.Extent)
		extents = mergeExtents(slices.Concat(data, holes)) // a hole in a clone may show its parent
		return err
	})
	return extents, err
}

// ChangedExtents implements [driverhost.BlockDriver].
func (d *Driver) ChangedExtents(ctx context.Context, req driverhost.BlocksRequest) ([]driverhost.Extent, error) {
	j, err := d.jobs.Readable(req)
	if err != nil || req.Length == 0 {
		return nil, err
	}
	extents := []driverhost.Extent{req.Extent}
	if j.base.Name == "" {
		return extents, nil
	}
	err = j.withAdmittedImage(ctx, req, func(p *pool, i *rbd.Image) error {
		changed, err := j.changedExtents(p, i, req.Extent)
		if err == nil {
			extents = changed
		} else {
			d.log.Debug("mark of a backup not used", "image", j.name, "error", err)
		}
		return nil
	})
	return extents, err
}

// changedExtents returns Ceph's differences from the base. It adds each extent of the base that has lost
// data, so that it need not trust librbd to report a discard that truncates an object.
func (j *blockJob) changedExtents(p *pool, image *rbd.Image, within driverhost.Extent) ([]driverhost.Extent, error) {
	base, err := rbd.OpenImageReadOnly(p.io, j.name, j.base.Name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = base.Close() }()

	written, discarded, diffErr := j.diff(image, j.base.Name, within)
	allocatedInBase, _, baseErr := j.diff(base, rbd.NoSnapshot, within)
	allocatedNow, _, nowErr := j.diff(image, rbd.NoSnapshot, within)

	allocatedNow = mergeExtents(allocatedNow)
	isStillAllocated := func(old driverhost.Extent) bool {
		return slices.ContainsFunc(allocatedNow, func(e driverhost.Extent) bool { return e.Offset <= old.Offset && old.End() <= e.End() })
	}
	lost := slices.DeleteFunc(allocatedInBase, isStillAllocated)

	changed := mergeExtents(slices.Concat(written, discarded, lost))
	return changed, errors.Join(diffErr, baseErr, nowErr, p.confirmSnapshot(j.id, j.base))
}

// diff returns what a range has gained and lost since a snapshot, in any order. It asks the objects
// themselves, because an object map may be out of date.
func (j *blockJob) diff(image *rbd.Image, since string, within driverhost.Extent) (data, holes []driverhost.Extent, err error) {
	addExtent := func(offset, length uint64, exists int, _ any) int {
		start := max(int64(offset), within.Offset)
		end := min(int64(offset+length), within.End())
		if start >= end {
			return 0
		}
		extent := driverhost.Extent{Offset: start, Length: end - start}
		if exists != 0 {
			data = append(data, extent)
		} else {
			holes = append(holes, extent)
		}
		return 0
	}

	// Ask for whole blocks. addExtent cuts the answer to the range.
	from := within.Offset / blockSize * blockSize
	to := min((within.End()+blockSize-1)/blockSize*blockSize, j.size)
	err = image.DiffIterate(rbd.DiffIterateConfig{
		SnapName:      since,
		Offset:        uint64(from),
		Length:        uint64(to - from),
		IncludeParent: rbd.IncludeParent,
		Callback:      addExtent,
	})
	return data, holes, err
}

// mergeExtents sorts extents, and joins those that touch.
func mergeExtents(extents []driverhost.Extent) (joined []driverhost.Extent) {
	slices.SortFunc(extents, func(a, b driverhost.Extent) int { return cmp.Compare(a.Offset, b.Offset) })
	for _, e := range extents {
		if last := len(joined) - 1; last >= 0 && e.Offset <= joined[last].End() {
			joined[last].Length = max(joined[last].End(), e.End()) - joined[last].Offset
		} else {
			joined = append(joined, e)
		}
	}
	return joined
}
