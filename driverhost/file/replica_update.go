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
	r, small, err := c.dst.peekMap(c.name)
	if err == nil && (c.upToDate(r, stampOf(c.srcID, stat, time.Now())) || c.rested(stateFrom(stat))) && c.trusted(small) {
		c.next.Source = r
		return nil
	}

	base, err := c.base(ctx, small)
	if err != nil {
		return err
	}
	if err := c.begin(); err != nil {
		return err
	}
	// A replica that was never compared may be an old volume of any size, and so may that of another source.
	if base.Compared && c.next.Size < base.Size && c.ofSource(base.Source) && (c.old.seal.Line == "" || c.onLine()) {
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
	if err == nil && w.blocks == 0 && c.next.Size == base.Size {
		return c.confirm(ctx, base.Source)
	}

	c.made, err = w.finish(err)
	if err == nil {
		err = c.overwrite(ctx, w, base)
	}
	return errors.Join(err, remove(w.path)) // the file still exists only if it was not published
}

// rested reports whether a planned switchover finds the source unchanged since a round read it at rest, that is,
// without a writer.
func (c *comparison) rested(now fileState) bool {
	if before, ok := c.beforeClosing[now]; ok {
		now = before
	}
	return c.last && now == c.old.seal.Source //mutant:restored-time-trusted
}

func (c *comparison) onLine() bool { return c.old.seal.Line == c.originOf(c.name).line }

// trusted reports whether the replica of an unchanged source needs no reading. Only a failover looks
// at the file, which would double the work of an idle round.
func (c *comparison) trusted(small *blockMap) bool {
	empty := small != nil && len(small.Sums) == 0
	if c.old.seal.Suspect || (!empty && !c.onLine()) {
		return false
	}
	if !c.hurried {
		return true
	}
	now, hole, err := look(c.dst.replica(c.name))
	c.sealed.Replica = now
	return err == nil && (c.old.seal.intact(now) || empty && hole && now.Size == small.Size)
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
	c.keepDoubt()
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

// keepDoubt keeps the suspect mark that a drill has set during this comparison. The caller holds the target's lock.
func (c *comparison) keepDoubt() {
	c.sealed.Suspect = !c.old.seal.Suspect && c.dst.readSeal(c.name).Suspect
}

// worthRecording is the data, in bytes, that take as long to read as a map takes to write.
const worthRecording = 1 << 20

// confirm ends the work on a replica whose map equals the source. It repairs one that differs from its map.
func (c *comparison) confirm(ctx context.Context, known reading) error {
	c.sealed.Replica = c.old.seal.Replica
	if c.hurried || c.unmapped || c.old.seal.Suspect || c.old.seal.Line != c.sealed.Line { //mutant:planned-promotes-by-the-map
		if err := c.examine(ctx); err != nil {
			return err
		}
		if c.old.altered() {
			return c.renew(ctx)
		}
		c.sealed.Replica = c.old.state
	}
	if !c.savesReading(known) && (!c.sealed.exists() && !c.old.seal.exists() || reflect.DeepEqual(c.sealed, c.old.seal)) {
		return nil
	}
	return c.commit(ctx, func() error { return c.record(known) })
}

// savesReading reports whether a new map of an unchanged replica saves a read later.
func (c *comparison) savesReading(known reading) bool {
	if c.hurried && int64(len(c.next.Sums))*c.blockSize < worthRecording {
		return false
	}
	return c.unmapped || len(c.next.Sums) > 0 && c.next.Source.stamp != (stamp{}) && c.next.Source != known
}

// record notes that the replica equals the source as it is now. On a full target, the earlier map
// stays, which is also right.
func (c *comparison) record(known reading) error {
	c.keepDoubt()
	if err := c.dst.writeSeal(c.name, c.sealed); err != nil || !c.savesReading(known) {
		return err
	}
	if err := c.dst.writeMap(c.name, c.next); !full(err) || !unchangedBy(err) {
		return err
	}
	return nil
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
		was, had := base.Sums[index]
		if !recorded[index] && (len(data) == 0 || was == c.next.Sums[index]) {
			return nil
		}
		if !had && !recorded[index] {
			w.fresh.add(index)
		}
		recorded[index] = true
		return w.block(index, data)
	})
	for index := range base.Sums {
		if _, ok := c.next.Sums[index]; err == nil && !ok && index < blocksOf(c.next.Size, c.blockSize) {
			err = w.block(index, nil)
		}
	}
	return err
}
