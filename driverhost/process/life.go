package process

import (
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// guard ends the process after its lease has expired, unless the driver is idle. The process also does that by
// itself (see [wall]). guard covers drivers that violate the contract, and processes that a driver started.
func (r *remote) guard() {
	var end time.Duration // of the lease
	for {
		until, renewed := r.lease.Deadline()
		now, err := driverhost.BootTime()
		switch {
		case err != nil:
			r.logger.Error("clock unavailable, ending the driver", "error", err)
			r.Kill()
			return
		case now >= end && r.child.dying(): // its own timer has fired while the agent was stopped
			r.Kill()
			return
		case until > now:
			end = until
			r.await(renewed, until-now)
		case now >= end && r.idles.Load():
			// Count from now: the answers of calls that ended during a stall may still be on their way.
			r.endAfterLease(now, now, renewed, r.busy)
		default: // if the lease was given up, the process still has its deadline, and may begin more work
			end = min(end, now)
			r.endAfterLease(end, now, renewed, func() bool { return true })
		}
		if r.child.running() != nil {
			return
		}
	}
}

// endAfterLease signals a process that is busy after its lease. It returns when the deadline changes
// or the process has exited.
func (r *remote) endAfterLease(end, now time.Duration, renewed <-chan struct{}, busy func() bool) {
	if !r.await(renewed, end+r.cfg.termAfter()-now) {
		return
	}
	if busy() {
		r.child.signal(unix.SIGTERM)
	}
	if !r.await(renewed, min(end+r.cfg.killAfter()-now, r.cfg.killAfter()-r.cfg.termAfter())) {
		return
	}
	if busy() || r.child.dying() {
		r.Kill()
	}
	select {
	case <-renewed:
	case <-r.child.exited:
	}
}

// await reports whether d has passed before the deadline changed or the process exited.
func (r *remote) await(renewed <-chan struct{}, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-renewed:
	case <-r.child.exited:
	}
	return false
}

// busy reports whether the agent knows of work of the driver: a call, or a process that it has started.
func (r *remote) busy() bool {
	return r.working.Load() > 0 || r.hasOtherProcesses() //mutant:idle-driver-keeps-its-daemon
}

// hasOtherProcesses returns at the first process that it finds, because that one must end in time.
func (r *remote) hasOtherProcesses() bool {
	for pid := range holders(r.cfg.Lock) {
		if pid != r.child.cmd.Process.Pid {
			return true
		}
	}
	return false
}

// changes reports whether a call that needs a lease may change the storage. A measurement may hang
// at a lost site, and must not cost the driver that the failover needs. No drain waits for it either.
func changes(method string) bool { return method != driverpb.Driver_Stats_FullMethodName }

// renewals forwards every renewal of the lease, and the current log level. If a renewal
// does not arrive, the process keeps its old deadline. An idle process has no timer that would
// end it then, so renewals kills one that has stopped answering for a whole lease. The answers
// carry the progress of the running calls.
func (r *remote) renewals() {
	var known time.Duration // the last deadline that the process has confirmed
	missed := 0             // one miss proves nothing: the whole node may have stalled
	for {
		until, renewed := r.lease.Deadline()
		if until > 0 {
			ctx, cancel := context.WithTimeout(r.alive, r.cfg.Kill)
			answer, err := r.driver.Renew(ctx, &driverpb.RenewRequest{Deadline: int64(until), LogLevel: r.logger.GetLevel().String()})
			cancel()
			r.progress.deliver(answer.GetProgressed())
			missed++
			if err == nil {
				known, missed = until, 0
			} else if r.alive.Err() == nil {
				r.logger.Debug("lease renewal not delivered to the driver", "error", err)
			}

			if now, _ := driverhost.BootTime(); missed > 1 && now > known && r.idles.Load() && r.child.running() == nil { //mutant:frozen-driver-lives-on
				r.logger.Warn("killing a driver that does not answer", "pid", r.child.cmd.Process.Pid)
				r.Kill()
			}
		}

		select {
		case <-renewed:
		case <-r.alive.Done():
			return
		}
	}
}

// Lost implements [driverhost.Process].
func (r *remote) Lost() <-chan struct{} { return r.child.exited }

