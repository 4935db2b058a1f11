package process

import (
	"context"
	"errors"
	"os"
	"path"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// watchedLease is a lease that tells when a driver checks it, which it does before each request to its storage.
type watchedLease struct {
	*grant

	checked func()
}

// Deadline implements [driverhost.Deadline].
func (l watchedLease) Deadline() (until time.Duration, renewed <-chan struct{}) {
	l.checked()
	return l.grant.Deadline()
}

type aliveKey struct{}

// ReportAlive restarts the [Program].Stall of a call, but no timeout of the agent. It is for a request to the storage
// that is known to take long. The driver must bound for how long it repeats the report.
func ReportAlive(ctx context.Context) {
	if alive, ok := ctx.Value(aliveKey{}).(func()); ok {
		alive()
	}
}

// watchStall ends the process if a call stands still for [Program].Stall. The call must use the returned
// context, and call stop when it returns.
func (s *server) watchStall(ctx context.Context, lease *grant, method string) (watched context.Context, stop func()) {
	if s.program.Stall == 0 || !changes(method) {
		return ctx, func() {}
	}

	// A cancelled call is still watched, because the agent waits for its end.
	timer, stop := driverhost.WithProgressTimeout(context.WithoutCancel(s.base), s.program.Stall)
	context.AfterFunc(timer, func() {
		if errors.Is(context.Cause(timer), context.DeadlineExceeded) {
			s.logger.Error("ending the driver, because a call hangs in the storage's library", "method", path.Base(method), "after", s.program.Stall.String())
			_ = unix.Kill(os.Getpid(), unix.SIGKILL) // this kills the current process, so no error can be reported
		}
	})
	alive := func() { driverhost.ReportProgress(timer) }
	ctx = context.WithValue(ctx, aliveKey{}, alive)
	ctx = driverhost.WithDeadline(ctx, watchedLease{grant: lease, checked: alive})
	return driverhost.WithProgress(ctx, alive), stop
}
