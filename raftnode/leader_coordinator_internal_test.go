package raftnode

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
)

// The leader may move a lost member's operations only while that member can get no lease.
// Otherwise both members would work on the same operations.
func TestWhatIsMovedIsOwedByNobodyWithALease(t *testing.T) {
	t.Parallel()
	begin := func(t *testing.T, f *fleet) (leader *fleetNode, lost string, move fsm.MoveOperations, ask func() error) {
		leader, n := f.leader(), f.follower()
		lost = f.service(n)
		f.propose(leader, fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: lost}})
		<-time.After(2 * fleetLease().Grace)
		lead, err := leader.leading()
		if err != nil {
			t.Fatal(err)
		}
		move = fsm.MoveOperations{From: lost, To: f.service(leader), Term: lead.term()}
		return leader, lost, move, func() error {
			_, err := leader.grantLease(t.Context(), f.question(lost, n.id))
			return err
		}
	}
	owes := func(n *fleetNode, host string) (owes bool) {
		n.View(func(s *fsm.State) { owes = len(s.Owed(host, 1)) > 0 })
		return owes
	}
	story(t, "it has no lease, and gets one once it owes nothing", 3, 3, func(t *testing.T, f *fleet) {
		leader, lost, move, ask := begin(t, f)
		if err := leader.leadership.decide(t.Context(), move); err != nil || owes(leader, lost) || !owes(leader, move.To) {
			t.Errorf("moved: %v, still owed by the lost one: %v, by the other: %v", err, owes(leader, lost), owes(leader, move.To))
		}
		if err := ask(); err != nil {
			t.Errorf("grant = %v after the decision", err)
		}
	})
	story(t, "it has renewed since the leader looked", 3, 3, func(t *testing.T, f *fleet) {
		leader, lost, move, ask := begin(t, f)
		if err := ask(); err != nil {
			t.Fatal(err)
		}
		if err := leader.leadership.decide(t.Context(), move); !errors.Is(err, fsm.ErrConflict) || !owes(leader, lost) {
			t.Errorf("decide = %v, still owed: %v", err, owes(leader, lost))
		}
	})
	story(t, "it says that it cannot work, and its lease runs out first", 3, 3, func(t *testing.T, f *fleet) {
		leader, able, move, ask := begin(t, f)
		move.Unable = true
		lead := leader.leadership
		if err := ask(); err != nil {
			t.Fatal(err)
		}
		for range 2 { // two passes of the coordinator
			lead.withholdLeases([]fsm.Command{move})
			if err := lead.decide(t.Context(), move); !errors.Is(err, fsm.ErrConflict) || !owes(leader, able) {
				t.Errorf("decide = %v, still owed: %v", err, owes(leader, able))
			}
			if err := ask(); !errors.Is(err, fsm.ErrConflict) {
				t.Errorf("grant = %v: its lease never runs out", err)
			}
		}
		<-time.After(2 * fleetLease().Grace)
		move.Unable = false // the member now counts as lost
		lead.withholdLeases([]fsm.Command{move})
		if err := lead.decide(t.Context(), move); err != nil || owes(leader, able) {
			t.Errorf("decide = %v, still owed: %v", err, owes(leader, able))
		}
		lead.withholdLeases(nil)
		if err := ask(); err != nil {
			t.Errorf("grant = %v once it owes nothing", err)
		}
	})
	story(t, "it asks while that is not decided", 3, 3, func(t *testing.T, f *fleet) {
		leader, lost, move, _ := begin(t, f)
		lead := leader.leadership
		f.unplug(leader)
		if err := lead.decide(t.Context(), move); !errors.Is(err, fsm.ErrNotLeader) {
			t.Fatalf("decide = %v, want %v", err, fsm.ErrNotLeader)
		}
		if lead.leases.Reserve(lost, 0, 0, leader.clock.now()) {
			t.Error("a lease was granted, and the next leader may commit what rests on there being none")
		}
	})
}

// A new leader may not know all decisions of the earlier leaders yet. It also has no time
// from which it could count until their leases have expired.
func TestALeaderThatHasNotCaughtUpDecidesNothing(t *testing.T) {
	t.Parallel()
	story(t, "of this term", 3, 3, func(t *testing.T, f *fleet) {
		leader := f.leader()
		host := f.service(leader)
		early := newLeadership(leader.Node)
		early.termNumber = leader.raft.CurrentTerm()
		leader.mu.Lock()
		caughtUp := leader.leadership
		leader.leadership = early
		leader.mu.Unlock()
		if _, err := leader.grantLease(t.Context(), f.question(host, leader.id)); !errors.Is(err, fsm.ErrNotLeader) {
			t.Errorf("grant = %v, want %v", err, fsm.ErrNotLeader)
		}
		if err := leader.removeService(t.Context(), serviceRemoval{Host: host}); !errors.Is(err, fsm.ErrNotLeader) {
			t.Errorf("removeService = %v, want %v", err, fsm.ErrNotLeader)
		}
		leader.mu.Lock()
		leader.leadership = caughtUp
		leader.mu.Unlock()
		if _, err := leader.grantLease(t.Context(), f.question(host, leader.id)); err != nil {
			t.Errorf("afterwards: %v", err)
		}
	})
}

