//go:build ceph

package rbd

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// This file finds what has changed in an image since a recovery point.

// imageHistory is an image with its snapshots.
type imageHistory struct {
	imageCopy

	all []cls.Snapshot
	// rolledBack says that Nova may have rolled the image back. librbd then restores an older object map.
	rolledBack bool
	// orphan is the snapshot of the last [rollback], or 0. It has no object map, so the marks of the snapshot
	// before it are lost with that one.
	orphan uint64
}

func (p *pool) readHistory(image *rbd.Image) (imageHistory, error) {
	c, err := p.copyOf(image)
	if err != nil {
		return imageHistory{}, err
	}
	return c.history()
}

// history completes what the image's header has told.
func (c imageCopy) history() (imageHistory, error) {
	h := imageHistory{imageCopy: c, all: c.header.Snapshots}
	_, resizing := userSnapshot(h.all, resizeSnapshot)
	h.rolledBack = c.p.isNovaPool && (resizing || c.header.Metadata[rollbackKey] != "")

	attributes, err := c.p.io.ListXattrs(cls.Header(c.id))
	h.orphan, _ = strconv.ParseUint(string(attributes[orphanAttribute]), 10, 64) // most images lack the attribute
	return h, err
}

// listTries is how often a series of requests is repeated because Ceph has added or removed a snapshot meanwhile.
const listTries = 5

// settledSnapshots is [imageCopy.snapshots] for an image from which Ceph may remove one at any time.
func (c imageCopy) settledSnapshots() (all []cls.Snapshot, err error) {
	for range listTries {
		if all, err = c.snapshots(); cephCode(err) != codeNotFound {
			break
		}
	}
	return all, err
}

// errMapsMoved means that marks may have moved to another object map while the maps were read.
var errMapsMoved = errors.New("the snapshots have changed")

// mapsBetween returns the object maps from one snapshot to another, or to [cls.Head]. It returns nil if they
// do not tell the changes.
func (h imageHistory) mapsBetween(ctx context.Context, first, last uint64) ([]cls.ObjectMap, error) {
	if h.rolledBack || h.hasLostMarks(first) {
		return nil, nil
	}
	snapshots := h.all
	for range listTries {
		maps, later, err := h.readMaps(ctx, snapshots, first, last)
		if errors.Is(err, errMapsMoved) {
			snapshots = later
			continue
		}
		if err != nil || slices.ContainsFunc(maps, func(m cls.ObjectMap) bool { return !m.Valid() }) {
			return nil, err
		}
		return maps, nil
	}
	return nil, nil
}

// hasLostMarks reports whether a snapshot after first was removed right before the orphan.
func (h imageHistory) hasLostMarks(first uint64) bool {
	if h.orphan < first {
		return false
	}
	i := slices.IndexFunc(h.all, func(s cls.Snapshot) bool { return s.ID == h.orphan })
	return i < 1 || h.all[i-1].Namespace != cls.NamespaceMirror
}

// readMaps reads the oldest map first, because the next one takes over the marks of a removed snapshot. It also
// returns the snapshots as they are afterwards.
func (h imageHistory) readMaps(ctx context.Context, snapshots []cls.Snapshot, first, last uint64) (maps []cls.ObjectMap, later []cls.Snapshot, err error) {
	var ids, missing []uint64
	for _, s := range snapshots {
		if s.ID >= first && s.ID < last && !s.DriversOrphan() {
			ids = append(ids, s.ID)
		}
	}

	for _, id := range append(ids, last) {
		m, err := h.objectMapAt(id)
		switch {
		case err == nil:
			maps = append(maps, m)
			driverhost.ReportProgress(ctx)
		case cephCode(err) == codeNotFound:
			missing = append(missing, id)
		case cephCode(err) == codeInvalid: // the map is corrupt
			maps = append(maps, cls.ObjectMap{})
		default:
			return nil, nil, err
		}
	}

	// A new snapshot takes over the marks of the image. It is listed before it has its map.
	if later, err = h.settledSnapshots(); err != nil {
		return nil, nil, err
	}
	isNeeded := func(id uint64) bool { return id == first || id == last || isIntact(later, id) }
	if slices.ContainsFunc(missing, isNeeded) || !isIntact(later, first) || (last == cls.Head && newestID(later) > newestID(snapshots)) {
		return nil, later, errMapsMoved
	}
	return maps, later, nil
}

// imageChanges finds the objects of an image that differ from a snapshot.
//
// The object maps give the candidates, and the objects' versions decide. At a replica, the maps alone would
// also name the objects that were written just before the snapshot.
type imageChanges struct {
	then, now  content // of the snapshot, and of the image; only set if there are candidates
	candidates []uint64
}

// changedObject is an object of an image that may differ from a snapshot.
type changedObject struct {
	number    uint64
	then, now replica.Object // as librbd sees them
	hidden    bool           // it has data that librbd does not read, until a write enters it into the object map
}

func (h imageHistory) changesSince(ctx context.Context, snapshot uint64) (c imageChanges, err error) {
	maps, err := h.mapsBetween(ctx, snapshot, cls.Head)
	if err != nil {
		return c, err
	}
	if maps == nil {
		return h.allocatedAsChanges(snapshot)
	}

	c.candidates = replica.ChangedObjects(maps)
	if len(c.candidates) == 0 {
		return c, nil
	}
	c.then = content{Objects: h.objectsAt(snapshot), objectMap: maps[0]}
	c.now = content{Objects: h.objectsAt(cls.Head), objectMap: maps[len(maps)-1]}
	if c.then.Layout, err = h.p.classes().Layout(h.id, snapshot); err != nil {
		return c, err
	}
	c.now.Layout, err = h.p.classes().Layout(h.id, cls.Head)
	return c, err
}

// allocatedAsChanges takes all objects for candidates that the snapshot or the image may have.
func (h imageHistory) allocatedAsChanges(snapshot uint64) (c imageChanges, err error) {
	if c.then, err = h.contentAt(snapshot); err != nil {
		return c, err
	}
	if c.now, err = h.contentAt(cls.Head); err != nil {
		return c, err
	}
	for object := range max(c.then.Layout.Objects, c.now.Layout.Objects) {
		if c.then.objectMap.MayExist(object) || c.now.objectMap.MayExist(object) {
			c.candidates = append(c.candidates, object)
		}
	}
	return c, nil
}

// forEach calls do with batches of the changed objects, until do returns false.
func (c imageChanges) forEach(ctx context.Context, do func([]changedObject) (more bool, err error)) error {
	for batch := range slices.Chunk(c.candidates, statsAtOnce) {
		changed, err := c.changedAmong(batch)
		if err := errors.Join(err, driverhost.Allowed(ctx)); err != nil {
			return err
		}
		driverhost.ReportProgress(ctx)
		if len(changed) == 0 {
			continue
		}
		if more, err := do(changed); err != nil || !more {
			return err
		}
	}
	return nil
}

func (c imageChanges) changedAmong(objects []uint64) (changed []changedObject, err error) {
	pairs, err := statPairs(point{source: c.then, replica: c.now}, objects)
	for _, pair := range pairs {
		object := changedObject{number: pair.number, then: pair.Source, now: pair.Replica}
		object.hidden = object.now.Exists && !c.now.objectMap.MayExist(object.number)
		if object.hidden {
			object.now = replica.Object{}
		}
		if object.then.Exists != object.now.Exists || object.then.Version != object.now.Version {
			changed = append(changed, object)
		}
	}
	return changed, err
}
