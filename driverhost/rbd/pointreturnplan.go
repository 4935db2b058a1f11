//go:build ceph

package rbd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// This file finds the extents in which an image differs from a recovery point, and writes them back.

const (
	// returnsAtOnce is how many objects of an image are restored at a time.
	returnsAtOnce = 8
	// returnPiece is the most that one request reads. returnChunk is the unit in which differences are written, and
	// extents that are closer together are read as one.
	returnPiece = 1 << 20
	returnChunk = 16 << 10
	// maxPlannedExtents bounds the memory of a plan. Each further object gets one extent that covers all its changes.
	maxPlannedExtents = 1 << 16
	// allCandidates makes a plan complete.
	allCandidates = math.MaxInt
)

// returnPlan lists where an image may differ from a snapshot.
type returnPlan struct {
	imageChanges

	striping replica.Striping
	objects  []plannedObject
	writes   writeAmount // at most
}

type plannedObject struct {
	changedObject

	extents []replica.Extent // within the object
}

// writeAmount is how much a return writes.
type writeAmount struct{ bytes, objects uint64 }

func (a writeAmount) minus(done writeAmount) writeAmount {
	return writeAmount{bytes: a.bytes - min(done.bytes, a.bytes), objects: a.objects - min(done.objects, a.objects)}
}

// planReturn changes nothing. If more than limit objects may have changed, it looks at an even sample of them, and
// extrapolates the writes. Such a plan is only an estimate.
func (h imageHistory) planReturn(ctx context.Context, image *rbd.Image, snapshot cls.Snapshot, limit int) (plan returnPlan, err error) {
	if plan.imageChanges, err = h.changesSince(ctx, snapshot.ID); err != nil || len(plan.candidates) == 0 {
		return plan, err
	}
	unit, unitErr := image.GetStripeUnit()
	count, countErr := image.GetStripeCount()
	if err := cmp.Or(unitErr, countErr); err != nil {
		return plan, err
	}
	plan.striping = replica.Striping{ObjectSize: plan.now.ObjectSize, Unit: unit, Count: count}

	all := len(plan.candidates)
	plan.candidates = evenSample(plan.candidates, limit)

	planned := 0
	err = plan.forEach(ctx, func(changed []changedObject) (bool, error) {
		type outcome struct {
			object plannedObject
			err    error
		}
		outcomes := inParallelN(parallelImages, changed, func(object changedObject) outcome {
			extents, err := h.changedExtents(image, snapshot.Name, &plan, object)
			return outcome{plannedObject{object, extents}, err}
		})
		for _, o := range outcomes {
			if o.err != nil {
				return false, fmt.Errorf("list the changes of object %d: %w", o.object.number, o.err)
			}
			planned += len(o.object.extents)
			plan.add(o.object, planned)
		}
		return true, nil
	})

	scale := float64(all) / float64(len(plan.candidates))
	plan.writes.bytes = uint64(scale * float64(plan.writes.bytes))
	plan.writes.objects = uint64(scale * float64(plan.writes.objects))
	return plan, err
}

// evenSample returns at most limit of the objects.
func evenSample(objects []uint64, limit int) []uint64 {
	if len(objects) <= limit {
		return objects
	}
	sample := make([]uint64, limit)
	for i := range sample {
		sample[i] = objects[i*len(objects)/limit]
	}
	return sample
}

// add adds an object. planned is the number of extents so far.
func (plan *returnPlan) add(object plannedObject, planned int) {
	plan.writes.objects++
	for _, e := range object.extents {
		plan.writes.bytes += e.Len()
	}
	if planned > maxPlannedExtents {
		object.extents = replica.MergeExtents(object.extents, plan.striping.ObjectSize)
	}
	plan.objects = append(plan.objects, object)
}

// changedExtents returns the parts of an object that may differ from a snapshot. The OSD records which ranges each
// snapshot of an object shares with the next, and librbd's diff reads that record.
func (h imageHistory) changedExtents(image *rbd.Image, snapshot string, plan *returnPlan, object changedObject) ([]replica.Extent, error) {
	inBoth := object.then.Exists && object.now.Exists
	showsParent := !inBoth && (plan.then.Clone || plan.now.Clone)
	if object.hidden || showsParent {
		return []replica.Extent{{End: plan.striping.ObjectSize}}, nil
	}

	// The record does not show a rollback to an earlier snapshot, and librbd lists nothing beyond the image's end.
	shorter := min(object.then.Size, object.now.Size)
	longer := max(object.then.Size, object.now.Size)
	all := []replica.Extent{{End: longer}}
	if !inBoth || h.rolledBack || plan.now.Size < plan.then.Size {
		return all, nil
	}

	// Some releases of librbd omit the part that a discard has cut off the object's end.
	extents := []replica.Extent{{Start: shorter, End: longer}}
	add := func(offset, length uint64, _ int, _ any) int {
		extents = append(extents, plan.striping.InObject(object.number, replica.Extent{Start: offset, End: offset + length}))
		return 0
	}
	set := plan.striping.SetOf(object.number)
	set.End = min(set.End, plan.now.Size)
	if err := image.DiffIterate(rbd.DiffIterateConfig{SnapName: snapshot, Offset: set.Start, Length: set.Len(), Callback: add}); err != nil {
		return nil, err
	}

	// The versions differ, so an empty diff is not believed.
	if extents = replica.MergeExtents(extents, returnChunk); len(extents) == 0 {
		return all, nil
	}
	return extents, nil
}

