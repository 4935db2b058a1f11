package raftnode

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A leader whose voters no longer answer may answer reads for as long as they have
// promised to withhold their votes.
func TestG8_ReadLease(t *testing.T) {
	t.Parallel()
	readsFor := func(t *testing.T, leader *fleetNode) bool {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		return leader.Linearize(ctx) == nil
	}
	alone := func(t *testing.T, f *fleet) *fleetNode {
		t.Helper()
		leader := f.leader()
		if !readsFor(t, leader) {
			t.Fatal("no read with all voters")
		}
		f.losing(func(_, _, method string) error {
			if method == methodTerm {
				return errUnreachable
			}
			return nil
		})
		return leader
	}
	story(t, "it ends in time", 3, 3, func(t *testing.T, f *fleet) {
		leader := alone(t, f)
		if !readsFor(t, leader) {
			t.Error("no read under the lease")
		}
		<-time.After(leader.cfg.Timing.ReadLease)
		if readsFor(t, leader) {
			t.Error("a read after the lease")
		}
	})
	story(t, "it ends before the voters change", 3, 3, func(t *testing.T, f *fleet) {
		leader := alone(t, f)
		_ = leader.leadership.withMembershipLock(t.Context(), func() error {
			if readsFor(t, leader) {
				t.Error("a read with the promises of earlier voters")
			}
			return nil
		})
	})
	story(t, "the leases of services do not rely on it", 3, 3, func(t *testing.T, f *fleet) {
		leader := alone(t, f)
		if _, err := leader.provenIndex(t.Context(), leader.leadership); err == nil {
			t.Error("proven without the voters")
		}
	})
	story(t, "no voter promises anything to a node that it does not follow", 3, 3, func(t *testing.T, f *fleet) {
		leader, other := f.leader(), f.follower()
		question := termRequest{Term: leader.raft.CurrentTerm(), Withhold: time.Millisecond}
		if !other.handleTerm(leader.id, question).Withheld || other.handleTerm("z", question).Withheld {
			t.Error("the voter promised it to another node, or not to its leader")
		}
		question.Term--
		if other.handleTerm(leader.id, question).Withheld {
			t.Error("the voter promised it for a term that is over")
		}
	})
	story(t, "a leader hands over once the voters may vote again", 5, 5, func(t *testing.T, f *fleet) {
		leader, next := f.leader(), f.follower()
		f.losing(func(_, to, method string) error {
			if method == methodTerm && to == next.id { // so it has promised nothing, and can ask for votes at once
				return errUnreachable
			}
			return nil
		})
		<-time.After(time.Second)
		if !readsFor(t, leader) {
			t.Fatal("no read with most voters")
		}
		began := time.Now()
		if err := leader.transferLeadership(t.Context(), &raft.Server{ID: raft.ServerID(next.id), Address: next.trans.LocalAddr()}); !errors.Is(err, fsm.ErrNotLeader) {
			t.Fatalf("handOver = %v", err)
		}
		f.until("the other node leads", func() bool { return f.leader() == next })
		if took := time.Since(began); took > 4*leader.cfg.Timing.ReadLease {
			t.Errorf("handed over in %v, after refused votes", took)
		}
	})
	story(t, "a follower asks the leader once for all who read at the same time", 3, 3, func(t *testing.T, f *fleet) {
		reader, asked := f.follower(), atomic.Int32{}
		f.losing(func(_, _, method string) error {
			if method == methodRead {
				asked.Add(1)
				<-time.After(time.Millisecond)
			}
			return nil
		})
		var wg sync.WaitGroup
		for range 50 {
			wg.Go(func() {
				if err := reader.Linearize(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if n := asked.Load(); n > 2 {
			t.Errorf("%d questions", n)
		}
	})
}
