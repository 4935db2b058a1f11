package replica

import (
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// MapLoader returns the object map of a snapshot, or of [cls.Head]. It returns the zero value for a
// map that is missing or invalid.
type MapLoader func(snapshot uint64) (cls.ObjectMap, error)

// Changes says which objects of a replica may differ from the snapshot that a rollback leads to.
// The zero value knows nothing, and includes every object.
//
// Before rbd-mirror writes an object, it marks the object as changed in the map of the write's
// destination: the image, or a user snapshot that the copy carries. Each later mirror snapshot takes
// over the marks of the image. The daemon does not mark a removal, but it removes only objects that
// the same copy has written to a user snapshot.
type Changes struct {
	target  cls.ObjectMap
	head    cls.ObjectMap
	later   []cls.ObjectMap // of the snapshots after the target
	carried []cls.ObjectMap // of the user snapshots whose data the target's own copy may have written into it
}

// RollbackChanges reads the object maps for a plan with an interrupted copy. The snapshots are those of
// the replica. If any map cannot be trusted, the result includes every object.
func RollbackChanges(plan Rollback, snapshots []cls.Snapshot, load MapLoader) (Changes, error) {
	var later, carried []uint64
	for _, s := range snapshots {
		switch {
		case s.ID <= plan.To, s.DriversOrphan():
			// The driver's orphan has no map, and leaves the image's marks alone.
		case s.Orphan():
			// Ceph's own promotion may have replaced the image's map before it crashed.
			return Changes{}, nil
		default:
			later = append(later, s.ID)
		}
	}
	if plan.Older {
		// The record does not say which of these snapshots came with an earlier copy.
		carried = slices.Sorted(maps.Values(plan.LastComplete.Destinations))
		carried = slices.DeleteFunc(carried, func(id uint64) bool { return id == cls.Head })
	}

	var loaded []cls.ObjectMap
	for _, id := range slices.Concat([]uint64{plan.To, cls.Head}, later, carried) {
		m, err := load(id)
		if err != nil || !m.Valid() {
			return Changes{}, err
		}
		loaded = append(loaded, m)
	}
	c := Changes{target: loaded[0], head: loaded[1], later: loaded[2 : 2+len(later)], carried: loaded[2+len(later):]}

	// The daemon removes the objects after the end of a smaller snapshot without any mark.
	hasShrunk := slices.ContainsFunc(c.later, func(m cls.ObjectMap) bool { return m.Len() < c.target.Len() })
	if hasShrunk {
		return Changes{}, nil
	}
	return c, nil
}

// Known reports whether the object maps could be used.
func (c Changes) Known() bool { return c.target.Valid() }

// Include reports whether an object must be rolled back.
func (c Changes) Include(object uint64) bool {
	if !c.Known() || c.target.MayExist(object) != c.head.MayExist(object) {
		return true
	}
	isMarked := func(m cls.ObjectMap) bool {
		state := m.State(object)
		return state == cls.ObjectChanged || state == cls.ObjectPending
	}
	return isMarked(c.head) || slices.ContainsFunc(c.later, isMarked) || slices.ContainsFunc(c.carried, isMarked)
}

// EmptiesImage reports whether the replica has any object, but the snapshot that the rollback leads to is empty.
// The changes must be [Changes.Known].
func (c Changes) EmptiesImage() bool {
	targetHasData := hasObjects(c.target) || slices.ContainsFunc(c.carried, hasObjects)
	return !targetHasData && slices.ContainsFunc(c.later, hasObjects)
}

func hasObjects(m cls.ObjectMap) bool {
	for object := range m.Len() {
		if m.MayExist(object) {
			return true
		}
	}
	return false
}
