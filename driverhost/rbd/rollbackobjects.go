//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// rollbackBatch is how many objects are rolled back between two updates of the object map.
const rollbackBatch = 256

// mapLoader returns the loader for the object maps of an image.
func (p *pool) mapLoader(ctx context.Context, imageID string) replica.MapLoader {
	return func(snapshot uint64) (cls.ObjectMap, error) {
		m, err := p.classes().ObjectMap(imageID, snapshot)
		if c := cephCode(err); c == codeNotFound || c == codeInvalid { // the map is missing or corrupt
			return cls.ObjectMap{}, nil
		}
		if err == nil {
			driverhost.ReportProgress(ctx)
		}
		return m, err
	}
}

// objectRollback rolls back the objects of a replica, and keeps its object map true. librbd can roll
// an image back only to a user snapshot, and its rebuild of the map would visit every object.
type objectRollback struct {
	rollback

	prefix  string
	changes replica.Changes
	headMap cls.ObjectMap // as it was before the rollback
}

// restoreObjects rolls back each object that may have changed. The caller holds the exclusive lock.
func (r rollback) restoreObjects(ctx context.Context, image *rbd.Image) error {
	// The snapshot to return to must still exist, and the rollback must not change any snapshot.
	snapshots, err := r.p.classes().Snapshots(r.imageID)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(snapshots, func(s cls.Snapshot) bool { return s.ID == r.plan.To }) {
		return errors.New("rbd-mirror has removed the snapshot")
	}
	if err := native.PreserveSnapshots(r.data, snapshots); err != nil {
		return err
	}
	layout, err := image.Stat()
	if err != nil {
		return err
	}

	// Find the objects that the interrupted copy may have changed.
	o := objectRollback{rollback: r}
	if o.prefix, err = r.p.classes().ObjectPrefix(r.imageID); err != nil { // the one in layout may be truncated
		return err
	}
	load := r.p.mapLoader(ctx, r.imageID)
	if o.changes, err = replica.RollbackChanges(r.plan, snapshots, load); err != nil {
		return err
	}
	if o.headMap, err = load(cls.Head); err != nil {
		return err
	}
	if !o.changes.Known() {
		r.log.Warn("object maps do not show what has changed, rolling back every object", "image", image.GetName(), "objects", layout.Num_objs)
	}

	if !o.headMap.Valid() {
		if err := o.invalidateMap(ctx, image); err != nil {
			return fmt.Errorf("invalidate the object map: %w", err)
		}
	}
	return o.restoreAll(ctx, layout.Num_objs)
}

// invalidateMap makes librbd ignore a map that the rollback cannot update. librbd still believes a
// map if only its record of changes is flagged as invalid.
func (o objectRollback) invalidateMap(ctx context.Context, image *rbd.Image) error {
	features, err := image.GetFeatures()
	if err != nil || features&rbd.FeatureObjectMap == 0 {
		return err
	}
	if err := driverhost.Allowed(ctx); err != nil {
		return err
	}
	return native.Write(o.p.io, cls.Header(o.imageID), nil, cls.InvalidateObjectMap())
}

func (o objectRollback) restoreAll(ctx context.Context, count uint64) error {
	var batch []uint64
	for object := range count {
		if !o.changes.Include(object) {
			continue
		}
		batch = append(batch, object)
		if len(batch) < rollbackBatch {
			continue
		}
		if err := o.restoreBatch(ctx, batch); err != nil {
			return err
		}
		batch = nil
	}
	return o.restoreBatch(ctx, batch)
}

// restoreBatch updates the map after the objects, so a crash loses no mark of an object that
// still has to be rolled back.
func (o objectRollback) restoreBatch(ctx context.Context, objects []uint64) error {
	restore := withProgress(ctx, func(name string) error { return native.RollBack(o.data, name, o.plan.To) })
	if err := cmp.Or(inParallel(o.namesOf(objects), restore)...); err != nil {
		return fmt.Errorf("roll back an object: %w", err)
	}

	// The state "changed" is true whether the object exists or not. An invalid map has no other.
	unmarked := slices.DeleteFunc(objects, func(object uint64) bool { return o.headMap.State(object) == cls.ObjectChanged })
	updates, err := o.mapUpdates(ctx, unmarked)
	if err != nil {
		return err
	}

	// An update rewrites a whole block of the map, and would not see others in the same transaction.
	for _, u := range updates {
		write := withProgress(ctx, func(name string) error {
			return native.Write(o.p.io, name, nil, cls.SetObjectStates(u.first, u.end, u.state))
		})
		if err := write(cls.ObjectMapName(o.imageID, cls.Head)); err != nil {
			return fmt.Errorf("update the object map: %w", err)
		}
	}
	return nil
}

// mapUpdate is the new state of the objects from first up to, but not including, end.
type mapUpdate struct {
	first, end uint64
	state      cls.ObjectState
}

// mapUpdates asks the OSDs which objects exist now. The snapshot's map cannot tell, because it lacks
// the objects that rbd-mirror has written into the snapshot afterwards.
func (o objectRollback) mapUpdates(ctx context.Context, objects []uint64) ([]mapUpdate, error) {
	errs := inParallel(o.namesOf(objects), func(name string) error {
		_, err := o.data.Stat(name)
		return err
	})
	driverhost.ReportProgress(ctx)

	var updates []mapUpdate
	for i, object := range objects {
		state := cls.ObjectChanged
		if cephCode(errs[i]) == codeNotFound {
			state = cls.ObjectAbsent
		} else if errs[i] != nil {
			return nil, fmt.Errorf("look up object %d: %w", object, errs[i])
		}
		if o.headMap.State(object) == state {
			continue
		}
		if last := len(updates) - 1; last >= 0 && updates[last].end == object && updates[last].state == state {
			updates[last].end++
		} else {
			updates = append(updates, mapUpdate{first: object, end: object + 1, state: state})
		}
	}
	return updates, nil
}

func (o objectRollback) namesOf(objects []uint64) []string {
	names := make([]string, len(objects))
	for i, object := range objects {
		names[i] = fmt.Sprintf("%s.%016x", o.prefix, object)
	}
	return names
}
