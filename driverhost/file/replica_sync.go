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
	c := comparison{pair: p, name: name, source: f, old: examined{name: name, seal: p.dst.readSeal(name)}}
	if p.suspect[name] { //mutant:suspect-not-compared
		c.old.seal.Suspect = true
	}
	switch {
	case placed:
		err = c.replacePlaced(ctx)
	case present:
		err = c.update(ctx, &stat)
	default:
		err = c.create(ctx, func() error { return p.dst.setAside(name) }) // a person may have put one there since
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}

	// Remember the result, so that later rounds can skip an unchanged source.
	if p.last {
		p.sound[name] = c.sealed.Replica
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
	if !ok || !p.follows(name) || p.suspect[name] {
		return false
	}
	if p.last {
		if now, _, err := look(p.dst.replica(name)); err != nil || now != p.sound[name] {
			return false
		}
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

	old    examined  // the replica before this work
	origin origin    // of the source, once it is read
	opened fileState // of the source, before it was read
	rests  bool      // the source was at rest then
	sealed seal      // of the replica after this work

	unmapped bool // the target does not have the replica's map, see base
}

// begin takes the stamp of the source before the source is read. A later write changes
// the stamp, so the next round finds that write.
func (c *comparison) begin() error {
	// A dirty mapped page can change without a change of the file's time. After the page
	// is written back, its next change counts.
	start, _, err := dataExtent(c.source, 0, maxSize)
	hasData := err != nil || start < maxSize
	if hasData {
		if err := c.src.sync(c.source); err != nil {
			return err
		}
	}

	stat, err := fstat(c.source)
	if err != nil {
		return err
	}
	c.opened = stateFrom(&stat)
	c.rests = hasData && atRest(c.source, c.opened)

	now := time.Now()
	c.next = blockMap{
		BlockSize: c.blockSize, Size: stat.Size, Compared: true, Sums: make(map[int64]sum),
		Source: reading{stamp: stampOf(c.srcID, &stat, now), Read: now.UnixNano(), Closed: c.closed},
	}
	return nil
}

// readSource captures one instant of the source, and takes the sums of its blocks. For store, see [capture].
func (c *comparison) readSource(ctx context.Context, store func(index int64, data []byte) error) error {
	source := capture{site: c.src, source: c.source, size: c.next.Size, blockSize: c.blockSize, timeout: c.retryTime / 2}
	source.store = func(index int64, data []byte) error {
		if len(data) == 0 {
			delete(c.next.Sums, index)
		} else {
			c.next.Sums[index] = sumOf(data)
		}
		return store(index, data)
	}
	err := source.run(ctx)
	c.retryTime -= min(source.retried, source.timeout)
	return err
}

// end follows the reading of the source, and prepares the seal of its copy.
func (c *comparison) end() error {
	c.sealed = seal{}
	if m := c.old.recorded; len(c.next.Sums) == 0 && m != nil && len(m.Sums) == 0 {
		return nil
	}

	stat, err := fstat(c.source)
	if err != nil {
		return err
	}
	now := stateFrom(&stat)
	c.origin, err = c.originAfter(c.name, c.next, now)
	if err != nil || len(c.next.Sums) == 0 {
		return err
	}

	v := contentVersion{Digest: c.next.digest(), Line: c.origin.line, AllWritesBefore: c.opened.Changed}
	if c.rests {
		c.sealed.Source = c.opened
		v.AllWritesBefore++ // the write of that instant has ended, too
	}
	c.sealed.Line = v.Line
	c.sealed.NoWritesAfter = now.Changed
	c.sealed.History = c.origin.promoted.historyWith(v)
	return nil
}

// announce marks the seal as suspect before a replica is replaced, or gets the data of another line (see [origin]).
// Otherwise, after a crash, the old seal would describe the new data wrongly.
func (c *comparison) announce() error {
	if !c.sealed.exists() && !c.old.seal.exists() {
		return nil
	}
	return c.dst.commitSeal(c.name, seal{Line: c.origin.line, Suspect: true})
}

// sealWritten seals a replica that this round has just written, under the target's lock.
func (c *comparison) sealWritten() (err error) {
	if c.sealed.Replica, _, err = look(c.dst.replica(c.name)); err != nil {
		return err
	}
	return c.dst.writeSeal(c.name, c.sealed)
}

// staged returns a new name for a file that will be committed. No two rounds share a
// name, so no round can commit a file that another round is still writing.
func (c *comparison) staged(name string) string {
	return c.dst.file("staging", name+"."+rand.Text()+tmpSuffix) //mutant:two-rounds-write-one-copy
}

// create makes a new replica. It writes the copy to another name and commits it with a rename. Right before that,
// makeWay saves any file that the target already has for the volume.
func (c *comparison) create(ctx context.Context, makeWay func() error) error {
	if err := c.begin(); err != nil {
		return err
	}
	tmp := c.staged(c.name)
	err := c.copyWhole(ctx, tmp)
	if err == nil { //mutant:part-of-a-copy-left
		err = c.commit(ctx, func() error { return c.publishWhole(tmp, makeWay) })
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
	err = c.readSource(ctx, func(index int64, data []byte) error {
		c.copied += int64(len(data))
		return putBlock(dst, index*c.blockSize, c.blockSize, data)
	})
	if err == nil {
		err = errors.Join(c.end(), dst.Chmod(modeReadOnly))
	}
	if err == nil {
		c.made, err = dst.Stat()
	}
	return c.dst.closeSynced(dst, err)
}

// publishWhole turns a copy into the replica, unless its volume was deleted meanwhile.
func (c *comparison) publishWhole(tmp string, makeWay func() error) error {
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
	if err := makeWay(); err != nil {
		return err
	}

	if err := errors.Join(c.announce(), remove(c.dst.delta(c.name))); err != nil {
		return err
	}
	// The map comes first, because the data of a replica without one could be anybody's.
	if err := c.dst.writeMap(c.name, c.next); err != nil {
		return err
	}

	if err := c.publish(tmp, c.dst.replica(c.name)); err != nil {
		return err
	}
	return c.sealWritten()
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
