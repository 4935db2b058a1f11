package driverhost

import (
	"errors"
	"syscall"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Because marks the error of an operation with one of [fsm.Causes], which its user then learns. Nil stays nil.
func Because(cause fsm.Reason, err error) error {
	if err == nil {
		return nil
	}
	return &causedError{err, cause}
}

type causedError struct {
	error

	cause fsm.Reason
}

// Unwrap returns the error without its mark.
func (e *causedError) Unwrap() error { return e.error }

// causeOf returns the cause of a failure, or "" if users get no cause.
func causeOf(failure error) fsm.Reason {
	switch marked, ok := errors.AsType[*causedError](failure); {
	case ok:
		return marked.cause
	case errors.Is(failure, syscall.ENOSPC):
		return fsm.StorageFull
	}
	return ""
}
