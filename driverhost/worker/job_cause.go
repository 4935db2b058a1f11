package worker

import (
	"errors"
	"slices"
	"syscall"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/fsm"
)

// WithCause attaches one of [fsm.Causes] to the error of an operation. The user sees that cause.
// WithCause returns nil if err is nil.
func WithCause(cause fsm.Reason, err error) error {
	if err == nil {
		return nil
	}
	return &causedError{err, cause}
}

type causedError struct {
	error

	cause fsm.Reason
}

// Unwrap returns the error without its cause.
func (e *causedError) Unwrap() error { return e.error }

// causeIn is like causeOf, and also knows what an error means in an operation.
func causeIn(op *fsm.Operation, failure error) fsm.Reason {
	copying := []fsm.OperationKind{fsm.OpCreateVolume, fsm.OpCreateSnapshot, fsm.OpCreateGroupSnapshot, fsm.OpUploadVolume}
	if errors.Is(failure, driverhost.ErrBusy) && (op.BacksUp() || slices.Contains(copying, op.Kind)) {
		return fsm.SourceBusy
	}
	if errors.Is(failure, backupstore.ErrNotDeletable) && op.Kind == fsm.OpDeleteBackup {
		return fsm.BackupNotDeletable
	}
	return causeOf(failure)
}

// causeOf returns the cause of a failure, or "" if users get no cause.
func causeOf(failure error) fsm.Reason {
	if caused, ok := errors.AsType[*causedError](failure); ok {
		return caused.cause
	}
	if errors.Is(failure, syscall.ENOSPC) {
		return fsm.StorageFull
	}
	return ""
}
