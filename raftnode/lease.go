package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Lease is the permission of one service to serve, as seen by the service's node. The
// node renews it every fifth of its duration. The duration counts from the moment before
// the request, so a slow answer never extends the lease. A grant takes effect only after
// this node has applied everything that the leader had committed.
type Lease struct {
	node    *Node
	host    string
	cluster string // that the service is configured with; empty outside clusters
	timing  LeaseTiming
	logger  hclog.Logger
	asking  atomic.Bool // a renewal waits for the node's next question

	mu       sync.Mutex
	deadline time.Duration   // on the node's clock
	held     context.Context //nolint:containedctx // it is the lease: it ends when the lease lapses
	end      context.CancelCauseFunc
	timer    *time.Timer   // runs while the lease is held
	changed  chan struct{} // closed and replaced when the lease is granted or ends
	renewed  chan struct{} // closed and replaced whenever the deadline changes
	refused  error         // why the leader refuses the lease, if an operator has to act
}

// errLapsed is the cancellation cause of a lease's context.
var errLapsed = errors.New("the lease has lapsed")

// NewLease returns the lease of a service on this node. The cluster is the one in the
// service's configuration, or empty. The lease can be held only while [Lease.Run] runs.
func (n *Node) NewLease(host, cluster string) *Lease {
	l := &Lease{
		node: n, host: host, cluster: cluster, timing: n.cfg.Lease, changed: make(chan struct{}), renewed: make(chan struct{}),
		logger: n.logger.Named("lease").With("service", host),
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.leases = append(n.leases, l)
	return l
}

// allLeases returns the leases of this node's services. The caller must not modify the list.
func (n *Node) allLeases() []*Lease {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.leases
}

// LeaseRefused returns why the leader refuses leases to services of this node, or nil.
// Each such reason needs an operator.
func (n *Node) LeaseRefused() error {
	var all []error
	for _, l := range n.allLeases() {
		if err := l.whyRefused(); err != nil {
			all = append(all, fmt.Errorf("lease of %s: %w", l.host, err))
		}
	}
	return errors.Join(all...)
}

// Current returns a context that ends with the lease, or nil if the service holds no
// lease. The channel is closed when that changes. If two calls return the same context,
// the lease was held without a break in between.
func (l *Lease) Current() (held context.Context, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lapse(l.node.cfg.Clock())
	return l.held, l.changed
}

// Deadline returns the time on the node's clock at which the lease expires unless
// renewed, or zero without a lease. The channel is closed when the deadline changes.
func (l *Lease) Deadline() (until time.Duration, renewed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lapse(l.node.cfg.Clock())
	return l.deadline, l.renewed
}

// whyRefused returns the reason if the leader refused the last renewal.
func (l *Lease) whyRefused() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.refused
}

// Run keeps the lease renewed until ctx ends, and then releases it.
func (l *Lease) Run(ctx context.Context) {
	defer l.giveUp()
	for ctx.Err() == nil {
		leader, cancel := l.node.underLeader(ctx)
		l.expire() // its own timer may be late: while the machine sleeps, timers stand still //mutant:lease-outlives-a-sleep
		asked := l.node.cfg.Clock()
		next := l.node.nextRenewal(asked)
		err := l.renew(ctx, asked)
		if ctx.Err() == nil {
			l.note(err)
		}
		if err != nil {
			next = l.node.cfg.Clock() + l.timing.Duration/20
		}
		select {
		case <-time.After(l.node.cfg.left(next)):
		case <-leader.Done(): // a new leader does not know about this lease yet
		}
		cancel()
	}
}

// note records why the service has no lease, if waiting does not help: the leader refuses
// it, or this node's replication is stuck. Other errors are temporary.
func (l *Lease) note(err error) {
	if code := fsm.CodeOf(err); code != fsm.ErrConflict && code != fsm.ErrBehind {
		if err != nil {
			l.logger.Trace("not granted yet", "error", err)
		}
		err = nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil && (l.refused == nil || l.refused.Error() != err.Error()) {
		l.logger.Warn("lease refused, service stopped", "error", err)
	}
	l.refused = err
}

// renew requests the lease. Its duration counts from asked.
func (l *Lease) renew(ctx context.Context, asked time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, l.timing.Duration/2)
	defer cancel()
	index, err := l.ask(ctx)
	if err != nil {
		return err
	}
	if err := l.node.Wait(ctx, index); err != nil { //mutant:lease-before-applied
		return err
	}
	l.extend(asked + l.timing.Duration) //mutant:lease-from-the-answer
	return nil
}

// question returns the request that the leader needs to decide on the lease.
func (l *Lease) question() leaseQuestion {
	return leaseQuestion{
		Host: l.host, Node: l.node.cfg.ID, Cluster: l.cluster, Applied: l.node.replica.Index(),
		Duration: l.timing.Duration, Kill: l.timing.Kill, ClockError: l.timing.ClockError,
	}
}

// extend moves the deadline to until, unless that time has already passed.
func (l *Lease) extend(until time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.node.cfg.Clock()
	l.lapse(now) //mutant:lease-revived-after-a-sleep
	if until <= now || until <= l.deadline {
		return
	}
	l.deadline = until
	if l.held == nil {
		l.held, l.end = context.WithCancelCause(context.Background()) //nolint:forbidigo // ends with the lease
		l.timer = time.AfterFunc(l.node.cfg.left(until), l.expire)
		l.changed = wake(l.changed)
		l.logger.Info("lease granted")
	}
	l.renewed = wake(l.renewed)
}

// expire ends the lease at its deadline, even if a renewal is still in progress.
func (l *Lease) expire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lapse(l.node.cfg.Clock()); l.held != nil {
		l.timer.Reset(l.node.cfg.left(l.deadline))
	}
}

// lapse ends the lease if its deadline has passed. The caller holds l.mu.
func (l *Lease) lapse(now time.Duration) {
	if l.held != nil && now >= l.deadline { //mutant:lease-does-not-lapse
		l.logger.Warn("lease expired, service stopped")
		l.release()
	}
}

// release ends the lease. The caller holds l.mu and has checked that the lease is held.
func (l *Lease) release() {
	l.end(errLapsed)
	l.timer.Stop()
	l.held, l.deadline = nil, 0
	l.changed, l.renewed = wake(l.changed), wake(l.renewed)
}

func (l *Lease) giveUp() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held != nil {
		l.release()
	}
}

// wake closes ch, which wakes every goroutine that waits on it, and returns its
// successor.
func wake(ch chan struct{}) chan struct{} {
	close(ch)
	return make(chan struct{})
}
