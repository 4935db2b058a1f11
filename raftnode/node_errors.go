package raftnode

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
)

// DiskError is the reason why a process must end at once: its disk hangs or has failed.
type DiskError = disk.Error

// DataError is the reason why a process does not start: its data directory is damaged, in
// use, belongs to another node, or is newer than this release. It is also the reason to
// stop if the other nodes refuse this one for good, or if most of them run an outdated release.
type DataError struct {
	Dir string // the data directory
	Err error  // names the file, the problem and the remedy
}

// openError returns the reason why a data directory cannot be opened. An intact directory
// on a full or read-only disk is not at fault. The node can start again once the disk
// takes writes, without an operator who looks at the directory.
func openError(dir string, err error) error {
	for _, fault := range []error{unix.ENOSPC, unix.EDQUOT, unix.EROFS} {
		if errors.Is(err, fault) {
			return &DiskError{Dir: dir, Err: err}
		}
	}
	return &DataError{Dir: dir, Err: err}
}

// Error implements error.
func (e *DataError) Error() string { return fmt.Sprintf("data directory %s: %v", e.Dir, e.Err) }

// Unwrap returns the underlying problem.
func (e *DataError) Unwrap() error { return e.Err }

func errStopping() error { return fmt.Errorf("this node stops: %w", fsm.ErrNotLeader) }