// Each step of an attempt must get its full time. The time counts from when the leader
// saw the assignment, then from the claim, and then from the end of the call.
func TestPaceOfAnAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		lead := newLeadership(&Node{cfg: Config{Lease: fleetLease(), Clock: func() time.Duration { return time.Hour }}, logger: hclog.NewNullLogger()})
		s, index := fsm.NewState(), uint64(0)
		do := func(cmd fsm.Command) {
			t.Helper()
			<-time.After(time.Second)
			index++
			if err := s.Apply(fsm.Meta{Index: index, Term: 1, At: fsm.TimeOf(time.Now())}, cmd); err != nil {
				t.Fatalf("%T: %v", cmd, err)
			}
		}
		do(fsm.RegisterService{Host: "a@aa", Node: "a", Cluster: "c@aa", Targets: []string{"site-b"}})
		do(fsm.RequestFailover{ID: "f", Cluster: "c@aa", Target: "site-b", Mode: fsm.Forced})
		for i, step := range []func() fsm.Command{
			func() fsm.Command { return fsm.Assign{Failover: "f", Executor: "a@aa", Term: 1} },
			func() fsm.Command { return fsm.Claim{Failover: "f", Attempt: 1, Host: "a@aa"} },
			func() fsm.Command {
				f, _ := s.Failover("f")
				return fsm.AttemptEnded{Failover: "f", Attempt: 1, ClaimIndex: f.ClaimIndex, Error: "lost"}
			},
		} {
			do(step())
			begins := time.Duration(2*i+1) * time.Minute
			for _, look := range []time.Duration{begins, begins + time.Minute} {
				if seen := lead.observeSteps(s, look, "c@aa").FirstSeen["f"]; seen != fsm.Time(begins.Microseconds()) {
					t.Errorf("step %d: its time counts from %v, want %v", i, time.Duration(seen)*time.Microsecond, begins)
				}
			}
		}
	})
}

func hasService(n *fleetNode, host string) (has bool) {
	n.View(func(s *fsm.State) { _, has = s.Service(host) })
	return has
}

func TestRemoveService(t *testing.T) {
	t.Parallel()
	story(t, "not while it may hold a lease", 3, 3, func(t *testing.T, f *fleet) {
		n, l := leased(t, f)
		host, asker := n.id+"@aa", f.leader()
		err := asker.RemoveService(t.Context(), "", host)
		if !errors.Is(err, fsm.ErrConflict) || !strings.Contains(err.Error(), "holds a lease") || !holds(l) {
			t.Errorf("a service with a lease: %v, held %v", err, holds(l))
		}
		f.kill(n)
		<-time.After(fleetLease().Duration)
		if err := asker.RemoveService(t.Context(), "", host); !errors.Is(err, fsm.ErrConflict) || !strings.Contains(err.Error(), "may still hold a lease") {
			t.Errorf("right after its lease: %v", err)
		}
		<-time.After(2 * fleetLease().Grace)
		if err := asker.RemoveService(t.Context(), "once", host); err != nil || hasService(asker, host) || !remembers(asker, "once") {
			t.Errorf("RemoveService = %v, still there: %v", err, hasService(asker, host))
		}
	})
	story(t, "one that is refused may have leases again", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		host := f.service(n)
		<-time.After(2 * fleetLease().Grace)
		f.propose(leader, fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: host}})
		if err := f.follower().RemoveService(t.Context(), "", host); !errors.Is(err, fsm.ErrConflict) {
			t.Errorf("RemoveService = %v, want %v", err, fsm.ErrConflict)
		}
		if _, err := leader.grantLease(t.Context(), f.question(host, n.id)); err != nil {
			t.Errorf("grant = %v", err)
		}
	})
	story(t, "a question that is repeated spares the service that has come back", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		host := f.service(n)
		<-time.After(2 * fleetLease().Grace)
		var lost atomic.Bool
		f.tamper(func(_, _, method string, answer []byte) ([]byte, error) {
			if method == methodRemoveService && lost.CompareAndSwap(false, true) {
				f.service(n)
				return nil, errUnreachable
			}
			return answer, nil
		})
		if err := f.follower().RemoveService(t.Context(), "", host); err != nil || !lost.Load() {
			t.Errorf("RemoveService = %v", err)
		}
		if !hasService(leader, host) {
			t.Error("the service that was registered again is gone")
		}
	})
	story(t, "an unknown one", 3, 3, func(t *testing.T, f *fleet) {
		if err := f.follower().RemoveService(t.Context(), "", "z@aa"); !errors.Is(err, fsm.ErrNotFound) {
			t.Errorf("RemoveService = %v, want %v", err, fsm.ErrNotFound)
		}
	})
}