// writePoint carries out the plan.
func (r *returningImage) writePoint(ctx context.Context, reserved *reservation) error {
	w := pointWriter{image: r.image, plan: &r.plan, reserved: reserved}
	if err := w.undoShrinking(r.point); err != nil {
		return err
	}
	if !r.plan.then.Clone {
		return w.restoreAll(ctx)
	}
	return viewSnapshot(r.p.io, r.name, r.point, func(point disk) error {
		w.parent = point
		return w.restoreAll(ctx)
	})
}

// pointWriter writes the data of a snapshot to its image.
type pointWriter struct {
	image    *rbd.Image
	plan     *returnPlan
	reserved *reservation
	size     uint64 // of the image
	// parent has the data of the objects that the snapshot lacks. It is empty unless the snapshot is that of a clone.
	parent disk
}

// undoShrinking gives the image at least the size of the snapshot. Nova's revert of a resize shrinks it.
func (w *pointWriter) undoShrinking(snapshot string) error {
	size, sizeErr := w.image.GetSize()
	snapshots, listErr := w.image.GetSnapshotNames()
	if err := cmp.Or(sizeErr, listErr); err != nil {
		return err
	}
	w.size = size
	for _, s := range snapshots {
		if s.Name == snapshot && s.Size > size {
			w.size = s.Size
			return w.image.Resize(s.Size)
		}
	}
	return nil
}

func (w *pointWriter) restoreAll(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	errs := inParallelN(returnsAtOnce, w.plan.objects, func(object plannedObject) error {
		err := w.restoreObject(ctx, object)
		if err == nil && object.hidden {
			err = w.restoreObject(ctx, object) // the first pass has uncovered other data
		}
		if err != nil {
			stop(err)
		}
		return err
	})
	return cmp.Or(errs...)
}

func (w *pointWriter) restoreObject(ctx context.Context, object plannedObject) error {
	for _, extent := range object.extents {
		for _, piece := range w.plan.striping.Pieces(extent, returnPiece) {
			if err := driverhost.Allowed(ctx); err != nil {
				return err
			}
			if err := w.reserved.renew(); err != nil {
				return err
			}
			if err := w.restorePiece(object, piece); err != nil {
				return err
			}
		}
	}
	driverhost.ReportProgress(ctx)
	return nil
}

// restorePiece writes only what differs, so a repeated call skips what is done.
func (w *pointWriter) restorePiece(object plannedObject, piece replica.Extent) error {
	at := w.plan.striping.InImage(object.number, piece.Start)
	if at >= w.size {
		return nil
	}
	piece.End = min(piece.End, piece.Start+w.size-at)

	current := make([]byte, piece.Len())
	_, currentErr := w.image.ReadAt(current, int64(at))
	wanted, wantedErr := w.readPoint(object, piece, at)
	if err := errors.Join(currentErr, wantedErr); err != nil {
		return fmt.Errorf("read at byte %d: %w", at, err)
	}
	return w.writeChunks(current, wanted, int64(at))
}

// readPoint returns what the snapshot has in a piece of an object, which is at an offset of the image. It reads the
// object itself, because opening the snapshot would take more requests than most returns make.
func (w *pointWriter) readPoint(object plannedObject, piece replica.Extent, at uint64) ([]byte, error) {
	if !object.then.Exists {
		data := make([]byte, piece.Len())
		return data, w.parent.read(data, int64(at))
	}

	data, err := w.plan.then.Read(object.number, piece.Start, piece.Len())
	if err != nil {
		return nil, err
	}
	beforeEnd := w.plan.then.Size - min(at, w.plan.then.Size)
	clear(data[min(beforeEnd, piece.Len()):])
	return data, nil
}

// writeChunks writes each run of chunks that differ. It writes zeros too, because snapshot mirroring misses a discard.
func (w *pointWriter) writeChunks(current, wanted []byte, at int64) error {
	differs := func(offset int) bool {
		end := min(offset+returnChunk, len(wanted))
		return offset < end && !bytes.Equal(current[offset:end], wanted[offset:end])
	}

	for first := 0; first < len(wanted); first += returnChunk {
		end := first
		for differs(end) {
			end += returnChunk
		}
		if end == first {
			continue
		}
		if _, err := w.image.WriteAt(wanted[first:min(end, len(wanted))], at+int64(first)); err != nil {
			return fmt.Errorf("write at byte %d: %w", at+int64(first), err)
		}
		first = end
	}
	return nil
}
