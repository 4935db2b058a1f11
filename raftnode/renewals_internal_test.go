package raftnode

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm"
)

// manyLeases runs the leases of ten services of a node, which start one after the other. The
// last one names another cluster than it is registered in.
func manyLeases(t *testing.T, f *fleet, n *fleetNode) (sound []*Lease, misplaced *Lease) {
	t.Helper()
	var running sync.WaitGroup
	ctx, cancel := contextOf(t)
	t.Cleanup(func() { cancel(); running.Wait() })
	for i := range 10 {
		host, cluster := fmt.Sprintf("%s@b%d", n.id, i), fmt.Sprint("c@b", i)
		f.propose(n, fsm.RegisterService{Host: host, Node: n.id, Cluster: cluster})
		if i == 9 {
			cluster = "other@b9"
		}
		l := n.NewLease(host, cluster)
		sound = append(sound, l)
		running.Go(func() { l.Run(ctx) })
		<-time.After(37 * time.Millisecond)
	}
	return sound[:9], sound[9]
}

func TestRenewalsOfSeveralServices(t *testing.T) {
	t.Parallel()
	story(t, "they share a question", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		sound, _ := manyLeases(t, f, n)
		<-time.After(fleetLease().Duration)
		var withGrants atomic.Int32
		f.tamper(func(from, _, method string, answer []byte) ([]byte, error) {
			var outcomes []leaseOutcome
			if from == n.id && method == methodLeaseAll && cbor.Unmarshal(answer, &outcomes) == nil && outcomes[0].Refusal == nil {
				withGrants.Add(1)
			}
			return answer, nil
		})
		<-time.After(10 * fleetLease().Duration)
		if got := withGrants.Load(); got != 30 {
			t.Errorf("%d questions in the time of 30 renewals", got)
		}
		for _, l := range sound {
			if !holds(l) {
				t.Errorf("%s has no lease", l.host)
			}
		}
	})
	story(t, "a refusal concerns one service", 3, 3, func(t *testing.T, f *fleet) {
		sound, misplaced := manyLeases(t, f, f.follower())
		<-time.After(fleetLease().Duration)
		if err := misplaced.whyRefused(); holds(misplaced) || !errors.Is(err, fsm.ErrConflict) || !holds(sound[0]) {
			t.Errorf("the misplaced service holds a lease: %v, refused: %v; the other one holds a lease: %v", holds(misplaced), err, holds(sound[0]))
		}
	})
	story(t, "a short answer renews no other lease", 3, 3, func(t *testing.T, f *fleet) {
		sound, _ := manyLeases(t, f, f.follower())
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
		outcomes, err := leader.grantAll(t.Context(), n.id, []leaseQuestion{f.question(f.service(leader), leader.id)})
		if err != nil || outcomes[0].Refusal == nil {
			t.Errorf("outcomes %+v, error %v", outcomes, err)
		}
	})
}
