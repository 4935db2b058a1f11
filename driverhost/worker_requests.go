package driverhost

import (
	"context"
	"fmt"
	"sync"

	"github.com/lockstep-storage/lockstep/fsm"
)

// request is a call for which a caller outside the worker waits.
type request struct {
	ctx  context.Context //nolint:containedctx // the caller's context, which also bounds the driver call
	kind fsm.Call
	call func(ctx context.Context, driver Driver, token Token) error
	done chan<- error // buffered, so that an answer never blocks
}

// ask makes a call to the open driver that a freeze does not delay. It returns the gate's error if
// the service may not serve.
func (w *worker) ask(ctx context.Context, call func(context.Context, Driver, Token) error) error {
	return w.askFor(ctx, fsm.CallLook, call)
}

// askFor is ask for any kind of call. One that changes something may be a long copy.
func (w *worker) askFor(ctx context.Context, kind fsm.Call, call func(context.Context, Driver, Token) error) error {
	done, err := w.submit(ctx, kind, call)
	if err != nil {
		return err
	}
	return <-done
}

// submit hands a call to the open driver. Unless that fails, the channel gets an answer.
func (w *worker) submit(ctx context.Context, kind fsm.Call, call func(context.Context, Driver, Token) error) (<-chan error, error) {
	if err := w.resting(); err != nil {
		return nil, err
	}
	done := make(chan error, 1)
	select {
	case w.requests <- request{ctx: ctx, kind: kind, call: call, done: done}:
		return done, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("service %s: its driver is not open: %w", w.svc.Host, context.Cause(ctx))
	}
}

// answerRequests forwards requests to the driver, several at once, until ctx ends.
func (w *worker) answerRequests(ctx context.Context, driver Process) {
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
				q.done <- w.answer(ctx, driver, q)
				<-slots
			})
		case <-ctx.Done():
			return
		}
	}
}

// answer makes the call of a request. It passes the gate like all others.
func (w *worker) answer(ctx context.Context, driver Process, q request) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(context.Canceled)
	defer context.AfterFunc(q.ctx, func() { cancel(context.Cause(q.ctx)) })()                               //nolint:contextcheck // the call ends with either context
	w.gate.await(ctx, fsm.CallLook, func(s *fsm.State) bool { return s.Move().Phase == fsm.MoveExporting }) // a repeated export wakes the driver
	admitted, token, leave, err := w.gate.enter(ctx, purpose{call: q.kind})
	if err != nil {
		return err
	}
	if q.kind == fsm.CallVolume {
		defer w.watchCopy(admitted, driver)()
	}
	defer leave()
	reportToCaller := func() { ReportProgress(q.ctx) } // the caller owns the timeout
	return q.call(WithProgress(admitted, reportToCaller), driver, token)
}
