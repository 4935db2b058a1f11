package raftnode

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// renewalBatchDelay is how long a node with several services waits for all of them to ask.
	// Their timers fire together.
	renewalBatchDelay = time.Millisecond
	// maxRenewals limits the leases in one question.
	maxRenewals = 512
)

// leaseOutcome is the leader's answer to one of several lease requests.
type leaseOutcome struct {
	Index   uint64       `cbor:"1,keyasint"` // that the node must apply before the lease takes effect
	Refusal *fsm.Refusal `cbor:"2,keyasint,omitempty"`
}

// ask requests the lease, and returns the index that this node must apply before it takes
// effect. The question leaves after the call, so the lease may count from before the call.
func (l *Lease) ask(ctx context.Context) (uint64, error) {
	if len(l.node.allLeases()) == 1 {
		return l.askAlone(ctx)
	}

	l.asking.Store(true)
	defer l.asking.Store(false)
	outcomes, err := l.node.renewals.get(ctx, struct{}{})
	if err != nil {
		return 0, err
	}

	outcome, answered := outcomes[l.host]
	switch {
	case !answered: //mutant:lease-without-an-answer
		return 0, fmt.Errorf("the leader's answer lacks %s: %w", l.host, fsm.ErrInternal)
	case outcome.Refusal != nil: //mutant:refused-among-several-leases
		return 0, outcome.Refusal
	}
	return outcome.Index, nil
}

func (l *Lease) askAlone(ctx context.Context) (uint64, error) {
	grant, err := askForLeases[indexResponse](ctx, l.node, methodLease, func() any { return l.request() })
	return grant.Index, err
}

// askLeases requests the leases of all services that wait for one, and returns the answers by
// host.
func (n *Node) askLeases(ctx context.Context, _ struct{}) (outcomes map[string]leaseOutcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Lease.Duration/2)
	defer cancel()
	asking := slices.DeleteFunc(slices.Clone(n.allLeases()), func(l *Lease) bool { return !l.asking.Load() })

	outcomes = map[string]leaseOutcome{}
	for part := range slices.Chunk(asking, maxRenewals) {
		answers, err := askForLeases[[]leaseOutcome](ctx, n, methodLeaseAll, func() any {
			return leaseRequestsOf(part)
		})
		if err != nil {
			return nil, err
		}
		for i, answer := range answers[:min(len(answers), len(part))] {
			outcomes[part[i].host] = answer
		}
	}
	return outcomes, nil
}

func leaseRequestsOf(leases []*Lease) (all []leaseRequest) {
	for _, l := range leases {
		all = append(all, l.request())
	}
	return all
}

// askForLeases sends a lease request to the leader. If the response is late, it sends a second one
// in parallel, and returns the first success. Between far sites, a lost packet blocks its
// connection for a large part of a lease.
func askForLeases[A any](ctx context.Context, n *Node, method string, newRequest func() any) (A, error) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	answers := make(chan result[A], 2)
	ask := func() {
		response, err := askLeader[A](ctx, n, method, newRequest())
		answers <- result[A]{response, err}
	}

	// Send the request, and repeat it if no answer arrives within a renewal interval.
	asking.Go(ask)
	select {
	case a := <-answers:
		return a.value, a.err
	case <-time.After(n.cfg.Lease.rules().RenewInterval()):
		asking.Go(ask) //mutant:late-lease-question-not-repeated
	}

	// Two requests are under way. The first failure is not final while the other one may succeed.
	a := <-answers
	if a.err != nil {
		a = <-answers
	}
	return a.value, a.err
}

// handleLeaseBatch answers methodLeaseAll. The requests are independent of each other, and share the
// proof of the term.
func (n *Node) handleLeaseBatch(ctx context.Context, from string, requests []leaseRequest) ([]leaseOutcome, error) {
	if len(requests) > maxRenewals {
		return nil, fmt.Errorf("%d leases in a question, at most %d: %w", len(requests), maxRenewals, fsm.ErrInvalid)
	}

	outcomes := make([]leaseOutcome, len(requests))
	var granting sync.WaitGroup
	for i, q := range requests {
		granting.Go(func() {
			grant, err := n.handleLease(ctx, from, q)
			outcomes[i] = leaseOutcome{grant.Index, asRefusal(err)}
		})
	}
	granting.Wait()
	return outcomes, nil
}

// handleLease answers the lease request of a node, which may ask only for its own services.
func (n *Node) handleLease(ctx context.Context, from string, q leaseRequest) (indexResponse, error) {
	if err := requireSelf(from, q.Node); err != nil {
		return indexResponse{}, err
	}
	index, err := n.grantLease(ctx, q)
	return indexResponse{index}, err
}
