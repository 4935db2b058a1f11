//go:build ceph

package rbd

import (
	"context"
	"errors"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost/internal/cephcost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// A quick pass asks only about the objects that librbd has recorded as changed. It would miss a write into the
// replica, or one by a client without the image's lock. So it also sweeps a few other objects each time, and no
// failover relies on it.

// changeMark is a moment in the life of a source image.
type changeMark struct {
	Snapshot uint64       `json:"snapshot,omitempty"` // with snapshot mirroring
	Journal  cls.Position `json:"journal,omitzero"`
}

// quickProgress is what the quick passes over a replica remember.
type quickProgress struct {
	Source   string      `json:"source"`             // id of the image that the marks belong to
	Baseline *changeMark `json:"baseline,omitempty"` // where the last pass began that left no difference
	Next     *changeMark `json:"next,omitempty"`     // where the pass in progress began; nil once it is flawed
	Reached  uint64      `json:"reached,omitempty"`  // the object at which that pass continues
	Sweep    uint64      `json:"sweep,omitempty"`    // the object at which the sweep continues
}

// quickPass is one call of a quick pass.
type quickPass struct {
	*comparison
	quickProgress

	journal   cls.Position // at the start of the call
	sweepEnd  uint64
	snapshots []cls.Snapshot // of the source, at the last point

	selected   selection
	selectedAt uint64 // the snapshot of the source
	err        error  // of the last selection
}

// compareQuickly is [comparison.compareVolume] for the changes since the last quick pass that left no difference.
func (c *comparison) compareQuickly(ctx context.Context, first uint64) (uint64, error) {
	q := &quickPass{comparison: c}
	if err := c.replica.readJSON(quickKey, &q.quickProgress); err != nil {
		return first, err
	}
	if q.Source != c.source.id {
		q.quickProgress = quickProgress{Source: c.source.id}
	}
	if c.mode == Journal {
		journal, err := c.source.p.classes().Journal(c.source.id)
		if err != nil {
			return first, err
		}
		q.journal = journal.Image
	}
	if first == 0 || first != q.Reached {
		q.Next = nil
	}

	next, err := c.compareVolume(ctx, first, func(pt point, from uint64) ([]uint64, uint64) {
		if q.selected == nil || q.selectedAt != pt.source.Snapshot {
			q.enter(pt, first)
		}
		return q.selected(pt, from)
	})
	if err := errors.Join(err, q.err); err != nil {
		return first, err
	}
	return next, q.save(next)
}

// enter chooses the objects for a point. The first point of a pass becomes the next baseline.
func (q *quickPass) enter(pt point, first uint64) {
	beginsPass := first == 0 && q.selected == nil
	q.selectedAt = pt.source.Snapshot
	var swept []uint64
	swept, q.sweepEnd = pt.candidates(q.Sweep, cephcost.SweptObjects)
	if q.sweepEnd >= pt.source.Layout.Objects {
		q.sweepEnd = 0
	}

	// A journal tells only whether anything was written, because Ceph trims its entries once they are replayed.
	mark := changeMark{Journal: q.journal}
	changes := lastChanges{known: q.Baseline != nil && *q.Baseline == mark}
	if q.mode == Snapshot {
		mark = changeMark{Snapshot: pt.source.Snapshot}
		changes = q.markedObjects(pt)
	}
	changes.objects = slices.Compact(slices.Sorted(slices.Values(append(changes.objects, swept...))))
	q.selected = changes.selection()

	if beginsPass {
		q.Next = &mark
		q.err = q.retain()
	}
}

// markedObjects returns the objects that a copy may have changed since the baseline.
func (q *quickPass) markedObjects(pt point) lastChanges {
	const tries = 3 // Ceph may remove a snapshot between two requests
	for range tries {
		maps, err := q.mapsSinceBaseline(pt)
		if cephCode(err) == codeNotFound {
			continue
		}
		if err != nil || maps == nil {
			break
		}
		return lastChanges{known: true, objects: replica.ObjectsToCompare(maps, pt.replica.objectMap)}
	}
	return lastChanges{}
}

// mapsSinceBaseline returns the object maps of the source from the baseline to the point, or nil if they do not
// tell the changes. It reads the oldest first, because the next map takes over the marks of a removed snapshot.
// For that reason it also reads the map of the point again.
func (q *quickPass) mapsSinceBaseline(pt point) (maps []cls.ObjectMap, err error) {
	if q.snapshots, err = q.source.snapshots(); err != nil {
		return nil, err
	}
	if q.Baseline == nil || q.Baseline.Snapshot > pt.source.Snapshot {
		return nil, nil
	}
	if !isIntact(q.snapshots, q.Baseline.Snapshot) || !isIntact(q.snapshots, pt.source.Snapshot) {
		return nil, nil
	}

	for _, s := range q.snapshots {
		if s.ID < q.Baseline.Snapshot || s.ID > pt.source.Snapshot {
			continue
		}
		objectMap, err := q.source.p.classes().ObjectMap(q.source.id, s.ID)
		if cephCode(err) == codeNotFound && s.Namespace == cls.NamespaceTrash {
			continue
		}
		if err != nil {
			return nil, err
		}
		maps = append(maps, objectMap)
	}

	if !pt.replica.objectMap.Valid() || slices.ContainsFunc(maps, func(m cls.ObjectMap) bool { return !m.Valid() }) {
		return nil, nil
	}
	return maps, nil
}

// retain keeps the snapshots of both marks, and releases all others.
func (q *quickPass) retain() error {
	var ids []uint64
	for _, mark := range []*changeMark{q.Baseline, q.Next} {
		if mark != nil {
			ids = append(ids, mark.Snapshot)
		}
	}
	return q.source.retainBaselines(q.snapshots, ids...)
}

// save records the end of a call. A crash before the release of the old baseline leaves that to the next pass.
func (q *quickPass) save(next uint64) error {
	q.Reached = next
	if q.damage != nil || q.incomplete {
		q.Next = nil
	}
	if next == volumeDone && q.selected != nil {
		q.Sweep = q.sweepEnd
	}
	if next == volumeDone && q.Next != nil {
		q.Baseline = q.Next
		q.Next = nil
	}
	if err := q.replica.writeJSON(quickKey, q.quickProgress); err != nil || next != volumeDone {
		return err
	}
	return q.retain()
}