func TestLeadershipBeginsAfterTheBarrier(t *testing.T) {
	t.Parallel()
	node := &Node{cfg: Config{Lease: fleetLease()}, logger: hclog.NewNullLogger()}
	node.leadership = newLeadership(node)
	if _, err := node.leading(); !errors.Is(err, fsm.ErrNotLeader) {
		t.Errorf("a leader that has not caught up answers %v", err)
	}
}

// What a leader knew in one term must not count in its next term.
func TestLeadershipOfAnOlderTermIsOver(t *testing.T) {
	t.Parallel()
	story(t, "the loss of a term is noticed late", 1, 1, func(t *testing.T, f *fleet) {
		lead, err := f.leader().leading()
		if err != nil {
			t.Fatal(err)
		}
		lead.mu.Lock()
		lead.termNumber--
		lead.mu.Unlock()
		if _, err := f.nodes[0].leading(); !errors.Is(err, fsm.ErrNotLeader) {
			t.Errorf("leading = %v, want %v", err, fsm.ErrNotLeader)
		}
		lead.mu.Lock()
		lead.termNumber++
		lead.mu.Unlock()
	})
}

// A leadership that began in one term may catch up in the next term that this node leads.
// The leases of the leader in between must expire first, too.
func TestWaitCountsFromTheTermThatIsLed(t *testing.T) {
	t.Parallel()
	story(t, "the term was lost and won again", 3, 3, func(t *testing.T, f *fleet) {
		n := f.leader()
		late := newLeadership(n.Node)
		other := f.follower()
		f.leads(other)
		host := f.service(other)
		<-time.After(time.Minute)
		between := n.cfg.Clock()
		if _, err := other.grantLease(t.Context(), f.question(host, other.id)); err != nil {
			t.Fatal(err)
		}
		f.leads(n)
		if !late.awaitBarrier(t.Context()) || late.term() != n.raft.CurrentTerm() {
			t.Fatalf("it leads in term %d, and Raft is in term %d", late.term(), n.raft.CurrentTerm())
		}
		if late.leases.Gone(host, 0, between+fleetLease().Grace-1) {
			t.Error("a member is gone before the leases of the other leader have run out")
		}
	})
}

func TestG23_AStandbyTakesOverOnlyAfterTheLease(t *testing.T) {
	t.Parallel()
	story(t, "the active member has renewed since the leader looked", 3, 3, func(t *testing.T, f *fleet) {
		leader := f.leader()
		n := f.follower()
		active := f.service(n)
		<-time.After(2 * fleetLease().Grace)
		f.propose(n, fsm.ReportDriverMode{Host: active, Exclusive: true})
		takeOver := fsm.TakeOver{From: active, To: f.service(leader), Term: leader.leadership.term()}
		if _, err := leader.grantLease(t.Context(), f.question(active, n.id)); err != nil {
			t.Fatal(err)
		}
		if err := leader.leadership.decide(t.Context(), takeOver); !errors.Is(err, fsm.ErrConflict) {
			t.Errorf("during the lease: decide = %v", err)
		}
		<-time.After(2 * fleetLease().Grace)
		if err := leader.leadership.decide(t.Context(), takeOver); err != nil {
			t.Errorf("after the lease: decide = %v", err)
		}
	})
}

func TestLocksAreFreedOnlyWithoutALease(t *testing.T) {
	t.Parallel()
	story(t, "the member has renewed since the leader looked", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		lost := f.service(n)
		<-time.After(2 * fleetLease().Grace)
		if _, err := leader.grantLease(t.Context(), f.question(lost, n.id)); err != nil {
			t.Fatal(err)
		}
		f.propose(n, fsm.TakeLock{Host: lost, Name: "array", Ticket: 1})
		if err := leader.leadership.decide(t.Context(), fsm.FreeLocks{Host: lost, Term: leader.leadership.term()}); !errors.Is(err, fsm.ErrConflict) {
			t.Errorf("decide = %v", err)
		}
		for _, held := range []int{1, 0} {
			if locks := leader.Applied().LocksOf(lost); len(locks) != held {
				t.Errorf("locks %v, want %d", locks, held)
			}
			<-time.After(2 * fleetLease().Grace)
		}
	})
}
