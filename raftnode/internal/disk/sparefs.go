package disk

import (
	"errors"
	"os"
	"sync"
	"syscall"

	"github.com/hashicorp/raft-wal/types"
)

// spareDescriptors is how many file descriptors the log holds in reserve. A new segment
// needs one for its file and one for its directory.
const spareDescriptors = 4

// spareFS opens the files of the log. It holds file descriptors in reserve, and releases
// them when the process has no other left. If raft-wal ever fails to open a segment, it
// accepts no further entry, and the process would have to end.
type spareFS struct {
	types.VFS

	mu    sync.Mutex
	spare []*os.File
}

func newSpareFS(below types.VFS) *spareFS {
	f := &spareFS{VFS: below}
	f.refill()
	return f
}

// refill fills the reserve as far as descriptors are available. A later call tries again.
func (f *spareFS) refill() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for len(f.spare) < spareDescriptors {
		file, err := os.Open(os.DevNull)
		if err != nil {
			return
		}
		f.spare = append(f.spare, file)
	}
}

// Close releases the reserve.
func (f *spareFS) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	var errs []error
	for _, file := range f.spare {
		errs = append(errs, file.Close())
	}
	f.spare = nil
	return errors.Join(errs...)
}

// withSpare calls do. If that fails for lack of descriptors, it releases the reserve and
// calls do once more.
func withSpare[T any](f *spareFS, do func() (T, error)) (T, error) {
	defer f.refill()
	got, err := do()
	if !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.ENFILE) { //mutant:log-without-spare-descriptors
		return got, err
	}
	if err := f.Close(); err != nil {
		return got, err
	}
	return do()
}

// Create implements [types.VFS].
func (f *spareFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	return f.writable(dir, func() (types.WritableFile, error) { return f.VFS.Create(dir, name, size) })
}

// OpenWriter implements [types.VFS].
func (f *spareFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	return f.writable(dir, func() (types.WritableFile, error) { return f.VFS.OpenWriter(dir, name) })
}

// OpenReader implements [types.VFS].
func (f *spareFS) OpenReader(dir, name string) (types.ReadableFile, error) {
	return withSpare(f, func() (types.ReadableFile, error) { return f.VFS.OpenReader(dir, name) })
}

// ListDir implements [types.VFS].
func (f *spareFS) ListDir(dir string) ([]string, error) {
	return withSpare(f, func() ([]string, error) { return f.VFS.ListDir(dir) })
}

// Delete implements [types.VFS]. It needs a descriptor to sync the directory.
func (f *spareFS) Delete(dir, name string) error {
	_, err := withSpare(f, func() (struct{}, error) { return struct{}{}, f.VFS.Delete(dir, name) })
	if errors.Is(err, os.ErrNotExist) {
		return nil // the first attempt has already removed the file
	}
	return err
}

func (f *spareFS) writable(dir string, open func() (types.WritableFile, error)) (types.WritableFile, error) {
	file, err := withSpare(f, open)
	if err != nil {
		return nil, err
	}
	return &spareFile{WritableFile: file, fs: f, dir: dir}, nil
}

// spareFile is a file whose first sync also syncs its directory, which needs another
// descriptor.
type spareFile struct {
	types.WritableFile
	fs  *spareFS
	dir string
}

// Sync implements [types.WritableFile]. If raft-wal gets no descriptor for the directory,
// it has still synced the file, and does not retry the directory. So the second attempt
// syncs only the directory.
func (f *spareFile) Sync() error {
	next := f.WritableFile.Sync
	_, err := withSpare(f.fs, func() (struct{}, error) {
		err := next()
		next = func() error { return syncDir(f.dir) } //mutant:directory-not-synced-after-spare
		return struct{}{}, err
	})
	return err
}
