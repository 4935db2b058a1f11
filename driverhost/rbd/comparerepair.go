//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

func (c *comparison) damageError(detail string) error {
	pool, _ := c.replica.p.io.GetPoolName() // the advice is clear without it
	return fmt.Errorf("its replica is damaged: %s: run rbd mirror image resync %s/%s at the target", detail, pool, c.name)
}

// offsetOf returns where a difference begins in the volume, if the image is not striped.
func offsetOf(pt point, pair objectPair) uint64 {
	offset := pair.number * pt.source.ObjectSize
	if len(pair.Chunks) > 0 {
		offset += uint64(pair.Chunks[0]) * replica.ChunkSize
	}
	return offset
}

func (c *comparison) noteDamage(pt point, pair objectPair) {
	if c.damage == nil {
		c.damage = c.damageError(fmt.Sprintf("it differs from the volume near byte %d", offsetOf(pt, pair)))
	}
}

// acceptEqual records an object whose bytes are equal. librbd must also be able to see them: after a
// discard at the start of an object, rbd-mirror leaves the object out of a snapshot's map.
func (c *comparison) acceptEqual(ctx context.Context, pt point, pair objectPair, known *fingerprints) error {
	unmapped, err := c.isUnmapped(pt, pair)
	if err != nil {
		return err
	}

	if unmapped && !c.repair && pt.ofSnapshot {
		return errAwaitsRepair
	}
	if unmapped && !c.repair {
		c.noteDamage(pt, pair)
		return nil
	}

	// A repair only has to enter the object into the replica's object maps.
	if unmapped {
		if err := c.markChanged(ctx, pt, pair.number); err != nil {
			return err
		}
		c.repaired += int64(pair.Source.Size)
	}

	if !pt.ofSnapshot || c.recent {
		known.add(pair)
	}
	return nil
}

// isUnmapped reports whether the replica's object map hides data that the source has.
func (c *comparison) isUnmapped(pt point, pair objectPair) (bool, error) {
	empty := replica.Compare(pair.Source, replica.Object{}, pt.source.Clone).Empty()
	if empty || pt.replica.objectMap.MayExist(pair.number) {
		return false, nil
	}
	if !pt.live() {
		return true, nil
	}

	// The object may be newer than the map that the point has loaded, or discarded by now.
	latest, err := c.replica.p.classes().ObjectMap(c.replica.id, cls.Head)
	if err != nil || latest.MayExist(pair.number) {
		return false, err
	}
	now, err := pt.replica.Stat([]uint64{pair.number})
	return err == nil && now[0].Version == pair.Replica.Version, err
}

// markChanged enters an object into the replica's maps. No repair marks an object as absent: rbd-mirror
// keeps the map in memory, and would not mark the object again before its next write.
func (c *comparison) markChanged(ctx context.Context, pt point, object uint64) error {
	snapshots := []uint64{pt.replica.Snapshot}
	if !pt.ofSnapshot && pt.replica.Snapshot != cls.Head {
		snapshots = append(snapshots, cls.Head)
	}
	for _, snapshot := range snapshots {
		name := cls.ObjectMapName(c.replica.id, snapshot)
		err := c.writeToReplica(ctx, func() error {
			return native.Write(c.replica.p.io, name, nil, cls.SetObjectStates(object, object+1, cls.ObjectChanged))
		})
		if err != nil && cephCode(err) != codeNotFound { // an image need not have a map
			return fmt.Errorf("update %s: %w", name, err)
		}
	}
	return nil
}

// repairOrReport repairs an object that differs, or notes the damage.
func (c *comparison) repairOrReport(ctx context.Context, pt point, pair objectPair, known *fingerprints) error {
	if pt.ofSnapshot {
		return c.resolveSnapshot(pt, pair)
	}
	known.forget(pair.number)
	switch {
	case c.replicaMayBeIntact(pt, pair):
		c.damage = fmt.Errorf("it differs from its former primary near byte %d, which may be the intact copy: "+
			"check the volume's data; to keep them, start a verification that trusts the volume", offsetOf(pt, pair))
		return nil
	case !c.repair:
		c.noteDamage(pt, pair)
		return nil
	}

	err := c.repairObject(ctx, pt, pair)
	if errors.Is(err, native.ErrChanged) {
		c.incomplete = true
		return nil
	}
	// Whatever has prevented the repair, the difference is certain, and must be reported.
	if err != nil && driverhost.Allowed(ctx) == nil && !isBlocklisted(err) {
		c.damage = fmt.Errorf("its replica differs near byte %d, and cannot be repaired now: %w", offsetOf(pt, pair), err)
		return nil
	}
	if err != nil {
		return err
	}
	return c.checkRepair(ctx, pt, pair, known)
}

