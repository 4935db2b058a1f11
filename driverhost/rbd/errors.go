//go:build ceph

package rbd

import (
	"errors"
	"syscall"

	"github.com/ceph/go-ceph/rados"
)

// The errors of Ceph that the driver tells apart. They are negative errno values.
const (
	codeDenied      = -1   // EPERM
	codeNotFound    = -2   // ENOENT
	codeNoAccess    = -13  // EACCES
	codeBusy        = -16  // EBUSY
	codeExists      = -17  // EEXIST
	codeInvalid     = -22  // EINVAL
	codeReadOnly    = -30  // EROFS
	codeNoFeature   = -38  // ENOSYS
	codeNotEmpty    = -39  // ENOTEMPTY
	codeUnsupported = -95  // EOPNOTSUPP
	codeBlocklisted = -108 // ESHUTDOWN
	codeTimedOut    = -110 // ETIMEDOUT
	codeQuota       = -122 // EDQUOT
)

// cephCode returns Ceph's number for an error, or 0.
func cephCode(err error) int {
	if operation, ok := errors.AsType[rados.OperationError](err); ok {
		err = operation.OpError
	}
	var e interface{ ErrorCode() int }
	if errors.As(err, &e) {
		return e.ErrorCode()
	}
	return 0
}

// writeError is Ceph's number for a failed write. go-ceph reports each one as EPERM.
type writeError int

func (e writeError) Error() string { return "write: " + syscall.Errno(-e).Error() }

// ErrorCode returns the negative errno value.
func (e writeError) ErrorCode() int { return int(e) }

// errnoError is an error of Ceph together with its errno. So errors.Is finds [fs.ErrNotExist],
// [fs.ErrExist] and [syscall.ENOSPC], which the agent knows.
type errnoError struct {
	error

	number syscall.Errno
}

// Unwrap returns the error and its meaning.
func (f *errnoError) Unwrap() []error { return []error{f.error, f.number} }

// withErrno adds the errno to an error of Ceph.
func withErrno(err error) error {
	switch code := cephCode(err); code {
	case 0:
		return err
	case codeQuota:
		return &errnoError{err, syscall.ENOSPC}
	default:
		return &errnoError{err, syscall.Errno(-code)}
	}
}
