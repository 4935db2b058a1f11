//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// pointCheckWork is about how many bytes of an image one call of CheckPoint compares. The next call continues.
const pointCheckWork = 4 * gib

// CheckPoint implements [driverhost.PointKeeper].
func (d *Driver) CheckPoint(ctx context.Context, req driverhost.PointRequest) (driverhost.PointCheck, error) {
	type outcome struct {
		check driverhost.PointCheck
		err   error
	}
	outcomes := inParallelN(parallelImages, req.Volumes, func(v driverhost.Volume) outcome {
		check, err := d.checkPointOf(ctx, req, v)
		return outcome{check, err}
	})

	all := driverhost.PointCheck{Usable: true}
	var errs []error
	for _, o := range outcomes {
		if o.check.Problem != "" {
			return o.check, nil
		}
		all.Usable = all.Usable && o.check.Usable
		errs = append(errs, o.err)
	}
	if err := errors.Join(errs...); err != nil {
		return driverhost.PointCheck{}, fmt.Errorf("check recovery point %s: %w", req.ID, err)
	}
	return all, nil
}

func (d *Driver) checkPointOf(ctx context.Context, req driverhost.PointRequest, v driverhost.Volume) (driverhost.PointCheck, error) {
	owner, err := d.poolOf(v)
	if err != nil {
		return driverhost.PointCheck{}, err
	}
	home, homeErr := owner.site(req.Site)
	target, targetErr := owner.site(req.Target)
	if err := cmp.Or(homeErr, targetErr); err != nil {
		return driverhost.PointCheck{}, err
	}

	name := owner.imageOf(v)
	snapshot := pointSnapshot(req.ID)
	check, err := compareSites(ctx, home, target, func(from, to *pool, writing sync.Locker) (check driverhost.PointCheck, err error) {
		replicated, err := to.copyNamed(name)
		if err != nil {
			return check, err
		}
		if _, found := userSnapshot(replicated.header.Snapshots, snapshot); !found {
			return from.checkAwaitedPoint(name, snapshot)
		}

		c, err := newComparisonWith(from, replicated, name)
		if err != nil {
			return check, err
		}
		c.writing = writing
		if err := c.checkToken(req.Token); err != nil {
			return check, err
		}
		return c.checkRecoveryPoint(ctx, snapshot)
	})
	switch {
	case errors.Is(err, errCopying), errors.Is(err, errAwaitsRepair), errors.Is(err, replica.ErrIncomplete):
		return driverhost.PointCheck{}, nil
	case err != nil:
		return driverhost.PointCheck{}, fmt.Errorf("%s: %w", name, err)
	}
	return check, nil
}

// checkAwaitedPoint is the check of a point whose snapshot the replica lacks.
func (p *pool) checkAwaitedPoint(name, snapshot string) (driverhost.PointCheck, error) {
	source, err := p.copyNamed(name)
	if _, found := userSnapshot(source.header.Snapshots, snapshot); err != nil || found {
		return driverhost.PointCheck{}, err
	}
	return lacksSnapshot(name, snapshot), nil
}

func lacksSnapshot(name, snapshot string) driverhost.PointCheck {
	return driverhost.PointCheck{Problem: fmt.Sprintf("%s has no snapshot %s", name, snapshot)}
}

// pointComparison compares the snapshot of a recovery point at both sites.
type pointComparison struct {
	*comparison

	history  imageHistory   // of the source
	arrived  []cls.Snapshot // the user snapshots whose data are at the replica
	progress map[string]snapshotProgress
	selected selection
}

