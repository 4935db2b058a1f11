package worker

import (
	"context"
	"fmt"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// requestFunc calls the open driver, with the token under which the gate has admitted the call.
type requestFunc func(context.Context, driverhost.Driver, driverhost.Token) error

// request is a call for which a caller outside the worker waits.
type request struct {
	ctx  context.Context //nolint:containedctx // the caller's context, which also bounds the driver call
	kind fsm.Call
	call requestFunc
	done chan<- error // buffered, so that an answer never blocks
}

// requestServer passes calls from outside the worker, such as a connection or a drill, to the driver that is
// open at the time.
type requestServer struct {
	*member

	queue chan request // unbuffered, so a caller waits until a driver is open
}

// queryDriver makes a call to the open driver that a freeze does not delay. It returns the gate's error if
// the service may not serve.
func (rs *requestServer) queryDriver(ctx context.Context, call requestFunc) error {
	return rs.requestCall(ctx, fsm.CallLook, call)
}

// requestCall is [requestServer.queryDriver] for any kind of call. One that changes something may be a long copy.
func (rs *requestServer) requestCall(ctx context.Context, kind fsm.Call, call requestFunc) error {
	done, err := rs.submitRequest(ctx, kind, call)
	if err != nil {
		return err
	}
	return <-done
}

// submitRequest hands a call to the open driver. Unless that fails, the channel gets an answer.
func (rs *requestServer) submitRequest(ctx context.Context, kind fsm.Call, call requestFunc) (<-chan error, error) {
	if err := rs.checkNotPaused(); err != nil {
		return nil, err
	}
	var svc fsm.Service
	rs.state.View(func(s *fsm.State) { svc, _ = s.Service(rs.svc.Host) })
	if svc.IsStandby() {
		return nil, svc.Broken() // the caller asks another member
	}
	done := make(chan error, 1)
	select {
	case rs.queue <- request{ctx: ctx, kind: kind, call: call, done: done}:
		return done, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("service %s: its driver is not open: %w", rs.svc.Host, context.Cause(ctx))
	}
}

// run forwards requests to the driver, several at once, until ctx ends.
func (rs *requestServer) run(ctx context.Context, driver driverhost.Process) {
	var wg sync.WaitGroup
	defer wg.Wait()
	slots := make(chan struct{}, rs.cfg.Concurrency)
	for {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		select {
		case q := <-rs.queue:
			wg.Go(func() {
				q.done <- rs.serveRequest(ctx, driver, q)
				<-slots
			})
		case <-ctx.Done():
			return
		}
	}
}

// serveRequest makes the call of a request. It passes the gate like all others.
func (rs *requestServer) serveRequest(ctx context.Context, driver driverhost.Process, q request) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(context.Canceled)
	stop := context.AfterFunc(q.ctx, func() { cancel(context.Cause(q.ctx)) }) //nolint:contextcheck // either ends the call
	defer stop()

	// A repeated export reopens the driver, so wait for the gate instead of failing.
	rs.gate.await(ctx, fsm.CallLook, func(s *fsm.State) bool { return s.Move().Phase == fsm.MoveExporting })
	admitted, token, leave, err := rs.gate.enter(ctx, purpose{call: q.kind})
	if err != nil {
		return err
	}
	if q.kind == fsm.CallVolume {
		stopWatching := rs.watchCopy(admitted, driver)
		defer stopWatching()
	}
	defer leave()
	reportToCaller := func() { driverhost.ReportProgress(q.ctx) } // the caller owns the timeout
	return q.call(driverhost.WithProgress(admitted, reportToCaller), driver, token)
}
