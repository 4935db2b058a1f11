package directory

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
)

// maxCalls bounds the threads that a hanging mount can block.
const maxCalls = 64

// runWithTimeout runs system calls, and abandons them if they hang, because the kernel cannot cancel them.
// After an error, the caller must not touch what do uses.
func (s *Store) runWithTimeout(ctx context.Context, do func() error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, s.stallTimeout, objects.Unavailable(objects.ErrTimeout))
	defer cancel()
	select {
	case s.running <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}

	// An abandoned call keeps its slot until the kernel returns.
	done := make(chan error, 1)
	go func() {
		done <- do()
		<-s.running
	}()
	select {
	case err := <-done:
		return classifyError(err)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// runCleanup is like [Store.runWithTimeout], but also runs after ctx has ended, and waits only briefly.
func (s *Store) runCleanup(ctx context.Context, do func() error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 250*time.Millisecond)
	defer cancel()
	return s.runWithTimeout(ctx, do)
}

func (s *Store) runInRoot(ctx context.Context, do func(*os.Root) error) error {
	return s.runWithTimeout(ctx, s.withRoot(do))
}

// withRoot opens the directory for each call, so the store follows a new mount.
func (s *Store) withRoot(do func(*os.Root) error) func() error {
	return func() error {
		root, err := os.OpenRoot(s.path)
		if errors.Is(err, fs.ErrNotExist) {
			return objects.Unavailable(errors.New("the directory does not exist"))
		}
		if err != nil {
			return err
		}
		return errors.Join(do(root), root.Close())
	}
}

// classifyError returns the cause of an error, without the path.
func classifyError(err error) error {
	if named, ok := errors.AsType[*fs.PathError](err); ok {
		err = named.Err
	}
	switch errno, _ := errors.AsType[syscall.Errno](err); errno { //nolint:exhaustive // the others need no words
	case 0:
		return err
	case syscall.ENOENT, syscall.ENOTDIR:
		return objects.ErrMissing
	case syscall.ENOSPC, syscall.EDQUOT:
		return objects.ErrFull
	case syscall.ESTALE, syscall.ETIMEDOUT, syscall.ENOTCONN, syscall.EHOSTDOWN:
		return objects.Unavailable(errno)
	default:
		return errno
	}
}
