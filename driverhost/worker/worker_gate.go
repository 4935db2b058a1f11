package worker

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// errNoLease is the gate's error while the service holds no lease.
var errNoLease = errors.New("no lease")

// gate admits or rejects the driver calls of one service. It stores no open or closed
// flag. For every call it checks the applied state and the lease, under one lock. It
// cancels running calls as soon as either check fails.
type gate struct {
	host  string
	state view
	lease Lease

	// ungated counts the running driver calls that bypass the gate, such as a promotion.
	ungated atomic.Int32

	mu      sync.Mutex
	told    uint64 // epoch that the running driver was last told; 0 if none
	running map[*admission]struct{}
	changed chan struct{} // closed and replaced when told changes or a call ends
}

// admission is one running call.
type admission struct {
	purpose
	token  driverhost.Token // token with which the call was admitted
	cancel context.CancelCauseFunc
}

// purpose describes what a call is for. The call may run while the state admits its kind.
// A call that the state assigned to this service must also still be assigned to it.
type purpose struct {
	call fsm.Call
	owed func(*fsm.State) bool // nil: the state did not assign the call
}

func newGate(host string, state State, lease Lease) *gate {
	return &gate{
		host:    host,
		state:   view{state, host},
		lease:   lease,
		running: map[*admission]struct{}{},
		changed: make(chan struct{}),
	}
}

// setTold records the epoch that the running driver was told. Zero means that the driver has
// just started or has ended.
func (g *gate) setTold(epoch uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.told = epoch //mutant:told-kept-over-a-restart
	g.notifyWaiters()
}

func (g *gate) lastTold() uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.told
}

// admits returns why a call would be rejected now, or nil.
func (g *gate) admits(call fsm.Call) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, _, err := g.check(purpose{call: call})
	return err
}

// check returns whether a call may run. It checks the lease first, because the lease proves
// that the local state has caught up. The caller holds g.mu.
func (g *gate) check(p purpose) (held context.Context, token driverhost.Token, err error) {
	held, _ = g.lease.Current()
	if held == nil {
		return nil, driverhost.Token{}, errNoLease //mutant:gate-ignores-the-lease
	}

	g.state.View(func(s *fsm.State) {
		err = s.Admit(g.host, g.told, p.call) //mutant:gate-ignores-the-state
		if err != nil {
			return
		}
		if p.owed != nil && !p.owed(s) {
			err = errSuperseded
			return
		}
		token = tokenOf(s, g.host)
	})
	return held, token, err
}

// tokenOf returns the fencing token for ordinary calls of a service.
func tokenOf(s *fsm.State, host string) driverhost.Token {
	svc, _ := s.Service(host)
	cl, _ := s.Cluster(svc.ClusterName())
	return driverhost.Token{Epoch: cl.Epoch, Claim: s.Fence(cl.Claim)}
}

// await blocks until a call would be admitted, until wanted returns false, or until ctx
// ends.
func (g *gate) await(ctx context.Context, call fsm.Call, wanted func(*fsm.State) bool) {
	for {
		// Take the channels before the check, so that no change is missed in between.
		g.mu.Lock()
		toldChanged := g.changed
		g.mu.Unlock()
		_, leaseChanged := g.lease.Current()
		var stillWanted bool
		stateChanged := g.state.View(func(s *fsm.State) { stillWanted = wanted(s) })
		if !stillWanted || g.admits(call) == nil {
			return
		}

		select {
		case <-stateChanged:
		case <-leaseChanged:
		case <-toldChanged:
		case <-ctx.Done():
			return
		}
	}
}

// enter admits a call. The returned context ends with ctx, with the lease, or when the
// state no longer admits the call. The caller must call leave after the driver has
// returned.
func (g *gate) enter(ctx context.Context, p purpose) (admitted context.Context, token driverhost.Token, leave func(), err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	held, token, err := g.check(p) //mutant:moved-call-begins
	if err != nil {
		return nil, driverhost.Token{}, nil, err
	}

	// Register the call under the lock of the check. A drain then either finds the call, or the check has refused it.
	admitted, end := withLease(ctx, held, g.lease)
	a := &admission{purpose: p, token: token, cancel: end}
	g.running[a] = struct{}{}
	return admitted, token, func() {
		end(context.Canceled)
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.running, a)
		g.notifyWaiters()
	}, nil
}

// watch cancels running calls that are no longer admitted, until ctx ends.
func (g *gate) watch(ctx context.Context) {
	for {
		// Take the channels before the check, so that no change is missed in between.
		stateChanged := g.state.View(func(*fsm.State) {})
		_, leaseChanged := g.lease.Current()
		g.cancelUnwanted()
		select {
		case <-stateChanged:
		case <-leaseChanged:
		case <-ctx.Done():
			return
		}
	}
}

func (g *gate) cancelUnwanted() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for a := range g.running {
		_, token, err := g.check(a.purpose) //mutant:moved-call-goes-on
		// A whole failover may have passed since the last check. Only the token shows that.
		if err == nil && token != a.token { //mutant:call-outlives-its-epoch
			err = errSuperseded
		}
		if err != nil {
			a.cancel(err) //mutant:running-calls-go-on
		}
	}
}

// idle reports whether no call is running.
func (g *gate) idle() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.running) == 0
}

// hasRunningCalls reports whether a driver call is running that a drain must wait for, admitted or ungated.
func (g *gate) hasRunningCalls() bool { return g.ungated.Load() > 0 || !g.idle() }

// awaitIdle waits until no call is running.
func (g *gate) awaitIdle(ctx context.Context) error {
	for {
		g.mu.Lock()
		idle := len(g.running) == 0
		changed := g.changed
		g.mu.Unlock()
		if idle {
			return nil
		}
		if !receive(ctx, changed) {
			return context.Cause(ctx)
		}
	}
}

// notifyWaiters notifies the goroutines that wait for the gate. The caller holds g.mu.
func (g *gate) notifyWaiters() {
	close(g.changed)
	g.changed = make(chan struct{})
}

// withLease returns a context for driver calls that ends with ctx and with held, the context
// of the current lease.
func withLease(ctx, held context.Context, lease driverhost.Deadline) (context.Context, context.CancelCauseFunc) {
	both, cancel := context.WithCancelCause(driverhost.WithDeadline(ctx, unbroken{lease: lease, held: held}))
	stop := context.AfterFunc(held, func() { cancel(context.Cause(held)) })
	return both, func(cause error) {
		stop()
		cancel(cause)
	}
}

// unbroken is the deadline of calls under one unbroken lease.
type unbroken struct {
	lease driverhost.Deadline
	held  context.Context //nolint:containedctx // ends with the lease
}

// Deadline returns zero once the lease has expired, even if a new one is held. Calling the
// lease's Deadline first ends the context of an expired lease.
func (l unbroken) Deadline() (until time.Duration, renewed <-chan struct{}) {
	until, renewed = l.lease.Deadline()
	if l.held.Err() != nil {
		until = 0
	}
	return until, renewed
}

// leaseEnded reports whether the lease of a driver call has expired. It reads the lease's clock,
// because the timer that ends the call's context may be late in a process that was stopped.
func leaseEnded(call context.Context) bool {
	until, _ := driverhost.DeadlineOf(call).Deadline()
	return until == 0
}

// lostOnlyLease reports whether a failed call ended because its lease did.
func lostOnlyLease(call context.Context, failure error) bool {
	return failure != nil && (errors.Is(failure, driverhost.ErrLeaseEnded) || leaseEnded(call))
}
