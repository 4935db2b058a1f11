package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/lease"
)

// Lease is the permission of one service to serve, as seen by the service's node. The
// node renews it every second, or every fifth of a short duration. The duration counts from the
// moment before the request, so a slow answer never extends the lease. A grant takes effect only
// after this node has applied everything that the leader had committed.
type Lease struct {
	holder  *lease.Holder
	node    *Node
	host    string
	cluster string      // that the service is configured with; empty outside clusters
	asking  atomic.Bool // a renewal waits for the node's next question
}

// NewLease returns the lease of a service on this node. The cluster is the one in the
// service's configuration, or empty. The lease can be held only while [Lease.Run] runs.
func (n *Node) NewLease(host, cluster string) *Lease {
	l := &Lease{node: n, host: host, cluster: cluster}
	l.holder = lease.NewHolder(lease.Config{
		Timing:      n.cfg.Lease.rules(),
		Clock:       n.cfg.Clock,
		Began:       n.began,
		Ask:         l.renew,
		UnderLeader: n.untilLeaderChanges,
		Logger:      n.logger.Named("lease").With("service", host),
	})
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
		if err := l.holder.Refused(); err != nil {
			all = append(all, fmt.Errorf("lease of %s: %w", l.host, err))
		}
	}
	return errors.Join(all...)
}

// Current returns a context that ends with the lease, or nil if the service holds no
// lease. The channel is closed when that changes. If two calls return the same context,
// the lease was held without a break in between.
func (l *Lease) Current() (held context.Context, changed <-chan struct{}) { return l.holder.Current() }

// Deadline returns the time on the node's clock at which the lease expires unless
// renewed, or zero without a lease. The channel is closed when the deadline changes.
func (l *Lease) Deadline() (until time.Duration, renewed <-chan struct{}) { return l.holder.Deadline() }

// Run keeps the lease renewed until ctx ends. The leader then waits for its grace, unless the
// caller gives the lease back.
func (l *Lease) Run(ctx context.Context) { l.holder.Run(ctx) }

// GiveBack tells the leader that it need not wait for this service. The lease ends for good. The
// caller must know that no call of the service runs any more, not even one of an earlier process.
//
// It gives up after the time for an election. After an error, the leader waits for its grace.
func (l *Lease) GiveBack(ctx context.Context) error {
	l.holder.End()
	n := l.node

	// A node that stops does not wait for a majority to return.
	if _, hasLeader := n.leaderID(); !hasLeader && !n.hasQuorumWithoutSelf() {
		return fsm.ErrNoLeader
	}

	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.Election)
	defer cancel()
	return n.retry(ctx, func() error {
		_, err := askLeader[struct{}](ctx, n, methodGiveBack, leaseReturn{
			Host:   l.host,
			Holder: l.holder.ID(),
			Term:   n.raft.CurrentTerm(),
		})
		return err
	})
}

// renew requests the lease, and returns once the grant takes effect.
func (l *Lease) renew(ctx context.Context) error {
	if err := l.node.awaitServedFormat(ctx); err != nil {
		return err
	}
	index, err := l.ask(ctx)
	if err != nil {
		return err
	}
	return l.node.Wait(ctx, index) //mutant:lease-before-applied
}

// request returns the request that the leader needs to decide on the lease.
func (l *Lease) request() leaseRequest {
	n := l.node
	return leaseRequest{
		Host: l.host, Node: n.cfg.ID, Cluster: l.cluster, Applied: n.replica.Index(), Holder: l.holder.ID(),
		Duration: n.cfg.Lease.Duration, Kill: n.cfg.Lease.Kill, ClockError: n.cfg.Lease.ClockError,
	}
}
