package file

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// sync makes one replica equal to its source. It never deletes the replica of a missing
// source, because only notes of deletions may do that. See missing.
func (p *pair) sync(ctx context.Context, name string) error {
	if p.asSeen(name) {
		delete(p.unread, name)
		return nil
	}
	f, err := openRead(p.src.place(name))
	if errors.Is(err, fs.ErrNotExist) {
		return p.missing(ctx, name)
	}
	if err != nil {
		return err
	}
	stat, err := fstat(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	delete(p.unread, name)
	_, present := p.present[name]
	_, placed := p.placed[name]
	c := comparison{pair: p, name: name, source: f}
	switch {
	case placed: // with data of its own, see displaceAll
		err = c.replace(ctx)
	case present:
		err = c.update(ctx, stampOf(p.srcID, &stat, time.Now()))
	default:
		err = c.create(ctx)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	delete(p.seen, name)
	if c.next.Source.stamp != (stamp{}) {
		p.seen[name] = c.next.Source
	}
	return nil
}

// asSeen reports whether a source is as an earlier round saw it, when its replica was equal. Most
// files are, so this is most of the work of a round.
func (p *pair) asSeen(name string) bool {
	seen, ok := p.seen[name]
	if !ok || !p.follows(name) {
		return false
	}
	// NFS fetches the size and the times of a file when the file is opened. Without that,
	// they may be a minute old.
	var stat unix.Stat_t
	err := withDescriptor(p.src.place(name), os.O_RDONLY, func(fd int) error { return unix.Fstat(fd, &stat) }) //mutant:trusts-cached-times
	return err == nil && p.upToDate(seen, stampOf(p.srcID, &stat, time.Now()))
}

// upToDate reports whether the replica is up to date without reading the source. Now
// is the source's current stamp.
func (p *pair) upToDate(r reading, now stamp) bool {
	if p.last {
		return r.validWhenClosed(now, p.closed)
	}
	return r.valid(now, time.Now())
}

// missing returns an error if a source does not exist, but its sidecar and its replica
// do. The directory of the volumes may not be mounted. If the round reported success
// anyway, a failover would lose all writes since the last round. A volume that is being
// created has no replica yet, and a deletion removes the sidecar under the same lock.
//
// A failover may have failed to move a snapshot, for example after an I/O error. missing
// moves that snapshot now.
func (p *pair) missing(ctx context.Context, name string) error {
	present := p.holds(name)
	left, err := exists(p.src.replica(name))
	if left && strings.HasPrefix(name, volumePrefix) { //mutant:failed-volume-blocks-the-failback
		return err // its promotion here failed: the volume is at the previous site
	}
	if err != nil || !present && !left { //mutant:missing-source-skipped
		return err
	}
	moved := false
	err = p.src.exclusive(ctx, func(st siteState) error {
		m, err := p.src.readSidecar(name)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil // deleted meanwhile
		case left && err == nil && p.src.lacks(volumePrefix+m.Volume):
			return nil // it stays at the previous site with its volume
		case left && st.Role == roleActive: //mutant:snapshot-left-behind
			if moved, err = p.src.promoteName(ctx, nil, name); err != nil {
				return err
			}
			return p.src.syncDir(p.src.file("snapshots"), p.src.file("replicas"))
		}
		return errors.Join(fmt.Errorf("%s is missing, but its replica at %s exists: mount the missing file system, or delete the volume", p.src.place(name), p.dst.id), err)
	})
	if err != nil || !moved {
		return err
	}
	return p.sync(ctx, name)
}

// lacks reports whether a site is known not to have a file in place.
func (s *site) lacks(name string) bool {
	here, err := exists(s.place(name))
	return err == nil && !here
}

// comparison is the work on one replica in one round.
type comparison struct {
	*pair

	name   string
	source *os.File
	next   blockMap    // map of the replica after this work
	made   fs.FileInfo // the file that this round has written, to be committed

	unmapped bool // the target does not have the replica's map, see base
}

// begin takes the stamp of the source before the source is read. A later write changes
// the stamp, so the next round finds that write.
func (c *comparison) begin() error {
	// A dirty mapped page can change without a change of the file's time. After the page
	// is written back, its next change counts.
	if start, _, err := dataExtent(c.source, 0, maxSize); err != nil || start < maxSize {
		if err := c.src.sync(c.source); err != nil {
			return err
		}
	}
	stat, err := fstat(c.source)
	if err != nil {
		return err
	}
	now := time.Now()
	c.next = blockMap{
		BlockSize: c.blockSize, Size: stat.Size, Compared: true, Sums: make(map[int64]sum),
		Source: reading{stamp: stampOf(c.srcID, &stat, now), Read: now.UnixNano(), Closed: c.closed},
	}
	return nil
}

// staged returns a new name for a file that will be committed. No two rounds share a
// name, so no round can commit a file that another round is still writing.
func (c *comparison) staged(name string) string {
	return c.dst.file("staging", name+"."+rand.Text()+tmpSuffix) //mutant:two-rounds-write-one-copy
}

// create makes a replica that does not exist yet. It writes the copy to another name and
// commits it with a rename.
func (c *comparison) create(ctx context.Context) error {
	if err := c.begin(); err != nil {
		return err
	}
	tmp := c.staged(c.name)
	err := c.copyWhole(ctx, tmp)
	if err == nil { //mutant:part-of-a-copy-left
		err = c.commit(ctx, func() error { return c.publishWhole(tmp) })
	}
	return errors.Join(err, remove(tmp)) // the file still exists only if it was not published
}

// copyWhole copies the source to a new file. After an error, the caller removes that
// file, because a partial copy would keep a full target full.
func (c *comparison) copyWhole(ctx context.Context, tmp string) error {
	dst, err := createSparse(tmp, c.next.Size)
	if err != nil {
		return err
	}
	err = eachBlock(ctx, c.source, c.next.Size, c.blockSize, func(index int64, data []byte) error {
		c.next.Sums[index] = sumOf(data)
		c.copied += int64(len(data))
		_, err := dst.WriteAt(data, index*c.blockSize)
		return err
	})
	if err == nil {
		err = dst.Chmod(modeReadOnly)
	}
	if err == nil {
		c.made, err = dst.Stat()
	}
	return c.dst.closeSynced(dst, err)
}

// publishWhole turns a copy into the replica, unless its volume was deleted meanwhile.
func (c *comparison) publishWhole(tmp string) error {
	m, err := c.src.readSidecar(c.name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := c.dst.writeSidecar(m); err != nil {
		return err
	}
	// The map of an earlier replica must not outlive that replica.
	if err := remove(c.dst.blockMap(c.name), c.dst.delta(c.name)); err != nil {
		return err
	}
	if err := c.dst.setAside(c.name); err != nil { // see replace
		return err
	}
	if err := c.publish(tmp, c.dst.replica(c.name)); err != nil {
		return err
	}
	return c.dst.writeMap(c.name, c.next)
}

// update changes the blocks of a replica that differ from the source. Now is the source's
// current stamp.
func (c *comparison) update(ctx context.Context, now stamp) error {
	r, small, err := c.dst.peekMap(c.name)
	if err == nil && c.upToDate(r, now) {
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
	// A replica that was never compared may be an old volume of any size.
	if base.Compared && c.next.Size < base.Size {
		return fmt.Errorf("source has %d bytes, less than the %d of its replica: volumes do not shrink", c.next.Size, base.Size)
	}
	w := &deltaWriter{disk: c.dst.disk, path: c.staged(c.name + deltaSuffix), header: deltaHeader{
		Version: deltaVersion, Name: c.name, BlockSize: c.blockSize, Size: c.next.Size, Source: c.next.Source,
	}}
	// Without changes, nothing needs space: sites that mirror each other are full at the same time,
	// and a planned failover must still be possible then.
	if err = c.writeChanges(ctx, w, base); err == nil && w.blocks == 0 && c.next.Size == base.Size {
		return c.confirm(ctx, base.Source)
	}
	if c.made, err = w.finish(err); err == nil {
		c.copied += w.bytes
		err = c.apply(ctx, w, base)
	}
	return errors.Join(err, remove(w.path)) // the file still exists only if it was not published
}

// apply commits a delta, and makes the replica equal to the source with it. That only updates an
// existing map, so it stores the replica's current one first if necessary.
func (c *comparison) apply(ctx context.Context, w *deltaWriter, base blockMap) error {
	return c.commit(ctx, func() error {
		if c.unmapped {
			if err := c.dst.writeMap(c.name, base); err != nil {
				return err
			}
		}
		if err := c.allocate(w.fresh); err != nil { //mutant:delta-committed-without-its-space
			return err
		}
		if err := c.publish(w.path, c.dst.delta(c.name)); err != nil {
			return err
		}
		return c.dst.redo(ctx, c.name)
	})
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

// base returns the current map of the replica. Without one, base reads the replica and stores a
// new one, unless the replica has no data: that is quicker to find out again.
func (c *comparison) base(ctx context.Context, known *blockMap) (blockMap, error) {
	if known != nil && known.BlockSize == c.blockSize {
		return *known, nil
	}
	m, err := c.dst.readMap(c.name)
	if err == nil && m.BlockSize == c.blockSize {
		return m, nil
	}
	if errors.Is(err, errNewer) {
		return blockMap{}, err
	}
	if m, err = c.readBlocks(ctx, c.dst.replica(c.name)); err != nil || len(m.Sums) == 0 {
		c.unmapped = true
		return m, err
	}
	return m, c.commit(ctx, func() error { return c.dst.writeMap(c.name, m) })
}

// readBlocks reads a file without a map, and returns its map.
func (p *pair) readBlocks(ctx context.Context, path string) (blockMap, error) {
	f, err := openRead(path)
	if err != nil {
		return blockMap{}, err
	}
	m := blockMap{BlockSize: p.blockSize, Sums: make(map[int64]sum)}
	fi, err := f.Stat()
	if err == nil {
		m.Size = fi.Size()
		err = eachBlock(ctx, f, m.Size, m.BlockSize, func(index int64, data []byte) error {
			m.Sums[index] = sumOf(data)
			return nil
		})
	}
	return m, errors.Join(err, f.Close())
}

// writeChanges writes the changes that turn base into the source.
func (c *comparison) writeChanges(ctx context.Context, w *deltaWriter, base blockMap) error {
	err := eachBlock(ctx, c.source, c.next.Size, c.blockSize, func(index int64, data []byte) error {
		s := sumOf(data)
		c.next.Sums[index] = s
		was, had := base.Sums[index]
		if was == s {
			return nil
		}
		if !had {
			w.fresh.add(index)
		}
		return w.block(index, data)
	})
	for index := range base.Sums {
		if _, ok := c.next.Sums[index]; err == nil && !ok && index < blocksOf(c.next.Size, c.blockSize) {
			err = w.block(index, nil)
		}
	}
	return err
}

// worthRecording is the data, in bytes, that take as long to read as a map takes to write.
const worthRecording = 1 << 20

// confirm records that the replica equals the source as it is now, if that saves a read
// later. On a full target, the earlier record stays, which is also right.
func (c *comparison) confirm(ctx context.Context, known reading) error {
	switch {
	case c.hurried && int64(len(c.next.Sums))*c.blockSize < worthRecording:
		return nil
	case !c.unmapped && (len(c.next.Sums) == 0 || c.next.Source.stamp == (stamp{}) || c.next.Source == known):
		return nil
	}
	return c.commit(ctx, func() error {
		err := c.dst.writeMap(c.name, c.next)
		if full(err) && unchangedBy(err) {
			return nil
		}
		return err
	})
}

// publish renames tmp to path, but only if tmp is the file that this round has written.
func (c *comparison) publish(tmp, path string) error {
	fi, err := lstat(tmp)
	if err != nil {
		return err
	}
	if !os.SameFile(fi, c.made) {
		return fmt.Errorf("%s was replaced during this round: %w", tmp, errOvertaken)
	}
	return c.dst.publish(tmp, path)
}

// commit calls effect under the target's lock. It returns an error if the source or the
// target may no longer take part in this round.
func (p *pair) commit(ctx context.Context, effect func() error) error {
	return p.change(ctx, func() error {
		if err := p.sourceHolds(); err != nil {
			return err
		}
		return effect()
	})
}