// checkRepair compares a repaired object again. Only a repair that has removed the difference counts as one.
func (c *comparison) checkRepair(ctx context.Context, pt point, pair objectPair, known *fingerprints) error {
	after, err := c.compareAgain(pt, []objectPair{pair})
	if err != nil || len(after) == 0 {
		return err
	}
	if err := c.checkPoint(pt); err != nil {
		return err
	}
	if after[0].Empty() {
		known.add(after[0])
		c.repaired += pair.Bytes()
		return nil
	}

	// With journal mirroring, the object may differ only in writes that are on their way.
	remaining := after
	if pt.live() {
		if remaining, err = c.confirmDifferences(ctx, pt, after); err != nil {
			return err
		}
	}
	if len(remaining) == 0 {
		c.repaired += pair.Bytes()
		return nil
	}
	c.damage = c.damageError(fmt.Sprintf("it still differs from the volume near byte %d after a repair", offsetOf(pt, remaining[0])))
	return nil
}

// replicaMayBeIntact reports whether the replica may have the only good copy of an object. That is so for
// a former primary, if the promoted image was never found equal to it, and no server has changed the
// object since.
func (c *comparison) replicaMayBeIntact(pt point, pair objectPair) bool {
	demotion := c.record.unverifiedDemotion
	if c.trustSource || demotion == nil || pair.number < demotion.VerifiedObjects {
		return false
	}
	if !pair.Source.Exists {
		return pt.source.objectMap.MayExist(pair.number) // a server's discard clears the entry
	}
	return pair.Source.Written <= demotion.At
}

// repairObject gives the differing chunks of the replica the data of the source, in one transaction.
// The replica stays usable throughout, unlike during a resync.
func (c *comparison) repairObject(ctx context.Context, pt point, pair objectPair) error {
	patch := native.Patch{Expected: pair.Replica, Remove: !pair.Source.Exists}
	var err error
	if pair.Source.Exists {
		if patch.Extents, err = readExtents(pt.source, pair); err != nil {
			return err
		}
	}
	if patch.Preserve, err = c.snapshotsToPreserve(pt, pair); err != nil {
		return err
	}
	if pair.Source.Exists || pt.replica.objectMap.MayExist(pair.number) {
		if err := c.markChanged(ctx, pt, pair.number); err != nil {
			return err
		}
	}
	return c.applyPatch(ctx, pt, pair, patch)
}

// applyPatch writes a patch. With journal mirroring, the replica of a busy object changes all the time, so
// the patch is repeated for the newer version while the damaged chunks are still the same.
func (c *comparison) applyPatch(ctx context.Context, pt point, pair objectPair, patch native.Patch) error {
	const tries = 32
	for try := 1; ; try++ {
		err := c.writeToReplica(ctx, func() error { return pt.replica.Apply(pair.number, patch) })
		if !errors.Is(err, native.ErrChanged) || !pt.live() || patch.Remove || try == tries {
			return err
		}
		patch.Expected, err = pt.replica.checksum(pair.number, patch.Expected)
		if err != nil {
			return err
		}
		if !pair.Remains(patch.Expected) {
			return native.ErrChanged
		}
	}
}

// writeToReplica sends one request that changes the replica, unless the call has ended.
func (c *comparison) writeToReplica(ctx context.Context, request func() error) error {
	if err := c.replica.p.refuseIfFull(siteSpace.blocksData); err != nil {
		return err
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	if err := driverhost.Allowed(ctx); err != nil {
		return err
	}
	return request()
}

// readExtents reads the differing chunks at the source. Zeros need no request.
func readExtents(source content, pair objectPair) ([]native.Extent, error) {
	var extents []native.Extent
	for _, run := range pair.Runs() {
		extent := native.Extent{Offset: uint64(run.First) * replica.ChunkSize, Length: uint64(run.Count) * replica.ChunkSize}
		if run.Zero {
			extents = append(extents, extent)
			continue
		}
		var err error
		if extent.Data, err = source.Read(pair.number, extent.Offset, extent.Length); err != nil {
			return nil, err
		}
		for i := range run.Count {
			if !pair.Source.Has(run.First+i, extent.Data[i*replica.ChunkSize:][:replica.ChunkSize]) {
				return nil, native.ErrChanged
			}
		}
		extents = append(extents, extent)
	}
	return extents, nil
}

// snapshotsToPreserve returns the snapshots of the replica that a repair must leave as they are. It
// omits the newest ones whose source has the same object as the volume, so that they get the repair too.
func (c *comparison) snapshotsToPreserve(pt point, pair objectPair) ([]cls.Snapshot, error) {
	// During a copy, the point's own snapshot is what a forced failover would roll back to.
	preserved := slices.DeleteFunc(slices.Clone(pt.snapshots), func(s cls.Snapshot) bool { return s.ID >= pt.replica.Snapshot })
	if !slices.ContainsFunc(preserved, func(s cls.Snapshot) bool { return s.Namespace == cls.NamespaceUser }) {
		return preserved, nil
	}

	atSource, err := c.source.snapshots()
	if err != nil {
		return nil, err
	}

	count := len(preserved)
	for i, s := range slices.Backward(preserved) {
		if s.Namespace == cls.NamespaceMirror {
			continue
		}
		original, found := userSnapshot(atSource, s.Name)
		if !found {
			break
		}
		objects, err := c.source.objectsAt(original.ID).Stat([]uint64{pair.number})
		if err != nil {
			return nil, err
		}
		if objects[0].Version != pair.Source.Version {
			break
		}
		count = i
	}
	return preserved[:count], nil
}
