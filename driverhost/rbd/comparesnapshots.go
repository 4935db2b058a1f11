//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// errAwaitsRepair means that a snapshot shares a damaged object with the replica, whose repair
// will repair the snapshot too.
var errAwaitsRepair = errors.New("the snapshot awaits the repair of its volume")

// compareSnapshots compares the tenants' snapshots, until it is done or has reached maxWork. A snapshot never
// changes, so it is compared once. It returns the ids of all that are known to differ.
func (c *comparison) compareSnapshots(ctx context.Context) (changed []string, done bool, err error) {
	atReplica, err := c.replica.snapshots()
	if err != nil {
		return nil, false, err
	}
	atSource, err := c.source.snapshots()
	if err != nil {
		return nil, false, err
	}

	done = true
	progress := map[string]snapshotProgress{}
	for _, copied := range c.copiedSnapshots(atReplica) {
		id := c.source.p.snapshotID(copied.Name)
		original, found := userSnapshot(atSource, copied.Name)
		if id == "" || !found {
			continue
		}

		key := c.record.pairKey(original.ID, copied.ID)
		state, err := c.compareSnapshot(ctx, original, copied, c.record.snapshots[key], func(point) (selection, error) { return allObjects, nil })
		switch {
		case errors.Is(err, errAwaitsRepair):
			c.incomplete = true
		case errors.Is(err, errCopying), cephCode(err) == codeNotFound:
			continue // it is being deleted
		case err != nil:
			return nil, false, fmt.Errorf("compare snapshot %s: %w", copied.Name, err)
		case state.Next != volumeDone:
			done = false
		default:
			c.comparedSnapshots = append(c.comparedSnapshots, copied.Name)
		}

		progress[key] = state
		if state.Changed {
			changed = append(changed, id)
		}
	}

	return changed, done, c.record.saveSnapshots(progress)
}

// copiedSnapshots returns the user snapshots whose data are at the replica.
func (c *comparison) copiedSnapshots(snapshots []cls.Snapshot) []cls.Snapshot {
	lastComplete := cls.Head
	if c.mode == Snapshot {
		plan, _ := replica.PlanRollback(snapshots) // without a plan, none has arrived
		lastComplete = plan.LastComplete.ID
	}
	var arrived []cls.Snapshot
	for _, s := range snapshots {
		if s.Namespace == cls.NamespaceUser && s.ID < lastComplete {
			arrived = append(arrived, s)
		}
	}
	return arrived
}

// compareSnapshot continues the comparison of one snapshot, in the objects that choose returns.
func (c *comparison) compareSnapshot(
	ctx context.Context, original, copied cls.Snapshot, state snapshotProgress, choose func(point) (selection, error),
) (snapshotProgress, error) {
	if state.Next == volumeDone || c.work >= c.maxWork {
		return state, nil
	}

	pt, err := c.pointAt(original.ID, copied.ID, nil)
	if err != nil {
		return state, err
	}
	pt.ofSnapshot = true
	selected, err := choose(pt)
	if err != nil {
		return state, err
	}

	c.snapshotDiffers = state.Changed
	state.Next, err = c.compareFrom(ctx, pt, state.Next, selected)
	state.Changed = c.snapshotDiffers
	if state.Next >= pt.source.Layout.Objects {
		state.Next = volumeDone
	}
	return state, err
}

// resolveSnapshot notes that an object of a snapshot differs.
func (c *comparison) resolveSnapshot(pt point, pair objectPair) error {
	if pt.replica.hides(pair.number) && replica.Compare(pair.Source, replica.Object{}, pt.source.Clone).Empty() {
		return nil
	}
	volume, err := c.volumePoint()
	if errors.Is(err, errCopying) || cephCode(err) == codeNotFound {
		return errAwaitsRepair
	}
	if err != nil {
		return err
	}
	now, err := statPairs(volume, []uint64{pair.number})
	if err != nil {
		return err
	}
	if now[0].Source.Version == pair.Source.Version && now[0].Replica.Version == pair.Replica.Version {
		return errAwaitsRepair
	}
	c.snapshotDiffers = true
	return nil
}
