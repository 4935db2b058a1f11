package driverhost

import (
	"errors"
	"fmt"
	"time"
)

// RetryAfter returns an error that asks for the same call again, after a pause. The agent
// repeats the call for as long as it is still wanted. It is for anything that the storage
// needs time for, such as a demotion that has not arrived at the target yet.
func RetryAfter(pause time.Duration, err error) error { return &retryError{err, pause} }

// RetryDelay returns how long to wait before a call is repeated, if its error asks for that.
func RetryDelay(err error) (delay time.Duration, ok bool) {
	if r, asks := errors.AsType[*retryError](err); asks {
		return r.pause, true
	}
	return 0, false
}

type retryError struct {
	error
	pause time.Duration
}

// Unwrap returns the reason for the pause.
func (e *retryError) Unwrap() error { return e.error }

// The errors that a driver may wrap. Besides them, the agent knows [fs.ErrNotExist],
// [fs.ErrExist], [fs.ErrInvalid], [syscall.ENOSPC] and [errors.ErrUnsupported]. After any
// other error, the outcome of the call is unknown.
var (
	// ErrInvalidReplicationTarget means that the backend has no such target, or cannot
	// fail over to it from the active site. Nothing is promoted.
	ErrInvalidReplicationTarget = errors.New("invalid replication target")

	// ErrUnableToFailOver means that the storage refuses the failover. Nothing is
	// promoted, or the driver has undone everything.
	ErrUnableToFailOver = errors.New("unable to fail over")

	// ErrNotBegun means that the call changed nothing that could hinder the active site,
	// or let another site serve. Another member or a later call may succeed.
	ErrNotBegun = errors.New("this attempt changed nothing")

	// ErrTargetUnreachable means that this member cannot reach the target, though another
	// one may. It wraps [ErrNotBegun].
	ErrTargetUnreachable = fmt.Errorf("replication target cannot be reached: %w", ErrNotBegun)

	// ErrFenced means that the storage has seen a greater token: the caller acts on stale
	// state.
	ErrFenced = errors.New("fenced: the storage has seen a later epoch")

	// ErrBusy means that the current use of the volume forbids the call.
	ErrBusy = errors.New("volume is busy")

	// ErrDriverLost means that the driver's process ended before it answered, so the
	// outcome is unknown. A driver never returns it.
	ErrDriverLost = errors.New("the driver's process has ended")

	// ErrNothingLeft means that a driver did not open, and that no process of it or of an
	// earlier driver works on the storage. Only an [Opener] returns it. Without it, the
	// member does not report that it has drained.
	ErrNothingLeft = errors.New("no driver process is left")

	// ErrProtocol marks the error of a [SiteReader] whose program does not speak this
	// release's protocol. The host does not start that program again.
	ErrProtocol = errors.New("the driver program does not speak the protocol of this release")
)
