package driverhost

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// Deadline is the end of a lease.
type Deadline interface {
	// Deadline returns when the lease ends unless it is renewed, on CLOCK_BOOTTIME (see
	// [BootTime]). It returns zero if no lease is held. renewed is closed when the
	// deadline changes.
	Deadline() (until time.Duration, renewed <-chan struct{})
}

// ErrLeaseEnded is the error of a call that was not started, or was cancelled, because its
// lease had ended.
var ErrLeaseEnded = errors.New("the lease has ended")

// BootTime returns the time since the machine started, on CLOCK_BOOTTIME. This clock also
// advances while the machine is suspended; the clock of Go's timers does not.
func BootTime() (time.Duration, error) {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		return 0, fmt.Errorf("read CLOCK_BOOTTIME: %w", err)
	}
	return time.Duration(ts.Nano()), nil
}

type deadlineKey struct{}

// WithDeadline returns a context for driver calls that may work until d. [Allowed] checks
// it.
func WithDeadline(ctx context.Context, d Deadline) context.Context {
	return context.WithValue(ctx, deadlineKey{}, d)
}

// DeadlineOf returns the deadline of a driver call, or nil if it was made without one.
func DeadlineOf(ctx context.Context) Deadline {
	d, _ := ctx.Value(deadlineKey{}).(Deadline)
	return d
}

// Allowed returns an error if the driver must not send another request to its storage.
// Drivers call it right before each request that changes something. The call's context is
// not enough: in a process that was stopped, it may still be alive after the lease has
// ended. The process can also stop between Allowed and the request. Only storage that
// checks the [Token] covers that gap.
func Allowed(ctx context.Context) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	d := DeadlineOf(ctx)
	if d == nil {
		return nil // a test or a tool opened the driver without a lease
	}
	now, err := BootTime()
	if err != nil {
		return err
	}
	if until, _ := d.Deadline(); until <= now { //mutant:deadline-not-asked
		return ErrLeaseEnded
	}
	return nil
}
