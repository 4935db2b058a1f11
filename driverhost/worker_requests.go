package driverhost

import (
	"context"
	"fmt"
	"sync"

	"github.com/lockstep-storage/lockstep/fsm"
)

// requestFunc calls the open driver, with the token under which the gate has admitted the call.
type requestFunc func(context.Context, Driver, Token) error

// request is a call for which a caller outside the worker waits.
type request struct {
	ctx  context.Context //nolint:containedctx // the caller's context, which also bounds the driver call
	kind fsm.Call
	call requestFunc
	done chan<- error // buffered, so that an answer never blocks
}

// queryDriver makes a call to the open driver that a freeze does not delay. It returns the gate's error if
// the service may not serve.
func (w *worker) queryDriver(ctx context.Context, call requestFunc) error {
	return w.requestCall(ctx, fsm.CallLook, call)
}

// requestCall is [worker.queryDriver] for any kind of call. One that changes something may be a long copy.
func (w *worker) requestCall(ctx context.Context, kind fsm.Call, call requestFunc) error {
	done, err := w.submitRequest(ctx, kind, call)
	if err != nil {
		return err
	}
	return <-done
}

// submitRequest hands a call to the open driver. Unless that fails, the channel gets an answer.
func (w *worker) submitRequest(ctx context.Context, kind fsm.Call, call requestFunc) (<-chan error, error) {
	if err := w.resting(); err != nil {
		return nil, err
	}
	var svc fsm.Service
	w.state.View(func(s *fsm.State) { svc, _ = s.Service(w.svc.Host) })
	if svc.IsStandby() {
		return nil, svc.Broken() // the caller asks another member
	}
	done := make(chan error, 1)
	select {
	case w.requests <- request{ctx: ctx, kind: kind, call: call, done: done}:
		return done, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("service %s: its driver is not open: %w", w.svc.Host, context.Cause(ctx))
	}
}

// serveRequests forwards requests to the driver, several at once, until ctx ends.
func (w *worker) serveRequests(ctx context.Context, driver Process) {
	var wg sync.WaitGroup
	defer wg.Wait()
	slots := make(chan struct{}, w.cfg.Concurrency)
	for {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		select {
		case q := <-w.requests:
			wg.Go(func() {
				q.done <- w.serveRequest(ctx, driver, q)
				<-slots
			})
		case <-ctx.Done():
			return
		}
	}
}

// serveRequest makes the call of a request. It passes the gate like all others.
func (w *worker) serveRequest(ctx context.Context, driver Process, q request) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(context.Canceled)
	stop := context.AfterFunc(q.ctx, func() { cancel(context.Cause(q.ctx)) }) //nolint:contextcheck // either ends the call
	defer stop()

	// A repeated export reopens the driver, so wait for the gate instead of failing.
	w.gate.await(ctx, fsm.CallLook, func(s *fsm.State) bool { return s.Move().Phase == fsm.MoveExporting })
	admitted, token, leave, err := w.gate.enter(ctx, purpose{call: q.kind})
	if err != nil {
		return err
	}
	if q.kind == fsm.CallVolume {
		stopWatching := w.watchCopy(admitted, driver)
		defer stopWatching()
	}
	defer leave()
	reportToCaller := func() { ReportProgress(q.ctx) } // the caller owns the timeout
	return q.call(WithProgress(admitted, reportToCaller), driver, token)
}
