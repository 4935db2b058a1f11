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
	sampleSize    = 64 << 10 // bytes in one piece
	randomSamples = 8        // pieces at random places, beside the first
)

// A racer reports whether a write has raced with the snapshot in a piece that the source's snapshot
// has as want. The snapshots of the two sites can differ there, although the replica is sound.
type raceCheck func(at int64, want []byte) (bool, error)

// raceCheckFor takes a piece for raced if the volume no longer has it, or if the replica has it by now.
func (o *drillRun) raceCheckFor(name string) raceCheck {
	return func(at int64, want []byte) (bool, error) {
		unchanged, err := o.from.hasBytesAt(name, at, want)
		if err != nil || !unchanged {
			return err == nil, err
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

// testClone compares pieces of a copy with its source, and writes to it.
func testClone(ctx context.Context, image *rbd.Image, source disk, offsets []int64, racing raceCheck, found *driverhost.DrillCopy) error {
	has, err := diskOf(image)
	if err != nil {
		return err
	}
	differs, err := compareSamples(ctx, has, source, offsets, racing, found)
	if err != nil {
		return fmt.Errorf("compare its copy: %w", err)
	}
	found.Equal = differs < 0 && has.size == source.size
	last := make([]byte, sectorSize) // there, a write seldom needs a copy of the parent's object
	if err = has.read(last, has.size-sectorSize); err == nil {
		_, err = image.WriteAt(last, has.size-sectorSize)
	}
	if err = errors.Join(err, image.Flush()); err != nil {
		return fmt.Errorf("its copy accepts no write: %w", err)
	}
	if found.Writable = true; !found.Equal {
		return damagedAt(max(differs, 0))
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

// compareSamples returns the offset of a piece in which two disks differ, or -1.
func compareSamples(ctx context.Context, has, source disk, offsets []int64, racing raceCheck, found *driverhost.DrillCopy) (differs int64, err error) {
	got, want := make([]byte, sampleSize), make([]byte, sampleSize)
	for _, at := range offsets {
		if err := errors.Join(has.read(got, at), source.read(want, at), driverhost.Allowed(ctx)); err != nil {
			return 0, err
		}
		if found.Compared += sampleSize; bytes.Equal(got, want) {
			continue
		}
		if raced, err := racing(at, want); !raced {
			return at, err
		}
	}
	return -1, nil
}

// sampleOffsets returns the start of an image, and random offsets in objects that hold data. It searches
// only a few spans, because an image without an object map costs one request for each object.
func (d disk) sampleOffsets(ctx context.Context) ([]int64, error) {
	var used []int64
	note := func(offset, _ uint64, _ int, _ any) int { used = append(used, int64(offset)); return 0 }
	image, _ := d.data.(*rbd.Image)
	spans := rand.Perm(int((d.size + spanSize - 1) / spanSize))
	for i, span := range spans {
		if i >= randomSamples && span != 0 {
			continue
		}
		at := int64(span) * spanSize
		err := errors.Join(driverhost.Allowed(ctx), image.DiffIterate(rbd.DiffIterateConfig{
			Offset: uint64(at), Length: uint64(min(spanSize, d.size-at)), IncludeParent: rbd.IncludeParent, WholeObject: rbd.EnableWholeObject, Callback: note,
		}))
		if err != nil {
			return nil, err
		}
	}
	offsets := []int64{0}
	for i := 0; len(used) > 0 && i < randomSamples; i++ {
		offsets = append(offsets, used[rand.IntN(len(used))]+rand.Int64N(blockSize/sampleSize)*sampleSize) //nolint:gosec // it guards no secret
	}
	return offsets, nil
}
