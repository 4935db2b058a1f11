package file

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

// errLocked means that another process or goroutine holds the lock.
var errLocked = errors.New("locked by another process")

// fileLock is an exclusive flock. Every acquisition opens the file again, so the lock also
// excludes other goroutines of this process. The kernel frees it when the process dies.
type fileLock struct{ f *os.File }

// tryLock takes the lock at path, or returns errLocked. The file must exist.
func tryLock(path string) (fileLock, error) {
	// NFS emulates an exclusive flock with a write lock, which needs write access.
	f, err := openFile(path, os.O_RDWR, 0)
	if err != nil {
		return fileLock{}, err
	}
	if err := lockOpen(f, path); err != nil {
		return fileLock{}, errors.Join(err, f.Close())
	}
	return fileLock{f}, nil
}

func lockOpen(f *os.File, path string) error {
	err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return errLocked
	}
	if err != nil {
		return fmt.Errorf("flock %s: %w", path, err)
	}

	// The directory may have been replaced since the file was opened. A lock on a file
	// that no other process can find excludes no process.
	mine, err := f.Stat()
	if err != nil {
		return err
	}
	now, err := lstat(path)
	if err != nil {
		return err
	}
	if !os.SameFile(mine, now) {
		return errLocked
	}
	return nil
}

// waitLock takes the lock at path as soon as it is free, unless ctx ends first.
func waitLock(ctx context.Context, path string) (fileLock, error) {
	for tries := 0; ; tries++ {
		if err := ctx.Err(); err != nil {
			return fileLock{}, err
		}
		l, err := tryLock(path)
		if !errors.Is(err, errLocked) {
			return l, err
		}
		pause := sleep.Backoff(100*time.Microsecond, 5*time.Millisecond, tries)
		if err := sleep.For(ctx, pause); err != nil {
			return fileLock{}, fmt.Errorf("waiting for %s: %w", path, err)
		}
	}
}

// unlock frees the lock. Closing its descriptor is not enough, because a new child
// process has a copy of it until it executes its program.
func (l fileLock) unlock() error {
	return errors.Join(unix.Flock(int(l.f.Fd()), unix.LOCK_UN), l.f.Close())
}
