// Package directory keeps objects as files, as Cinder's posix and NFS drivers do. No name and no
// symbolic link leads out of the directory.
package directory

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
)

// Store is an [objects.Store] whose containers are subdirectories.
type Store struct {
	path         string
	stallTimeout time.Duration
	running      chan struct{} // one element for each call of the file system
}

// New returns the store in a directory. It never makes that directory, since a missing one may be
// a share that is not mounted.
func New(dir string, stallTimeout time.Duration) *Store {
	return &Store{path: dir, stallTimeout: stallTimeout, running: make(chan struct{}, maxCalls)}
}

// DefaultContainer implements [objects.Store].
func (*Store) DefaultContainer(id string) string { return path.Join(id[:2], id[2:4], id) }

// Container implements [objects.Store].
func (s *Store) Container(_, name string) (objects.Container, error) {
	for part := range strings.SplitSeq(strings.TrimSuffix(name, "/"), "/") {
		if !objects.IsSafeSegment(part) || len(name) > 255 {
			return nil, fmt.Errorf("container %.255q is not allowed: "+
				"need a relative path of at most 255 bytes, without . and .. in it", name)
		}
	}
	if top, _, _ := strings.Cut(name, "/"); strings.EqualFold(top, objects.CatalogName) {
		return nil, fmt.Errorf("container %.255q is not allowed: %s is reserved", name, objects.CatalogName)
	}
	return container{s, path.Clean(name)}, nil
}

// Catalog implements [objects.Store].
func (s *Store) Catalog() (objects.Container, string) { return container{s, objects.CatalogName}, "" }

type container struct {
	*Store

	name string
}

// The modes are Cinder's, whatever the umask, so that both services can work through one group.
const (
	fileMode   = 0o660
	folderMode = 0o770
)

// Create implements [objects.Container].
func (c container) Create(ctx context.Context) error {
	return c.runInRoot(ctx, func(root *os.Root) error {
		at := "."
		for part := range strings.SplitSeq(c.name, "/") {
			at = path.Join(at, part)
			if err := makeFolder(root, at); err != nil && !errors.Is(err, fs.ErrExist) {
				return err
			}
		}
		return nil
	})
}

func makeFolder(root *os.Root, name string) error {
	if err := root.Mkdir(name, folderMode); err != nil {
		return err
	}
	made, err := root.Stat(name)
	if err != nil {
		return err
	}
	mode := made.Mode() | folderMode // keeps an inherited setgid bit
	return errors.Join(root.Chmod(name, mode), syncFolder(root, path.Dir(name)))
}

func syncFolder(root *os.Root, name string) error {
	f, err := root.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Put implements [objects.Container].
func (c container) Put(ctx context.Context, name string, data []byte) error {
	return c.Stream(ctx, name, bytes.NewReader(data))
}

// Stream implements [objects.Container]. Each writer has its own temporary file, so a late one
// cannot truncate a finished object.
func (c container) Stream(ctx context.Context, name string, data io.Reader) error {
	temporary := path.Join(c.name, objects.TempPrefix+strings.TrimPrefix(name, objects.TempPrefix)+"."+rand.Text())
	f, err := c.open(ctx, temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL)
	if err != nil {
		return err
	}

	_, err = io.Copy(f, data)
	if err == nil {
		// Sync before the rename, so that a crash leaves the whole object or none.
		err = c.runInRoot(ctx, func(root *os.Root) error {
			if err := errors.Join(f.raw.Chmod(fileMode), f.raw.Sync(), f.raw.Close()); err != nil {
				return err
			}
			return errors.Join(root.Rename(temporary, path.Join(c.name, name)), syncFolder(root, c.name))
		})
	}
	if err != nil {
		_ = f.Close() // the first error is the cause
		// If this fails too, the file goes when its backup is finished or deleted.
		_ = c.runCleanup(ctx, c.withRoot(func(root *os.Root) error { return root.Remove(temporary) }))
	}
	return err
}

// Open implements [objects.Container].
func (c container) Open(ctx context.Context, name string, offset int64) (io.ReadCloser, error) {
	f, err := c.open(ctx, path.Join(c.name, name), os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	f.offset = offset
	return f, nil
}

// List implements [objects.Container].
func (c container) List(ctx context.Context, prefix string, visit func(string) error) error {
	f, err := c.open(ctx, c.name, os.O_RDONLY|syscall.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // reading leaves nothing to flush
	for {
		names, err := f.readNames(prefix)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, name := range names {
			if err := visit(name); err != nil {
				return err
			}
		}
	}
}

// Remove implements [objects.Container]. A folder that is named after the backup goes with its last file.
func (c container) Remove(ctx context.Context, name string) error {
	return c.runInRoot(ctx, func(root *os.Root) error {
		err := root.Remove(path.Join(c.name, name))
		if id := path.Base(c.name); len(id) == 36 && strings.Contains(name, "_backup_"+id) {
			_ = root.Remove(c.name) // fails while it has files
		}
		return err
	})
}
