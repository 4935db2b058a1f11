package directory

import (
	"context"
	"os"
	"slices"
	"strings"
)

const (
	maxTransfer = 256 << 10 // bytes in one system call
	maxUnsynced = 32 << 20  // a longer sync would look like a hanging mount
)

// file is an open file whose calls cannot hang. It is unusable after an error.
type file struct {
	ctx    context.Context
	store  *Store
	raw    *os.File
	offset int64  // of the next read
	dirty  int    // bytes written since the last sync
	buffer []byte // an abandoned call keeps this, and not the caller's memory
}

func (s *Store) open(ctx context.Context, name string, mode int) (*file, error) {
	f := &file{ctx: ctx, store: s}
	err := s.runInRoot(ctx, func(root *os.Root) (err error) {
		f.raw, err = root.OpenFile(name, mode, fileMode)
		return err
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Read implements [io.Reader].
func (f *file) Read(p []byte) (int, error) {
	n := min(len(p), maxTransfer)
	f.buffer = slices.Grow(f.buffer[:0], n)
	err := f.store.runWithTimeout(f.ctx, func() (err error) {
		n, err = f.raw.ReadAt(f.buffer[:n], f.offset)
		if n > 0 {
			err = nil // the next read finds it again
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	f.offset += int64(n)
	return copy(p, f.buffer[:n]), nil
}

// Write implements [io.Writer].
func (f *file) Write(p []byte) (written int, err error) {
	for part := range slices.Chunk(p, maxTransfer) {
		f.buffer = append(f.buffer[:0], part...)
		if err := f.store.runWithTimeout(f.ctx, f.writeBuffer); err != nil {
			return written, err
		}
		written += len(part)
	}
	return written, nil
}

func (f *file) writeBuffer() error {
	n, err := f.raw.Write(f.buffer)
	f.dirty += n
	if err != nil || f.dirty < maxUnsynced {
		return err
	}
	f.dirty = 0
	return f.raw.Sync()
}

// readNames returns those of a folder's next names that have a prefix, or [io.EOF].
func (f *file) readNames(prefix string) ([]string, error) {
	var names []string
	err := f.store.runWithTimeout(f.ctx, func() (err error) {
		names, err = f.raw.Readdirnames(1000)
		return err
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, prefix) }), nil
}

// Close implements [io.Closer].
func (f *file) Close() error { return f.store.runCleanup(f.ctx, f.raw.Close) }
