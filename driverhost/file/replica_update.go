package file

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"golang.org/x/sys/unix"
)

// update changes the blocks of a replica that differ from the source, whose status is stat.
func (c *comparison) update(ctx context.Context, stat *unix.Stat_t) error {
	// Skip the reading if the source is unchanged and the replica can be trusted.
	lastReading, wholeMap, err := c.dst.peekMap(c.name)
	if err == nil && c.sourceUnchanged(lastReading, stat) {
		trusted := c.checkTrusted(wholeMap)
		if trusted {
			c.next.Source = lastReading
			return nil
		}
	}

	base, err := c.base(ctx, wholeMap)
	if err != nil {
		return err
	}
	if err := c.begin(); err != nil {
		return err
	}
	if c.sourceShrank(base) {
		return fmt.Errorf("source has %d bytes, less than the %d of its replica: volumes do not shrink", c.next.Size, base.Size)
	}

	w := &deltaWriter{disk: c.dst.disk, path: c.staged(c.name + deltaSuffix), header: deltaHeader{
		Version: deltaVersion, Name: c.name, BlockSize: c.blockSize, Size: c.next.Size, Source: c.next.Source,
	}}
	err = c.writeChanges(ctx, w, base)
	if err == nil {
		err = c.end()
	}

	// Without changes, nothing needs space: sites that mirror each other are full at the same time,
	// and a planned failover must still be possible then.
	noChanges := w.blocks == 0 && c.next.Size == base.Size
	if err == nil && noChanges {
		return c.confirm(ctx, base.Source)
	}

	c.made, err = w.finish(err)
	if err == nil {
		err = c.overwrite(ctx, w, base)
	}
	return errors.Join(err, remove(w.path)) // the file still exists only if it was not published
}

// sourceUnchanged reports whether the source, whose status is stat, is as the last reading found it.
func (c *comparison) sourceUnchanged(lastReading reading, stat *unix.Stat_t) bool {
	current := stampOf(c.srcID, stat, time.Now())
	return c.upToDate(lastReading, current) || c.unchangedSinceReadAtRest(stateFrom(stat))
}

// sourceShrank reports whether the source is smaller than a replica that was made from it. A replica that
// was never compared may be an old volume of any size, and so may the replica of another source.
func (c *comparison) sourceShrank(base blockMap) bool {
	smaller := base.Compared && c.next.Size < base.Size
	if !smaller || !c.ofSource(base.Source) {
		return false
	}
	return c.old.seal.Line == "" || c.onSourceLine()
}

// unchangedSinceReadAtRest reports whether a planned switchover finds the source unchanged since a round
// read it at rest, that is, without a writer.
func (c *comparison) unchangedSinceReadAtRest(now fileState) bool {
	if before, ok := c.beforeClosing[now]; ok {
		now = before
	}
	return c.last && now == c.old.seal.Source //mutant:restored-time-trusted
}

// onSourceLine reports whether the replica was copied from the source's current line (see [origin]).
func (c *comparison) onSourceLine() bool { return c.old.seal.Line == c.originOf(c.name).line }

// checkTrusted reports whether the replica of an unchanged source needs no reading. Only a failover looks
// at the file, which would double the work of an idle round. It then notes the file's state for the new seal.
// wholeMap is the replica's map, or nil if peekMap did not read all of it.
func (c *comparison) checkTrusted(wholeMap *blockMap) bool {
	empty := wholeMap != nil && len(wholeMap.Sums) == 0
	if c.old.seal.Suspect || (!empty && !c.onSourceLine()) {
		return false
	}
	if !c.hurried {
		return true
	}

	now, hole, err := look(c.dst.replica(c.name))
	c.sealed.Replica = now
	stillEmpty := empty && hole && now.Size == wholeMap.Size
	return err == nil && (c.old.seal.intact(now) || stillEmpty)
}

// base returns the map of the replica. Without one of the right block size, it reads the replica.
func (c *comparison) base(ctx context.Context, known *blockMap) (blockMap, error) {
	c.old.recorded = known
	if known == nil {
		m, err := c.dst.readMap(c.name)
		if errors.Is(err, errNewer) {
			return m, err
		}
		if err == nil {
			c.old.recorded = &m
		}
	}
	if m := c.old.recorded; m != nil && m.BlockSize == c.blockSize {
		return *m, nil
	}

	// Without any map, examine uses the right block size. With a map of another block size, it uses that
	// size, so the replica must be read here.
	c.unmapped = true
	if err := c.examine(ctx); err != nil || c.old.recorded == nil {
		return c.old.content, err
	}
	return readBlocks(ctx, c.dst.replica(c.name), c.blockSize)
}

// examine finds out what the replica holds, once.
func (c *comparison) examine(ctx context.Context) error {
	if c.old.state != (fileState{}) {
		return nil
	}
	return c.old.examine(ctx, c.dst.replica(c.name), c.blockSize)
}

// overwrite applies a delta if the replica is a sound ancestor of the source, and else copies the source anew.
func (c *comparison) overwrite(ctx context.Context, w *deltaWriter, base blockMap) error {
	if err := c.examine(ctx); err != nil {
		return err
	}
	if c.old.altered() || !c.ancestor(c.old, c.origin) {
		return errors.Join(remove(w.path), c.renew(ctx))
	}
	c.copied += w.bytes
	return c.commit(ctx, func() error { return c.apply(ctx, w, base) })
}

