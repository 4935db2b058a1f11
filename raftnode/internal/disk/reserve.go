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

// requiredFreeSpace returns how many bytes must stay free to finish work that has begun. They are
// for the next log segment and the next snapshot, unless their space is already held, and
// for a margin.
func (s *Stores) requiredFreeSpace() uint64 {
	next := uint64(segmentSize)
	snapshot := s.nextSnapshot()
	if s.segments != nil {
		next -= min(next, s.segments.held())
	}
	return spaceMargin + next + snapshot - min(snapshot, s.snapshotReserve.space.size())
}

// preallocate allocates the space of the next log segment and the next snapshot, if the margin
// stays free.
func (s *Stores) preallocate() error {
	if s.segments != nil {
		if err := s.segments.hold(spaceMargin); err != nil {
			return err
		}
	}
	return s.snapshotReserve.hold(s.nextSnapshot(), spaceMargin)
}

// preallocateFreed reserves the space that a deleted segment or snapshot has freed. On a full disk,
// another program would take it at once. The next segment comes first, because it needs
// all of its space. The next snapshot gets the rest, and usually needs less than that.
func (s *Stores) preallocateFreed() {
	_ = s.snapshotReserve.space.release() // if a step fails, the next probe of the disk tries again
	if s.segments != nil {
		_ = s.segments.hold(0)
	}
	if free, err := freeSpace(filepath.Dir(s.snapshotReserve.space.path)); err == nil {
		const forItself = 64 << 10 // what the file system adds to a file
		_ = s.snapshotReserve.hold(min(s.nextSnapshot(), free-min(free, forItself)), 0)
	}
}

// nextSnapshot returns how many bytes the next snapshot needs at most: those of the last
// one and of the changes since then. The result grows in steps, because the space is
// allocated again for each.
func (s *Stores) nextSnapshot() uint64 {
	const step = 8 << 20
	size := 2 * s.logBytes() // a change can be shorter in the log than in the state
	if snapshots, err := s.Snapshots.List(); err == nil && len(snapshots) > 0 {
		size += uint64(snapshots[0].Size) //nolint:gosec // a size is not negative
	}
	return (size/step + 1) * step
}

// probe writes the mark of the log's end to disk. It returns the free space there, and
// how much of it must stay free.
func (s *Stores) probe() (free, keep uint64, err error) {
	if err := s.checkFilesInPlace(); err != nil { //mutant:emptied-directory-acknowledges
		return 0, 0, err
	}
	err = s.mark.write()
	if err == nil {
		_ = s.preallocate() // if this fails, the reserve still includes the space
		free, err = freeSpace(filepath.Dir(s.mark.path))
	}
	return free, s.requiredFreeSpace(), err
}

// snapshotReservation is the space and the inodes that are held for the next snapshot. It holds
// nothing while a snapshot is written, or it would take them from that snapshot.
type snapshotReservation struct {
	space spaceReservation
	files inodeReservation

	mu      sync.Mutex
	writers int
}

func newSnapshotReservation(dir string) *snapshotReservation {
	return &snapshotReservation{
		space: spaceReservation{filepath.Join(dir, spareSnapshot)},
		files: inodeReservation{filepath.Join(dir, spareFiles)},
	}
}

// hold takes the inodes, and size bytes if at least keep bytes stay free.
func (r *snapshotReservation) hold(size, keep uint64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.writers > 0 {
		return nil
	}
	return errors.Join(r.files.hold(), r.space.hold(size, keep))
}

// enter frees the room for a snapshot. Unless it fails, the caller must leave once.
func (r *snapshotReservation) enter() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := errors.Join(r.space.release(), r.files.release()); err != nil { //mutant:snapshot-without-held-inodes
		return err
	}
	r.writers++
	return nil
}

func (r *snapshotReservation) leave() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.writers--
}

// spaceReservation is a file without content that holds disk space for a later file. Removing it
// makes room for that file, even on a disk that others have filled.
type spaceReservation struct{ path string }

// size returns how many bytes are held.
func (h spaceReservation) size() uint64 {
	info, err := os.Stat(h.path)
	if err != nil {
		return 0
	}
	return uint64(info.Size()) //nolint:gosec // a size is not negative
}

// hold extends the file to size bytes, if at least keep bytes stay free on the disk. It
// never shrinks the file. A disk with too little space is not an error.
func (h spaceReservation) hold(size, keep uint64) (err error) {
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
		return ignoreErrors(err, unix.ENOSPC)
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if err := unix.Fallocate(int(file.Fd()), 0, 0, int64(size)); err != nil { //nolint:gosec // far below the limit
		// A part may have been allocated, and the file's size must not promise the rest.
		return errors.Join(file.Truncate(int64(held)), ignoreErrors(err, unix.ENOSPC, unix.EOPNOTSUPP)) //nolint:gosec // a file's size
	}
	return nil
}

// shrinkBy frees only the given number of bytes, because other programs may take them at once.
func (h spaceReservation) shrinkBy(size uint64) error {
	held := h.size()
	return ignoreErrors(os.Truncate(h.path, int64(held-min(held, size))), os.ErrNotExist) //nolint:gosec // a file's size
}

// release frees the space.
func (h spaceReservation) release() error { return ignoreErrors(os.Remove(h.path), os.ErrNotExist) }

// inodeReservation is a directory of empty files that hold inodes. A disk can run out of inodes
// while it has space.
type inodeReservation struct{ dir string }

// hold creates the files that are missing. A disk with too few inodes is not an error.
func (h inodeReservation) hold() error {
	const files = 16 // a start takes two and a snapshot four, and the first two snapshots free none
	err := os.MkdirAll(h.dir, 0o700)
	for i := 0; i < files && err == nil; i++ {
		var file *os.File
		file, err = os.OpenFile(filepath.Join(h.dir, strconv.Itoa(i)), os.O_CREATE|os.O_WRONLY, 0o600)
		if err == nil {
			err = file.Close()
		}
	}
	return ignoreErrors(err, unix.ENOSPC)
}

// release frees the inodes.
func (h inodeReservation) release() error { return os.RemoveAll(h.dir) }

// ignoreErrors returns err unless it matches one of the others.
func ignoreErrors(err error, which ...error) error {
	for _, w := range which {
		if errors.Is(err, w) {
			return nil
		}
	}
	return err
}