// Kill implements [driverhost.Process].
func (r *remote) Kill() { r.child.signal(unix.SIGKILL) }

// Close closes the driver and waits until no process is left, but at most for K or a second.
// The lock keeps the next driver from opening too early.
func (r *remote) Close() error {
	var err error
	if r.driver.DriverClient != nil {
		err = r.closeDriver()
	}
	_ = r.child.lifeline.Close() // the second close only returns an error
	r.child.signal(unix.SIGKILL)
	if !closedWithin(r.child.gone, max(r.cfg.Kill, slowExit)) {
		return errors.Join(err, fmt.Errorf("driver process %d does not end", r.child.cmd.Process.Pid))
	}
	// A process that released the lock may still hold the pipes open.
	cut := time.AfterFunc(time.Second, func() { _ = r.child.closePipes() })
	r.plugin.Kill() // removes the socket and waits for the last log lines
	cut.Stop()
	_ = r.child.closePipes()
	r.wg.Wait()
	return errors.Join(err, r.sockets.remove())
}

func (r *remote) closeDriver() error {
	if err := r.child.running(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.alive, max(r.cfg.killAfter(), slowExit))
	defer cancel()
	if _, err := r.driver.Close(ctx, &driverpb.CloseRequest{}); err != nil {
		return fmt.Errorf("close the driver: %w", err)
	}
	return nil
}

// intercept makes the calls to the driver. For a request that needs a lease, it returns only
// when the driver has answered, or when no process of the driver is left. Callers rely on a
// returned call having no further effect. An error of the driver is in its response. If the
// error asks for that, intercept repeats the call.
func (r *remote) intercept(ctx context.Context, method string, req, response any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	ask := func(ctx context.Context) error {
		err := r.censor.err(invoke(ctx, method, req, response, conn, opts...))
		r.censor.response(response) //mutant:errors-with-passwords
		return err
	}

	progressID := r.progress.register(ctx)
	defer r.progress.unregister(progressID)

	for first := driverhost.FirstTry(ctx); ; first = false {
		began := time.Now()
		var err error
		if leased, ok := req.(request); ok {
			leased.GetCall().First = first
			leased.GetCall().ProgressId = progressID
			err = r.call(ctx, leased.GetCall(), changes(method), ask)
		} else {
			err = ask(ctx)
		}
		if answer, ok := response.(interface{ GetFailure() *driverpb.Failure }); ok && err == nil {
			err = errorOf(answer.GetFailure())
		}

		if method != driverpb.Driver_WantedLocks_FullMethodName && method != driverpb.Records_NextSave_FullMethodName { // these only wait
			r.onCall(driverhost.Call{Method: path.Base(method), Took: time.Since(began), Err: err})
		}

		pause, again := driverhost.RetryDelay(err)
		if !again || method == driverpb.Points_TakePoint_FullMethodName { // each attempt at a point needs another ID
			return err
		}
		if sleep.For(ctx, min(max(pause, minRetryDelay), maxRetryDelay)) != nil {
			return err
		}
		r.logger.Debug("driver asked for the call again", "method", method, "after", pause, "reason", err)
	}
}

// These bounds apply to the delay after which a driver wants a call again.
const (
	minRetryDelay = 10 * time.Millisecond
	maxRetryDelay = time.Minute
)

// closedWithin reports whether a channel is closed before d has passed.
func closedWithin(ch <-chan struct{}, d time.Duration) bool {
	select {
	case <-ch:
		return true
	case <-time.After(d):
		return false
	}
}

