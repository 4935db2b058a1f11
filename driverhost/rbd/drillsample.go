//go:build ceph

package rbd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	sectorSize    = 512
	sampleSize    = 64 << 10 // bytes in one sample
	randomSamples = 8        // in addition to the one at offset 0
)

// raceCheck reports whether a write has raced with the snapshot in the sample at an offset. want is the
// sample in the source's snapshot. The snapshots of the two sites can differ there, although the replica
// is intact.
type raceCheck func(at int64, want []byte) (bool, error)

// raceCheckFor returns the [raceCheck] of an image. A write has raced if the volume no longer has the
// sample's bytes, or if the replica has them by now. No write races with a recovery point.
func (o *drillRun) raceCheckFor(m *drillVolume) raceCheck {
	name := o.imageOf(m.volume)
	return func(at int64, want []byte) (bool, error) {
		if m.point != "" {
			return false, nil
		}
		unchanged, err := o.from.hasBytesAt(name, at, want)
		if err != nil {
			return false, err
		}
		if !unchanged {
			return true, nil
		}
		return o.to.hasBytesAt(name, at, want)
	}
}

// hasBytesAt reports whether an image now has the wanted bytes at an offset.
func (p *pool) hasBytesAt(name string, at int64, want []byte) (bool, error) {
	piece := make([]byte, len(want))
	err := p.viewImage(name, func(i *rbd.Image) error {
		_, err := i.ReadAt(piece, at)
		return err
	})
	return err == nil && bytes.Equal(piece, want), err
}

// testClone compares samples of a drill's copy with its source, and writes to the copy. It updates result.
func testClone(ctx context.Context, image *rbd.Image, source disk, offsets []int64, raced raceCheck, result *driverhost.DrillCopy) error {
	clone, err := diskOf(image)
	if err != nil {
		return err
	}
	differsAt, err := compareSamples(ctx, clone, source, offsets, raced, result)
	if err != nil {
		return fmt.Errorf("compare its copy: %w", err)
	}
	result.Equal = differsAt < 0 && clone.size == source.size

	// Write the last sector back. There, a write seldom needs a copy of the parent's object.
	sector := make([]byte, sectorSize)
	err = clone.read(sector, clone.size-sectorSize)
	if err == nil {
		_, err = image.WriteAt(sector, clone.size-sectorSize)
	}
	if err := errors.Join(err, image.Flush()); err != nil {
		return fmt.Errorf("its copy accepts no write: %w", err)
	}
	result.Writable = true

	if !result.Equal {
		return damagedAt(max(differsAt, 0))
	}
	return nil
}

// examinePromotion compares the bytes that a forced promotion would yield with the mirror snapshot
// that they are a copy of. With snapshot mirroring, those are not the bytes of the drill's snapshot.
func (o *drillRun) examinePromotion(ctx context.Context, name string, offsets []int64, found *driverhost.DrillCopy) error {
	c, err := newComparison(o.from, o.to, name)
	if err == nil {
		c.full = true
		_, err = c.compareVolume(ctx, 0, objectsAt(offsets))
	}
	if err != nil {
		return fmt.Errorf("compare what a failover would promote: %w", err)
	}
	found.Compared += c.compared
	found.Equal = c.damage == nil
	return c.damage
}

// objectsAt selects the objects that hold the given offsets.
func objectsAt(offsets []int64) selection {
	return func(pt point, first uint64) ([]uint64, uint64) {
		objects := make([]uint64, len(offsets))
		for i, offset := range offsets {
			objects[i] = uint64(offset) / pt.source.ObjectSize
		}
		slices.Sort(objects)
		return someObjects(slices.Compact(objects))(pt, first)
	}
}

func damagedAt(offset int64) error {
	return fmt.Errorf("its replica is damaged: it differs from the volume near byte %d: run rbd mirror image resync at the target", offset)
}

// compareSamples returns the offset of the first sample in which a clone differs from its source, or -1.
func compareSamples(ctx context.Context, clone, source disk, offsets []int64, raced raceCheck, result *driverhost.DrillCopy) (differsAt int64, err error) {
	got := make([]byte, sampleSize)
	want := make([]byte, sampleSize)
	for _, at := range offsets {
		if err := errors.Join(clone.read(got, at), source.read(want, at), driverhost.Allowed(ctx)); err != nil {
			return 0, err
		}
		result.Compared += sampleSize
		if bytes.Equal(got, want) {
			continue
		}
		if hasRaced, err := raced(at, want); !hasRaced {
			return at, err
		}
	}
	return -1, nil
}

// sampleOffsets returns 0, and random offsets in objects that hold data. It searches only the first span
// and a few random ones, because an image without an object map costs one request for each object.
func (d disk) sampleOffsets(ctx context.Context) ([]int64, error) {
	var objects []int64 // their offsets
	addObject := func(offset, _ uint64, _ int, _ any) int {
		objects = append(objects, int64(offset))
		return 0
	}

	image, _ := d.data.(*rbd.Image)
	spans := rand.Perm(int((d.size + spanSize - 1) / spanSize))
	for i, span := range spans {
		if i >= randomSamples && span != 0 {
			continue
		}
		start := int64(span) * spanSize
		search := rbd.DiffIterateConfig{
			Offset:        uint64(start),
			Length:        uint64(min(spanSize, d.size-start)),
			IncludeParent: rbd.IncludeParent,
			WholeObject:   rbd.EnableWholeObject,
			Callback:      addObject,
		}
		if err := errors.Join(driverhost.Allowed(ctx), image.DiffIterate(search)); err != nil {
			return nil, err
		}
	}

	offsets := []int64{0}
	if len(objects) == 0 {
		return offsets, nil
	}
	for range randomSamples {
		object := objects[rand.IntN(len(objects))]    //nolint:gosec // it guards no secret
		sample := rand.Int64N(blockSize / sampleSize) //nolint:gosec // it guards no secret
		offsets = append(offsets, object+sample*sampleSize)
	}
	return offsets, nil
}
