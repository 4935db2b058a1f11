package file

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	// copyingDir holds volumes and snapshots until all of their bytes are copied. It
	// holds nothing else, so leftovers are found without listing all snapshots.
	copyingDir = "copying"

	// copyBlock is the unit of copying, in bytes.
	copyBlock = 1 << 20
)

// draft is an unfinished copy. The lock on it ends with the process that makes it. A
// draft without a lock was therefore left by a process that was killed.
type draft struct{ *os.File }

// discard removes a draft that was not published. It ignores a nil draft.
func (f *draft) discard() {
	if f != nil {
		_, _ = remove(f.Name()), f.Close()
	}
}

// stageCopy makes a crash-consistent copy of the file at a path. It returns no draft if
// the name is already in place.
func (s *site) stageCopy(ctx context.Context, token driverhost.Token, name, source string) (f *draft, err error) {
	err = s.exclusive(ctx, func(st siteState) error {
		if err := s.enter(st, token); err != nil {
			return err
		}
		if there, err := exists(s.place(name)); err != nil || there {
			return err
		}
		f, err = s.newDraft(name)
		return err
	})
	if err != nil || f == nil {
		return f, err
	}
	if err := s.captureFile(ctx, f.File, source); err != nil {
		return f, err
	}
	return f, s.sync(f.File)
}

// newDraft creates a draft under the site's lock. Otherwise another process could take
// the draft for a leftover before it is locked.
func (s *site) newDraft(name string) (*draft, error) {
	if err := errors.Join(s.makeDir(s.file(copyingDir)), s.dropLeftDrafts()); err != nil {
		return nil, err
	}
	path := s.file(copyingDir, name+"."+rand.Text()+tmpSuffix)
	f, err := openFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, modeWritable)
	if err != nil {
		return nil, err
	}
	if err := lockOpen(f, path); err != nil {
		return nil, errors.Join(err, remove(path), f.Close())
	}
	return &draft{f}, nil
}

// dropLeftDrafts removes the drafts of processes that were killed. The caller holds the
// site's lock.
func (s *site) dropLeftDrafts() error {
	names, err := listOptional(s.file(copyingDir), func(string) bool { return true })
	for _, name := range names { //mutant:left-copies-kept
		path := s.file(copyingDir, name)
		l, lockErr := tryLock(path)
		if errors.Is(lockErr, errLocked) {
			continue // another process is still copying //mutant:copy-under-way-removed
		}
		// EACCES means that the draft is read-only, so a process was about to publish it.
		// That needs the site's lock, which the caller now holds.
		if lockErr == nil || errors.Is(lockErr, unix.EACCES) {
			lockErr = remove(path)
		}
		err = errors.Join(err, lockErr)
		if l.f != nil {
			err = errors.Join(err, l.unlock())
		}
	}
	return err
}

// publishDraft moves a draft to its final name, under the site's lock. If another call
// has created that file meanwhile, the existing file stays, because users may have
// written to it.
func (s *site) publishDraft(f *draft, name string, mode fs.FileMode) error {
	if f == nil {
		return nil
	}
	if there, err := exists(s.place(name)); err != nil || there { //mutant:slow-copy-replaces-a-volume
		return err
	}
	err := f.Chmod(mode)
	if err == nil {
		err = s.sync(f.File)
	}
	if err != nil {
		return err
	}
	return s.publish(f.Name(), s.place(name))
}

// copyFile copies the file at a path to the empty file dst, with holes for zeros. Nothing may write
// to the source meanwhile; see [site.captureFile].
func copyFile(ctx context.Context, dst *os.File, open func(string) (*os.File, error), source string) (err error) {
	src, err := open(source)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, src.Close()) }()
	fi, err := src.Stat()
	if err != nil {
		return err
	}
	if err := dst.Truncate(fi.Size()); err != nil {
		return err
	}
	return eachBlock(ctx, src, fi.Size(), copyBlock, func(index int64, data []byte) error {
		_, err := dst.WriteAt(data, index*copyBlock)
		return err
	})
}
