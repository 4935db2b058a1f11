package process

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// wall stops the work of a driver's process after its lease. It cancels calls at the
// deadline, and makes the kernel kill the process some time later, unless it is idle.
type wall struct {
	logger hclog.Logger

	mu    sync.Mutex
	after time.Duration // time from the deadline to the kill; 0 while no driver is open
	timer *killTimer
	grant *grant // the latest lease
	idles bool   // the timer runs only while the process works
	works int    // running calls and background work
}

var _ interface {
	driverhost.Deadline
	driverhost.Worksite
} = (*wall)(nil)

func newWall(logger hclog.Logger) (*wall, error) {
	timer, err := newKillTimer()
	if err != nil {
		return nil, err
	}
	return &wall{logger: logger, timer: timer}, nil
}

// grant is one unbroken lease on the process's side. Its context ends with the lease.
type grant struct {
	ctx    context.Context //nolint:containedctx // its lifetime is the lease
	cancel context.CancelCauseFunc
	expire *time.Timer
	began  time.Duration

	mu    sync.Mutex
	until time.Duration
}

// Deadline implements [driverhost.Deadline]. It returns no channel, because no caller
// waits for renewals.
func (g *grant) Deadline() (until time.Duration, renewed <-chan struct{}) {
	if g.ctx.Err() != nil {
		return 0, nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.until, nil
}

// Deadline returns the deadline of the current lease, for a driver's background work.
func (w *wall) Deadline() (until time.Duration, renewed <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.deadline(), nil
}

// open arms the kill timer: from now on, the kernel kills the process after a deadline
// without renewal. A renewal may have arrived earlier.
func (w *wall) open(after time.Duration) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.after = after
	return w.arm()
}

// idle lets the process outlive its lease from now on, whenever it does no work.
func (w *wall) idle() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.idles = true
}

// arm sets the kill timer for the latest lease, or clears it. The caller holds w.mu.
func (w *wall) arm() error {
	switch {
	case w.after == 0:
		return nil
	case w.idles && w.works == 0 && !hasChildren(): //mutant:working-driver-taken-for-idle
		return w.timer.clear()
	case w.grant == nil:
		return w.timer.arm(w.after)
	}
	return w.timer.arm(w.grant.end() + w.after)
}

// work sets the kill timer until the caller calls done. It fails if the lease g has ended.
func (w *wall) work(g *grant) (done func(), err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now, err := driverhost.BootTime(); err != nil || g != w.grant || w.deadline() <= now {
		return nil, errors.Join(driverhost.ErrLeaseEnded, err)
	}
	w.works++
	if err := w.arm(); err != nil {
		w.works--
		return nil, err
	}
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.works--
		_ = w.arm() // a timer that stays set only ends an idle process
	}, nil
}

// Begin implements [driverhost.Worksite].
func (w *wall) Begin(ctx context.Context) (leased context.Context, done func(), err error) {
	w.mu.Lock()
	g := w.grant
	w.mu.Unlock()
	rest, err := w.work(g)
	if err != nil {
		return nil, nil, err
	}
	leased, cancel := context.WithCancelCause(driverhost.WithDeadline(ctx, g))
	stop := context.AfterFunc(g.ctx, func() { cancel(driverhost.ErrLeaseEnded) })
	return leased, func() {
		stop()
		cancel(context.Canceled)
		rest()
	}, nil
}

// extend extends the lease to until and returns it. An expired lease stays expired: extend
// begins a new one, and calls from the old lease stay cancelled.
func (w *wall) extend(until time.Duration) (*grant, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now, err := driverhost.BootTime()
	if err != nil {
		return nil, err
	}
	if until <= now {
		return nil, driverhost.ErrLeaseEnded
	}
	held := w.deadline()
	if held <= now {
		w.renew(now, until)
	}
	if until > held { //mutant:older-renewal-shortens-the-lease
		w.grant.move(until)
		err = w.arm() //mutant:renewal-does-not-reach-the-kernel
	}
	return w.grant, err
}

// since returns the current lease if it began before a deadline. A call with that deadline would
// still run under it, had it arrived in time.
func (w *wall) since(deadline time.Duration) (*grant, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now, err := driverhost.BootTime(); err != nil || w.deadline() <= now {
		return nil, errors.Join(driverhost.ErrLeaseEnded, err)
	}
	if w.grant.began >= deadline { //mutant:long-call-under-a-later-lease
		return nil, driverhost.ErrLeaseEnded
	}
	return w.grant, nil
}

// deadline returns the end of the current lease, or zero. The caller holds w.mu.
func (w *wall) deadline() time.Duration {
	if w.grant == nil {
		return 0
	}
	until, _ := w.grant.Deadline()
	return until
}

// renew begins a new lease. The caller holds w.mu.
func (w *wall) renew(now, until time.Duration) {
	if w.grant != nil {
		w.grant.cancel(driverhost.ErrLeaseEnded)
	}
	g := &grant{began: now}
	g.ctx, g.cancel = context.WithCancelCause(context.Background()) //nolint:forbidigo // ends with the lease
	g.expire = time.AfterFunc(until-now, func() { w.lapse(g) })
	w.grant = g
}

func (g *grant) move(until time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.until = until
}

// end returns the last deadline, even if it has passed.
func (g *grant) end() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.until
}

// lapse ends the lease if it has expired, and otherwise resets the timer.
func (w *wall) lapse(g *grant) {
	until := g.end()
	now, err := driverhost.BootTime()
	if err == nil && now < until {
		g.expire.Reset(until - now)
		return
	}
	w.logger.Warn("lease expired, cancelling calls")
	g.cancel(driverhost.ErrLeaseEnded) //mutant:calls-outlive-the-lease-in-the-process
}
