package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

// tryLock takes the lock on a service, or returns nil if it is taken. Processes that
// inherit the file share the lock, so it is free only after all of them have exited.
func tryLock(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) //mutant:lock-not-awaited
	if err == nil {
		return f, nil
	}
	closed := f.Close()
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil, closed
	}
	return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), closed)
}

// waitLock retries tryLock until the lock is free or ctx ends.
func waitLock(ctx context.Context, path string) (*os.File, error) {
	const longest = 50 * time.Millisecond
	for pause := time.Millisecond; ; pause = min(2*pause, longest) {
		f, err := tryLock(path)
		if f != nil || err != nil {
			return f, err
		}
		if sleep.For(ctx, pause) != nil {
			return nil, context.Cause(ctx)
		}
	}
}

// Ended reports whether no process holds a lock file: neither a driver, nor anything that it
// started. It returns false if it cannot tell.
func Ended(path string) bool {
	f, _ := tryLock(path)
	return f != nil && f.Close() == nil
}

// Holders returns the ids of the processes that have a lock file open: a driver and
// everything that it started. It finds only processes that this user may inspect.
func Holders(path string) (pids []int) {
	links, err := filepath.Glob("/proc/[0-9]*/fd/*")
	if err != nil {
		return nil
	}
	for _, link := range links {
		if target, err := os.Readlink(link); err != nil || target != path {
			continue
		}
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(filepath.Dir(link))))
		if err == nil && pid != os.Getpid() && !slices.Contains(pids, pid) {
			pids = append(pids, pid)
		}
	}
	return pids
}
