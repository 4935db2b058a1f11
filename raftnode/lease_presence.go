package raftnode

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Presence is what the leader knows about a service's lease.
type Presence struct {
	Up       bool     `cbor:"1,keyasint"` // whether it holds a lease
	LastSeen fsm.Time `cbor:"2,keyasint"` // when it last requested a lease that was granted; zero if unknown

	// GivenUpIn is the longest time for which a failover still waits for the service. It is
	// zero if none waits.
	GivenUpIn time.Duration `cbor:"3,keyasint,omitempty"`
}

// presenceResponse contains the presence of all services, and the index of the last command
// that was committed when the leader proved its leadership.
type presenceResponse struct {
	Seen  map[string]Presence `cbor:"1,keyasint"`
	Index uint64              `cbor:"2,keyasint"`
}

// Presence returns the presence of each service by host, as the leader sees it. It
// retries through elections until ctx ends, and then returns [fsm.ErrNoLeader]. Callers
// share the map, and must not modify it.
func (n *Node) Presence(ctx context.Context) (seen map[string]Presence, err error) {
	err = n.retry(ctx, func() error {
		if _, hasReadLease := n.leasedIndex(); !hasReadLease {
			seen, err = n.presences.get(ctx, struct{}{})
			return err
		}
		response, err := n.handlePresence(ctx, readRequester{})
		seen = response.Seen
		return err
	})
	return seen, err
}

// askPresence asks the leader, which may be this node, for all callers that wait.
func (n *Node) askPresence(ctx context.Context, _ struct{}) (map[string]Presence, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*n.cfg.Timing.rpcTimeout())
	defer cancel()
	answer, err := askLeader[presenceResponse](ctx, n, methodPresence, n.readerTerm())
	return answer.Seen, err
}

// firstRenewalWait returns how long a new leader waits for lease requests before it reports a service as
// down. Members send one as soon as they learn of the leader. A service without a request
// in that time has no lease, or cannot reach the leader.
func (t Timing) firstRenewalWait() time.Duration { return max(300*time.Millisecond, t.Heartbeat/2) }

// handlePresence answers for the leader. It fails if no majority confirms this leader, because
// another leader may have granted leases in the meantime.
func (n *Node) handlePresence(ctx context.Context, by readRequester) (presenceResponse, error) {
	lead, err := n.leading()
	if err != nil {
		return presenceResponse{}, err
	}

	if err := lead.awaitFirstRenewals(ctx); err != nil {
		return presenceResponse{}, err
	}
	read, err := n.readIndex(ctx, by) //mutant:presence-unproven
	if err != nil {
		return presenceResponse{}, err
	}

	// This leader knows only its own grants. For a service that has not asked it yet, the last poll still
	// has the time of an earlier leader's grant.
	seen := map[string]Presence{}
	before := n.lastPresence()
	now := n.cfg.Clock()
	n.View(func(s *fsm.State) {
		o := lead.observedSteps(now)
		for svc := range s.Services() { // drops services that are no longer registered
			g, _ := lead.leases.Last(svc.Host)
			seen[svc.Host] = Presence{
				Up:        now < g.Until,
				LastSeen:  max(fsm.TimeOf(g.Asked), before[svc.Host].LastSeen),
				GivenUpIn: lead.givenUpIn(s, &svc, o, now),
			}
		}
	})
	return presenceResponse{Seen: seen, Index: read.Index}, nil
}

// awaitFirstRenewals waits until this leader has granted every service a lease, but no longer than
// firstRenewalWait after it began to lead.
func (lead *leadership) awaitFirstRenewals(ctx context.Context) error {
	left := lead.node.cfg.timeUntil(lead.leases.Since() + lead.node.cfg.Timing.firstRenewalWait())
	if left == 0 {
		return nil
	}

	late := time.NewTimer(left)
	defer late.Stop()
	for {
		// Look for a service without a grant. The channel signals the next grant to any service.
		var granted <-chan struct{}
		lead.node.View(func(s *fsm.State) {
			for svc := range s.Services() {
				if g, next := lead.leases.Last(svc.Host); g.Asked.IsZero() {
					granted = next
				}
			}
		})
		if granted == nil {
			return nil
		}

		select {
		case <-granted:
		case <-late.C:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// pollLeader regularly asks the leader for the presence of services. It remembers when each
// was last seen, so that a new leader can still report it. It also checks whether this
// node keeps up with the leader. The results only inform operators.
func (n *Node) pollLeader(ctx context.Context) {
	var detector lagDetector
	round := min(n.cfg.Lease.Duration, 7*time.Second) // long enough for two slow syncs
	tick := time.NewTicker(round)
	defer tick.Stop()
	for receive(ctx, tick.C) {
		attempt, cancel := context.WithTimeout(ctx, round)
		answer, err := askLeader[presenceResponse](attempt, n, methodPresence, n.readerTerm())
		cancel()
		if ctx.Err() != nil {
			return
		}

		lags := detector.check(n.replica.Index(), answer.Index, err)
		n.mu.Lock()
		if err == nil {
			n.knownPresence = answer.Seen
		}
		was := n.lagError
		n.lagError = lags
		n.mu.Unlock()

		switch {
		case lags != nil && was == nil:
			n.logger.Warn("node fell behind", "error", lags)
		case lags == nil && was != nil:
			n.logger.Info("node caught up")
		}
	}
}

// failuresBeforeLagging is how many questions in a row must fail before this node reports that it
// reaches no leader. An election alone costs one answer.
const failuresBeforeLagging = 2

// lagDetector compares this node with the leader in each round.
type lagDetector struct {
	lastCommitted uint64 // index that was committed at the leader's last answer
	failures      int    // failed questions since then
}

// check returns why this node fell behind, or nil. A round is long enough to apply
// everything that was committed in the previous one, unless replication is stuck.
func (d *lagDetector) check(applied, committed uint64, err error) error {
	if err != nil {
		d.failures++
		if d.failures >= failuresBeforeLagging {
			return fmt.Errorf("no leader that a majority confirms has answered lately: %w", err)
		}
		return nil
	}

	expected := d.lastCommitted
	d.failures = 0
	d.lastCommitted = committed
	if applied < expected {
		return fmt.Errorf("this node has applied the log up to entry %d, and entry %d was committed a while ago: "+
			"its replication stands still", applied, expected)
	}
	return nil
}

// Lags returns why the state that this node shows may be stale, or nil. Either its
// replication is stuck, or it reaches no leader that a majority confirms.
func (n *Node) Lags() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.lagError
}

// lastPresence returns the presence of services from the leader's last answer. Callers must
// not modify it.
func (n *Node) lastPresence() map[string]Presence {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.knownPresence
}
