package disk

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"
)

const (
	// segmentSize is how many bytes raft-wal allocates for each new segment of the log.
	// Without that space it accepts no further entry.
	segmentSize = 64 << 20
	// spaceMargin is additional space for votes, failovers and reports, in bytes. It
	// lasts for weeks.
	spaceMargin = 32 << 20
	// startSpace is how many bytes of the held space a node uses to start on a full disk.
	startSpace = 1 << 20
)

// reserve returns how many bytes must stay free to finish work that has begun. They are
// for the next log segment and the next snapshot, unless their space is already held, and
// for a margin.
func (s *Stores) reserve() uint64 {
	next, snapshot := uint64(segmentSize), s.nextSnapshot()
	if s.segments != nil {
		next -= min(next, s.segments.held())
	}
	return spaceMargin + next + snapshot - min(snapshot, s.room.space.size())
}

// hold allocates the space of the next log segment and the next snapshot, if the margin
// stays free.
func (s *Stores) hold() error {
	if s.segments != nil {
		if err := s.segments.hold(spaceMargin); err != nil {
			return err
		}
	}
	return s.room.hold(s.nextSnapshot(), spaceMargin)
}

// holdFreed holds the space that a deleted segment or snapshot has freed. On a full disk,
// another program would take it at once. The next segment comes first, because it needs
// all of its space. The next snapshot gets the rest, and usually needs less than that.
func (s *Stores) holdFreed() {
	_ = s.room.space.release() // if a step fails, the next probe of the disk tries again
	if s.segments != nil {
		_ = s.segments.hold(0)
	}
	if free, err := freeSpace(filepath.Dir(s.room.space.path)); err == nil {
		const forItself = 64 << 10 // what the file system adds to a file
		_ = s.room.hold(min(s.nextSnapshot(), free-min(free, forItself)), 0)
	}
}

// nextSnapshot returns how many bytes the next snapshot needs at most: those of the last
// one and of the changes since then. The result grows in steps, because the space is
// allocated again for each.
func (s *Stores) nextSnapshot() uint64 {
	const step = 8 << 20
	size := 2 * s.logged() // a change can be shorter in the log than in the state
	if snapshots, err := s.Snapshots.List(); err == nil && len(snapshots) > 0 {
		size += uint64(snapshots[0].Size) //nolint:gosec // a size is not negative
	}
	return (size/step + 1) * step
}

// probe writes the mark of the log's end to disk. It returns the free space there, and
// how much of it must stay free.
func (s *Stores) probe() (free, keep uint64, err error) {
	if err := s.inPlace(); err != nil { //mutant:emptied-directory-acknowledges
		return 0, 0, err
	}
	if err = s.mark.write(); err == nil {
		_ = s.hold() // if this fails, the reserve still includes the space
		free, err = freeSpace(filepath.Dir(s.mark.path))
	}
	return free, s.reserve(), err
}

// snapshotRoom is the space and the inodes that are held for the next snapshot. It holds
// nothing while a snapshot is written, or it would take them from that snapshot.
type snapshotRoom struct {
	space heldSpace
	files heldFiles

	mu      sync.Mutex
	writers int
}

func newSnapshotRoom(dir string) *snapshotRoom {
	return &snapshotRoom{space: heldSpace{filepath.Join(dir, spareSnapshot)}, files: heldFiles{filepath.Join(dir, spareFiles)}}
}

// hold takes the inodes, and size bytes if at least keep bytes stay free.
func (r *snapshotRoom) hold(size, keep uint64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.writers > 0 {
		return nil
	}
	return errors.Join(r.files.hold(), r.space.hold(size, keep))
}

// enter frees the room for a snapshot. Unless it fails, the caller must leave once.
func (r *snapshotRoom) enter() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := errors.Join(r.space.release(), r.files.release()); err != nil { //mutant:snapshot-without-held-inodes
		return err
	}
	r.writers++
	return nil
}

func (r *snapshotRoom) leave() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.writers--
}

// heldSpace is a file without content that holds disk space for a later file. Removing it
// makes room for that file, even on a disk that others have filled.
type heldSpace struct{ path string }

// size returns how many bytes are held.
func (h heldSpace) size() uint64 {
	info, err := os.Stat(h.path)
	if err != nil {
		return 0
	}
	return uint64(info.Size()) //nolint:gosec // a size is not negative
}

// hold extends the file to size bytes, if at least keep bytes stay free on the disk. It
// never shrinks the file. A disk with too little space is not an error.
func (h heldSpace) hold(size, keep uint64) (err error) {
	held := h.size()
	if held >= size {
		return nil
	}
	free, err := freeSpace(filepath.Dir(h.path))
	if err != nil || free < keep+size-held {
		return err
	}
	file, err := os.OpenFile(h.path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return ignoring(err, unix.ENOSPC)
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if err := unix.Fallocate(int(file.Fd()), 0, 0, int64(size)); err != nil { //nolint:gosec // far below the limit
		// A part may have been allocated, and the file's size must not promise the rest.
		return errors.Join(file.Truncate(int64(held)), ignoring(err, unix.ENOSPC, unix.EOPNOTSUPP)) //nolint:gosec // a file's size
	}
	return nil
}

// lend frees only the given number of bytes, because other programs may take them at once.
func (h heldSpace) lend(size uint64) error {
	held := h.size()
	return ignoring(os.Truncate(h.path, int64(held-min(held, size))), os.ErrNotExist) //nolint:gosec // a file's size
}

// release frees the space.
func (h heldSpace) release() error { return ignoring(os.Remove(h.path), os.ErrNotExist) }

// heldFiles is a directory of empty files that hold inodes. A disk can run out of inodes
// while it has space.
type heldFiles struct{ dir string }

// hold creates the files that are missing. A disk with too few inodes is not an error.
func (h heldFiles) hold() error {
	const files = 16 // a start takes two and a snapshot four, and the first two snapshots free none
	err := os.MkdirAll(h.dir, 0o700)
	for i := 0; i < files && err == nil; i++ {
		var file *os.File
		if file, err = os.OpenFile(filepath.Join(h.dir, strconv.Itoa(i)), os.O_CREATE|os.O_WRONLY, 0o600); err == nil {
			err = file.Close()
		}
	}
	return ignoring(err, unix.ENOSPC)
}

// release frees the inodes.
func (h heldFiles) release() error { return os.RemoveAll(h.dir) }

// ignoring returns err unless it matches one of the others.
func ignoring(err error, which ...error) error {
	for _, w := range which {
		if errors.Is(err, w) {
			return nil
		}
	}
	return err
}
