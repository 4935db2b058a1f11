package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm"
)

// runLease runs the lease of a new service, which is configured with a cluster that may not be
// the registered one.
func runLease(t *testing.T, f *fleet, n *fleetNode, backend, configured string) *Lease {
	t.Helper()
	host := n.id + "@" + backend
	f.propose(n, fsm.RegisterService{Host: host, Node: n.id, Cluster: "c@" + backend})
	l := n.NewLease(host, configured+"@"+backend)
	var running sync.WaitGroup
	ctx, cancel := contextOf(t)
	running.Go(func() { l.Run(ctx) })
	t.Cleanup(func() { cancel(); running.Wait() })
	return l
}

// manyLeases runs the leases of ten services of a node, which start one after the other.
func manyLeases(t *testing.T, f *fleet, n *fleetNode) (all []*Lease) {
	t.Helper()
	for i := range 10 {
		all = append(all, runLease(t, f, n, fmt.Sprint("b", i), "c"))
		<-time.After(37 * time.Millisecond)
	}
	return all
}

func TestRenewalsOfSeveralServices(t *testing.T) {
	t.Parallel()
	story(t, "they share a question", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		sound := manyLeases(t, f, n)
		<-time.After(fleetLease().Duration)
		var questions atomic.Int32
		f.losing(func(from, _, method string) error {
			if from == n.id && (method == methodLease || method == methodLeaseAll) {
				questions.Add(1)
			}
			return nil
		})
		<-time.After(10 * fleetLease().Duration)
		if got := questions.Load(); got < 49 || got > 51 { // one may fall on either end
			t.Errorf("%d questions in the time of 50 renewals", got)
		}
		for _, l := range sound {
			if !holds(l) {
				t.Errorf("%s has no lease", l.host)
			}
		}
	})
	story(t, "a refusal concerns one service", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		sound, misplaced := manyLeases(t, f, n), runLease(t, f, n, "moved", "other")
		<-time.After(fleetLease().Duration)
		if err := misplaced.holder.Refused(); holds(misplaced) || !errors.Is(err, fsm.ErrConflict) || !holds(sound[0]) {
			t.Errorf("the misplaced service holds a lease: %v, refused: %v; the other one holds a lease: %v", holds(misplaced), err, holds(sound[0]))
		}
	})
	story(t, "a short answer renews no other lease", 3, 3, func(t *testing.T, f *fleet) {
		sound := manyLeases(t, f, f.follower())
		f.tamper(func(_, _, method string, answer []byte) ([]byte, error) {
			if method == methodLeaseAll {
				return cbor.Marshal([]leaseOutcome{})
			}
			return answer, nil
		})
		<-time.After(2 * fleetLease().Duration)
		if holds(sound[0]) {
			t.Error("a lease that the leader did not grant is held")
		}
	})
	story(t, "a node asks only for its own", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		outcomes, err := leader.handleLeaseBatch(t.Context(), n.id, []leaseRequest{f.question(f.service(leader), leader.id)})
		if err != nil || outcomes[0].Refusal == nil {
			t.Errorf("outcomes %+v, error %v", outcomes, err)
		}
	})
}

// hanging never answers two of three questions for a lease.
type hanging struct {
	Asker

	asked *atomic.Int32
}

func (h hanging) Ask(ctx context.Context, to, address, method string, body []byte) ([]byte, error) {
	if method == methodLease && h.asked.Add(1)%3 != 0 {
		<-ctx.Done()
		return nil, errUnreachable
	}
	return h.Asker.Ask(ctx, to, address, method, body)
}

func TestTwoLostQuestionsCostNoLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startAdapted(t, 3, 3, func(_ *fleet, _ *fleetNode, cfg *Config) { cfg.Asker = hanging{cfg.Asker, new(atomic.Int32)} })
		_, l := leased(t, f)
		first, _ := l.Current()
		<-time.After(10 * fleetLease().Duration)
		if first.Err() != nil {
			t.Error(context.Cause(first))
		}
	})
}
