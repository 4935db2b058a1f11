package process

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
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
	for tries := 0; ; tries++ {
		f, err := tryLock(path)
		if f != nil || err != nil {
			return f, err
		}
		pause := sleep.Backoff(time.Millisecond, 50*time.Millisecond, tries)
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
func Holders(path string) []int {
	return slices.Compact(slices.Sorted(holders(path)))
}

// holders yields the processes of [Holders], some of them repeatedly. Reading every descriptor of a
// busy machine takes seconds, so it begins with those under which a driver passes the lock on.
func holders(path string) iter.Seq[int] {
	return func(yield func(int) bool) {
		pids := otherProcesses()
		inherited := []int{lockDescriptor, spareLockDescriptor}
		for _, pid := range pids {
			if hasOpen(pid, inherited, path) && !yield(pid) {
				return
			}
		}
		for _, pid := range pids {
			descriptors := numberedEntries(fmt.Sprintf("/proc/%d/fd", pid))
			if hasOpen(pid, descriptors, path) && !yield(pid) {
				return
			}
		}
	}
}

func otherProcesses() []int {
	self := os.Getpid()
	return slices.DeleteFunc(numberedEntries("/proc"), func(pid int) bool { return pid == self })
}

// hasOpen reports whether one of a process's descriptors refers to path.
func hasOpen(pid int, descriptors []int, path string) bool {
	return slices.ContainsFunc(descriptors, func(descriptor int) bool {
		target, err := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", pid, descriptor))
		return err == nil && target == path
	})
}

// numberedEntries returns the numbers among the names in a directory of /proc.
func numberedEntries(dir string) (numbers []int) {
	entries, _ := os.ReadDir(dir) // the process may have exited, or belong to another user
	for _, entry := range entries {
		if number, err := strconv.Atoi(entry.Name()); err == nil {
			numbers = append(numbers, number)
		}
	}
	return numbers
}
