package staging

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"
)

// folder shares the space of a directory among copies. A copy reserves at once all that it may
// need, so no two wait for each other.
type folder struct {
	dir         string
	size, spare int64
	logger      hclog.Logger
	turn        chan struct{} // held by the copy that is next, so that small ones do not starve it

	mu       sync.Mutex
	reserved int64
	freed    chan struct{} // closed when reserved falls
}

// room is the directory and the space of one copy.
type room struct {
	folder *folder
	dir    string
	size   int64
}

func newFolder(cfg Config) *folder {
	f := &folder{dir: cfg.Dir, size: cfg.Size, spare: cfg.Spare, logger: cfg.Logger, turn: make(chan struct{}, 1), freed: make(chan struct{})}
	f.remove(f.dir)
	return f
}

// reserve waits for a room of most bytes. If the folder is smaller, it takes the whole folder, provided that this
// holds least bytes.
func (f *folder) reserve(ctx context.Context, least, most int64) (*room, error) {
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for {
		r, freed, err := f.take(least, most)
		if freed == nil {
			return r, err
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// take returns a room, or a channel that is closed when there may be one.
func (f *folder) take(least, most int64) (*room, <-chan struct{}, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	capacity, err := f.capacity()
	size := min(most, capacity)
	switch {
	case err != nil:
		return nil, nil, unusable(err)
	case least > capacity:
		return nil, nil, noRoom(least, capacity)
	case f.reserved+size > capacity:
		return nil, f.freed, nil
	}
	dir, err := os.MkdirTemp(f.dir, "")
	if err != nil {
		return nil, nil, unusable(err)
	}
	f.reserved += size
	return &room{folder: f, dir: dir, size: size}, nil, nil
}

// capacity returns how many bytes all copies may take now. It leaves spare bytes free, because the Raft log may be
// on the same disk.
func (f *folder) capacity() (int64, error) {
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		return 0, err
	}

	// What the copies have written so far is missing from the free space, but belongs to the capacity.
	files, err := fs.Glob(os.DirFS(f.dir), "*/*")
	if err != nil {
		return 0, err
	}
	var written int64
	for _, name := range files {
		var file unix.Stat_t
		if unix.Lstat(filepath.Join(f.dir, name), &file) == nil { // else its copy has just ended
			written += file.Blocks * 512
		}
	}

	var disk unix.Statfs_t
	if err := unix.Statfs(f.dir, &disk); err != nil {
		return 0, err
	}
	free := int64(disk.Bavail * uint64(disk.Bsize))
	return min(f.size, max(free+written-f.spare, 0)), nil
}

func (f *folder) free(size int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reserved -= size
	close(f.freed)
	f.freed = make(chan struct{})
}

func (f *folder) remove(dir string) {
	if err := os.RemoveAll(dir); err != nil {
		f.logger.Warn("staged images not removed: check openstack.staging.directory", "error", err)
	}
}

// file returns the path of the copy's file in a format.
func (r *room) file(format string) string { return filepath.Join(r.dir, "image."+format) }

// shrink keeps only size bytes. It fails if the room has fewer.
func (r *room) shrink(size int64) error {
	if size > r.size {
		return noRoom(size, r.size)
	}
	r.folder.free(r.size - size)
	r.size = size
	return nil
}

func (r *room) release() {
	r.folder.remove(r.dir)
	r.folder.free(r.size)
}

func noRoom(need, have int64) error {
	return fmt.Errorf("the copy needs %d GiB for staging, and the node has %d: raise openstack.staging.size, or free space on the disk of openstack.staging.directory",
		gib(need), have>>30)
}

func unusable(err error) error {
	return fmt.Errorf("stage the image: %w: check openstack.staging.directory", err)
}

// gib returns how many GiB hold size bytes.
func gib(size int64) int64 { return (size-1)>>30 + 1 }