// renew replaces a replica that no delta may change.
func (c *comparison) renew(ctx context.Context) error {
	if !c.ancestor(c.old, c.origin) {
		return c.replace(ctx, c.dst.replica(c.name))
	}
	c.log.Error("copying a damaged replica again", "site", c.dst.id, "replica", c.name)
	if err := c.commit(ctx, func() error { return c.dst.markSuspect(c.name) }); err != nil { // the copy may fail
		return err
	}
	return c.create(ctx, c.checkUntouched)
}

// checkUntouched returns an error if the replica has changed since it was examined.
func (c *comparison) checkUntouched() error {
	now, _, err := look(c.dst.replica(c.name))
	if err == nil && now != c.old.state {
		return fmt.Errorf("%s changed during the round: stop the process that writes to it", c.dst.replica(c.name))
	}
	return err
}

// apply commits a delta, and makes the replica equal to the source with it. That only updates an
// existing map, so it stores the replica's current one first if necessary.
func (c *comparison) apply(ctx context.Context, w *deltaWriter, base blockMap) error {
	err := c.checkUntouched()
	c.keepSuspectMark()
	if err == nil && c.old.seal.Line != c.origin.line {
		err = c.announce()
	}
	if err == nil && c.unmapped {
		err = c.dst.writeMap(c.name, base)
	}
	if err != nil {
		return err
	}

	// Reserve the space first: the rename commits the delta, which must then be applied.
	if err := c.allocate(w.fresh); err != nil { //mutant:delta-committed-without-its-space
		return err
	}
	if err := c.publish(w.path, c.dst.delta(c.name)); err != nil {
		return err
	}
	if err := c.dst.redo(ctx, c.name); err != nil {
		return err
	}
	return c.sealWritten()
}

// keepSuspectMark keeps the suspect mark that a drill has set during this comparison. The caller holds the target's lock.
func (c *comparison) keepSuspectMark() {
	c.sealed.Suspect = !c.old.seal.Suspect && c.dst.readSeal(c.name).Suspect
}

// minBytesWorthRecording is the data, in bytes, that take as long to read as a map takes to write.
const minBytesWorthRecording = 1 << 20

// confirm ends the work on a replica whose map equals the source. It repairs one that differs from its map.
func (c *comparison) confirm(ctx context.Context, known reading) error {
	c.sealed.Replica = c.old.seal.Replica

	needsCheck := c.unmapped || c.old.seal.Suspect || c.old.seal.Line != c.sealed.Line
	if c.hurried || needsCheck { //mutant:planned-promotes-by-the-map
		if err := c.examine(ctx); err != nil {
			return err
		}
		if c.old.altered() {
			return c.renew(ctx)
		}
		c.sealed.Replica = c.old.state
	}

	// Write to the target only if the map is worth storing or the seal has changed.
	neitherSealExists := !c.sealed.exists() && !c.old.seal.exists()
	sealUnchanged := neitherSealExists || reflect.DeepEqual(c.sealed, c.old.seal)
	if !c.savesReading(known) && sealUnchanged {
		return nil
	}
	return c.commit(ctx, func() error { return c.record(known) })
}

// savesReading reports whether a new map of an unchanged replica saves a read later.
func (c *comparison) savesReading(known reading) bool {
	dataBytes := int64(len(c.next.Sums)) * c.blockSize
	if c.hurried && dataBytes < minBytesWorthRecording {
		return false
	}

	hasData := len(c.next.Sums) > 0
	hasNewReading := c.next.Source.stamp != (stamp{}) && c.next.Source != known
	return c.unmapped || (hasData && hasNewReading)
}

// record notes that the replica equals the source as it is now. On a full target, the earlier map
// stays, which is also right.
func (c *comparison) record(known reading) error {
	c.keepSuspectMark()
	if err := c.dst.writeSeal(c.name, c.sealed); err != nil || !c.savesReading(known) {
		return err
	}

	err := c.dst.writeMap(c.name, c.next)
	earlierMapStays := full(err) && unchangedBy(err)
	if earlierMapStays {
		return nil
	}
	return err
}

// allocate reserves the space that a delta needs in its replica, and checks that the map
// also fits. If a committed delta cannot be applied, its replica is torn.
func (c *comparison) allocate(fresh runs) error {
	f, err := openReplica(c.dst.replica(c.name))
	if err != nil {
		return err
	}
	size := int64(len(c.next.Sums))*int64(mapRecordSize) + maxHeader
	return errors.Join(allocate(f, fresh, c.blockSize, size), f.Close())
}

// writeChanges writes the changes that turn base into one instant of the source. If a block changes
// meanwhile, it gets a further record, which overrides the earlier one.
func (c *comparison) writeChanges(ctx context.Context, w *deltaWriter, base blockMap) error {
	recorded := map[int64]bool{}
	err := c.readSource(ctx, func(index int64, data []byte) error {
		baseSum, inBase := base.Sums[index]
		emptyOrUnchanged := len(data) == 0 || baseSum == c.next.Sums[index]
		if !recorded[index] && emptyOrUnchanged {
			return nil
		}

		if !inBase && !recorded[index] {
			w.fresh.add(index) // the replica needs space for this block
		}
		recorded[index] = true
		return w.block(index, data)
	})

	// Clear the blocks that have data in the replica, but no longer in the source.
	for index := range base.Sums {
		_, inSource := c.next.Sums[index]
		if err == nil && !inSource && index < blocksOf(c.next.Size, c.blockSize) {
			err = w.block(index, nil)
		}
	}
	return err
}