func (c *comparison) checkRecoveryPoint(ctx context.Context, snapshot string) (check driverhost.PointCheck, err error) {
	pc := &pointComparison{comparison: c, arrived: c.copiedSnapshots(c.replica.header.Snapshots)}
	original, found := userSnapshot(c.source.header.Snapshots, snapshot)
	if !found {
		return lacksSnapshot(c.name, snapshot), nil
	}
	copied, found := userSnapshot(pc.arrived, snapshot)
	if !found {
		return check, nil
	}
	if err := pc.load(); err != nil {
		return check, err
	}

	key := c.record.pairKey(original.ID, copied.ID)
	state := pc.progress[key]
	if state.Next != volumeDone && !state.Changed {
		state, err = pc.compareAndRepair(ctx, original, copied, state)
		if c.damage != nil {
			return driverhost.PointCheck{Problem: c.name + ": " + c.damage.Error()}, nil //nolint:nilerr // damage is a result
		}
		if err != nil || c.incomplete {
			return check, err
		}
		if err := pc.save(key, state); err != nil {
			return check, err
		}
	}
	if state.Changed {
		return driverhost.PointCheck{Problem: fmt.Sprintf("rbd-mirror has not copied %s@%s exactly", c.name, snapshot)}, nil
	}
	return driverhost.PointCheck{Usable: state.Next == volumeDone}, nil
}

func (pc *pointComparison) load() (err error) {
	if pc.history, err = pc.source.history(); err != nil {
		return err
	}
	pc.progress = map[string]snapshotProgress{}
	return pc.replica.readJSON(pointsKey, &pc.progress)
}

// keyOf returns the key in the progress for a snapshot of the source, or "" if it has not arrived.
func (pc *pointComparison) keyOf(original cls.Snapshot) string {
	copied, found := userSnapshot(pc.arrived, original.Name)
	if !found || original.Namespace != cls.NamespaceUser {
		return ""
	}
	return pc.record.pairKey(original.ID, copied.ID)
}

// save records the progress of a point, and drops that of removed ones.
func (pc *pointComparison) save(key string, state snapshotProgress) error {
	existing := map[string]bool{}
	for _, s := range pc.history.all {
		existing[pc.keyOf(s)] = true
	}
	maps.DeleteFunc(pc.progress, func(key string, _ snapshotProgress) bool { return !existing[key] })
	pc.progress[key] = state
	return pc.replica.writeJSON(pointsKey, pc.progress)
}

// compareAndRepair continues the comparison of a point. After a difference it repairs the replica. That also
// repairs the point where the two still share an object, and keeps the damage out of the next point.
func (pc *pointComparison) compareAndRepair(ctx context.Context, original, copied cls.Snapshot, before snapshotProgress) (snapshotProgress, error) {
	pc.repair = true
	pc.recent = true
	compare := func() (snapshotProgress, error) {
		pc.maxWork = pc.work + pointCheckWork
		return pc.compareSnapshot(ctx, original, copied, before, func(pt point) (_ selection, err error) {
			pc.selected, err = pc.changesSinceEqualPoint(ctx, pt)
			return pc.selected, err
		})
	}
	state, err := compare()
	if !errors.Is(err, errAwaitsRepair) && (err != nil || !state.Changed) {
		return state, err
	}

	pc.maxWork = pc.work + pointCheckWork
	if _, err := pc.compareAtLatestPoint(ctx, before.Next, pc.selected); err != nil {
		return before, err
	}
	pc.incomplete = false // only the point's own objects count
	return compare()
}

// changesSinceEqualPoint selects the objects that have changed since the newest earlier point that was found equal.
func (pc *pointComparison) changesSinceEqualPoint(ctx context.Context, pt point) (selection, error) {
	for _, s := range slices.Backward(pc.history.all) {
		if s.ID >= pt.source.Snapshot || pc.progress[pc.keyOf(s)] != (snapshotProgress{Next: volumeDone}) {
			continue
		}
		changes, err := pc.history.mapsBetween(ctx, s.ID, pt.source.Snapshot)
		if err != nil || changes == nil || !pt.replica.objectMap.Valid() {
			return allObjects, err
		}

		// rbd-mirror builds the map of each snapshot anew, and may leave any object out.
		objects := replica.ObjectsToCompare(changes, pt.replica.objectMap)
		for object := range pt.source.Layout.Objects {
			if pt.replica.hides(object) && !pt.source.hides(object) {
				objects = append(objects, object)
			}
		}
		slices.Sort(objects)
		return someObjects(slices.Compact(objects)), nil
	}
	return allObjects, nil
}
