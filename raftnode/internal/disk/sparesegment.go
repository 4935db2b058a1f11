package disk

import (
	"errors"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft-wal/types"
)

// spareSegment is the file in the log's directory that holds the space of the next
// segment. raft-wal recognises its files by their suffix, and ignores this one.
const spareSegment = "spare"

// segmentSpace returns how many bytes a segment of the given size really needs. raft-wal
// seals a segment with the batch that exceeds its size, and adds an index with four bytes
// per entry.
func segmentSpace(size uint64) uint64 { return size + size/8 }

// segmentFS allocates the full space of each log segment, including the part for sealing
// it. It also holds the space of the next segment. So the log can begin that segment even
// on a full disk.
type segmentFS struct {
	types.VFS
	spare spaceReservation
	freed func() // called after a segment was deleted

	mu sync.Mutex
}

func newSegmentFS(below types.VFS, dir string) *segmentFS {
	return &segmentFS{VFS: below, spare: spaceReservation{filepath.Join(dir, spareSegment)}, freed: func() {}}
}

// Create implements [types.VFS]. It renames the spare file to the new segment. Without a
// complete spare file, as in a new log, it allocates the space now.
func (f *segmentFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	path := filepath.Join(dir, name)
	if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
		return nil, errors.Join(err, os.ErrExist)
	}
	// Rename the spare file. If it is incomplete or the rename fails, create a new file instead.
	if f.spare.size() < segmentSpace(size) || os.Rename(f.spare.path, path) != nil { //mutant:rotation-takes-new-space
		if err := f.spare.release(); err != nil {
			return nil, err
		}
		return f.VFS.Create(dir, name, segmentSpace(size))
	}
	file, err := f.OpenWriter(dir, name)
	if err != nil {
		return nil, err
	}
	return &renamedFile{WritableFile: file, dir: dir}, nil
}

// Delete implements [types.VFS].
func (f *segmentFS) Delete(dir, name string) error {
	if err := f.VFS.Delete(dir, name); err != nil {
		return err
	}
	f.freed() //mutant:freed-segment-given-away
	return nil
}

// held returns how many bytes are already allocated for the next segment.
func (f *segmentFS) held() uint64 { return f.spare.size() }

// hold allocates the space of the next segment, if at least keep bytes stay free.
func (f *segmentFS) hold(keep uint64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.spare.hold(segmentSpace(segmentSize), keep)
}

// renamedFile is a file whose first sync also syncs its directory, because its name there
// is new.
type renamedFile struct {
	types.WritableFile
	dir    string
	synced bool
}

// Sync implements [types.WritableFile].
func (f *renamedFile) Sync() error {
	if err := f.WritableFile.Sync(); err != nil || f.synced {
		return err
	}
	err := syncDir(f.dir)
	f.synced = err == nil
	return err
}