// call makes one call under the lease. When ctx ends, it tells the driver to cancel the
// call, and keeps waiting.
func (r *remote) call(ctx context.Context, call *driverpb.Call, works bool, invoke func(context.Context) error) error { //nolint:revive // only Stats does no work
	if works {
		r.working.Add(1)
		defer r.working.Add(-1)
	}

	lease := driverhost.DeadlineOf(ctx)
	if lease == nil {
		lease = r.lease
	}
	until, _ := lease.Deadline()
	if until <= 0 {
		return driverhost.ErrLeaseEnded
	}
	if err := context.Cause(ctx); err != nil {
		return err
	}

	call.Id, call.Deadline = r.calls.Add(1), int64(until)
	ended, every := make(chan struct{}), time.Second
	defer close(ended)
	if call.GetLong() { // it may start seconds after its cancellation
		every = 50 * time.Millisecond
	}
	// These do not use ctx: the call and its cancellation continue after ctx has ended.
	stop := context.AfterFunc(ctx, func() { r.cancel(call.GetId(), every, ended) }) //nolint:contextcheck // see above
	defer stop()

	err := invoke(r.alive) //nolint:contextcheck // see above
	code := status.Code(err)
	if code == codes.OK {
		return nil
	}
	if code == codes.DeadlineExceeded { // the call came too late, and the driver did nothing
		return driverhost.ErrLeaseEnded
	}

	// The outcome is unknown. End all driver processes, so that the call has no effect after it has returned.
	if code == codes.Unavailable || r.alive.Err() != nil { // the process has probably exited
		r.child.awaitExit()
	} else {
		r.logger.Error("driver broke its contract, killing it", "pid", r.child.cmd.Process.Pid, "error", err)
	}
	r.child.signal(unix.SIGKILL)
	<-r.child.gone
	return fmt.Errorf("%w: %s", driverhost.ErrDriverLost, r.child.cause(err).Error())
}

// cancel tells the driver to cancel a call. It repeats that until the call ends, because
// the message may arrive before the call does. The pauses grow up to longest.
func (r *remote) cancel(id uint64, longest time.Duration, ended <-chan struct{}) {
	for tries := 0; ; tries++ {
		ctx, stop := context.WithTimeout(r.alive, time.Second)
		_, err := r.driver.Cancel(ctx, &driverpb.CancelRequest{Id: id})
		stop()
		if err != nil {
			r.logger.Debug("call not cancelled yet", "error", err)
		}
		if closedWithin(ended, sleep.Backoff(10*time.Millisecond, longest, tries)) {
			return
		}
	}
}

// quiet drops go-plugin's own log lines, since this package logs the same events. It
// forwards the lines of the driver.
type quiet struct {
	hclog.Logger

	driver overheard
}

// Named returns the driver's logger, except for go-plugin's internal parts.
func (q quiet) Named(name string) hclog.Logger {
	if name == "stdio" {
		return q.Logger
	}
	return q.driver
}

// overhear returns the logger for the driver's output.
func (r *remote) overhear() overheard {
	if r.cfg.KeepLog {
		return overheard{r.logger, newCensor(nil, nil), &r.said}
	}
	return overheard{r.logger, r.censor, &r.said}
}

// overheard logs a driver's output, without the secrets of its options.
type overheard struct {
	hclog.Logger

	censor censor
	last   *lastLines
}

// GetLevel returns Trace, so that the logger below decides. go-plugin asks for the level only
// once and drops lines below it, which would ignore later changes.
func (overheard) GetLevel() hclog.Level { return hclog.Trace }

// Log implements [hclog.Logger], as the next methods do.
func (o overheard) Log(level hclog.Level, said string, args ...any) {
	o.last.add(said)
	if end := len(args) - 2; end >= 0 && args[end] == "timestamp" { // go-plugin adds it, and the agent's line has one
		args = args[:end]
	}
	clean := make([]any, len(args))
	for i, arg := range args {
		clean[i] = arg
		text := fmt.Sprint(arg)
		if known := o.censor.Replace(text); known != text {
			clean[i] = known
		}
	}
	o.Logger.Log(level, o.censor.Replace(said), clean...) //mutant:driver-logs-passwords
}

// Trace implements [hclog.Logger].
func (o overheard) Trace(said string, args ...any) { o.Log(hclog.Trace, said, args...) }

// Debug implements [hclog.Logger].
func (o overheard) Debug(said string, args ...any) { o.Log(hclog.Debug, said, args...) }

// Info implements [hclog.Logger].
func (o overheard) Info(said string, args ...any) { o.Log(hclog.Info, said, args...) }

// Warn implements [hclog.Logger].
func (o overheard) Warn(said string, args ...any) { o.Log(hclog.Warn, said, args...) }

// Error implements [hclog.Logger].
func (o overheard) Error(said string, args ...any) { o.Log(hclog.Error, said, args...) }
