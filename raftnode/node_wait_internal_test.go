package raftnode

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// TestStop checks that a stopping node answers every pending caller. A caller without an
// answer leaves a goroutine behind, which the synctest bubble reports. The fleet checks
// how long stopping takes.
func TestStop(t *testing.T) {
	t.Parallel()
	entry, err := fsm.Encode(fsm.Meta{}, newcomer("x"))
	if err != nil {
		t.Fatal(err)
	}
	questions := map[string][]byte{methodApply: entry, methodRead: nil, methodPresence: nil, methodRemove: {0x61, 'z'}}
	for name, before := range map[string]func(*fleet, *fleetNode){
		"while it leads":         func(*fleet, *fleetNode) {},
		"after it was cut off":   (*fleet).isolate,
		"while others stop, too": func(f *fleet, _ *fleetNode) { f.kill(f.follower()) },
	} {
		story(t, name, 3, 3, func(t *testing.T, f *fleet) {
			leader := f.leader()
			before(f, leader)
			var askers sync.WaitGroup
			ctx, cancel := contextOf(t)
			for range 20 {
				for method, body := range questions {
					askers.Go(func() {
						for ctx.Err() == nil {
							_, _ = leader.Answer(ctx, leader.id, method, body) // only returning matters, not the answer
							synctestPause()
						}
					})
				}
			}
			<-time.After(15 * time.Millisecond)
			leader.stop()
			if _, err := leader.Answer(t.Context(), leader.id, methodApply, entry); !errors.Is(err, fsm.ErrNotLeader) {
				t.Errorf("a node that has stopped answers %v", err)
			}
			cancel()
			askers.Wait()
		})
	}
}

// Raft never answers an entry that is in its queue when it shuts down, or arrives later. That
// depends on the order of goroutines, so each story is told several times.
func TestStopWhileNothingCommits(t *testing.T) {
	t.Parallel()
	for name, disks := range map[string]struct{ leader, followers time.Duration }{
		"the leader cannot write":    {leader: 1700 * time.Millisecond}, // longer than its waits for a handover and for answers
		"its followers cannot write": {followers: 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tries := 8 // the scheduler chooses the order of events
			if testing.Short() {
				tries = 1
			}
			for range tries {
				synctest.Test(t, func(t *testing.T) { stopWhileDisksHang(t, disks.leader, disks.followers) })
			}
		})
	}
}

func stopWhileDisksHang(t *testing.T, ofLeader, ofFollowers time.Duration) {
	t.Helper()
	disks := map[*fleetNode]*testkit.Gate{}
	f := startAdapted(t, 3, 3, func(_ *fleet, n *fleetNode, cfg *Config) {
		disks[n] = new(testkit.Gate)
		cfg.Storage.Logs = &stallingStore{InmemStore: n.store, gate: disks[n]}
	})
	leader := f.leader()
	for n, gate := range disks {
		hangs := ofFollowers
		if n == leader {
			hangs = ofLeader
		}
		time.AfterFunc(hangs, gate.Close())
	}
	entry, err := fsm.Encode(fsm.Meta{}, newcomer("x"))
	if err != nil {
		t.Fatal(err)
	}
	answered := make(chan error, appenders+1) // one more than Raft gets at once
	for range cap(answered) {
		go func() { _, err := leader.Answer(t.Context(), leader.id, methodApply, entry); answered <- err }()
		synctest.Wait()
	}
	leader.stop()
	<-time.After(time.Minute)
	if len(answered) != cap(answered) {
		t.Errorf("%d of %d entries got an answer", len(answered), cap(answered))
	}
	if leader.appends.has("") {
		t.Error("an entry still waits for Raft")
	}
}

// stuck is a future that Raft does not answer until let is closed.
type stuck struct{ let chan struct{} }

func (s stuck) Error() error { <-s.let; return nil }

func TestAwaitGivesUpWithItsContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := &Node{}
		let := make(chan struct{})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := await(ctx, n, func(time.Duration) raft.Future { return stuck{let} })
		if !errors.Is(err, fsm.ErrNoLeader) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("await = %v", err)
		}
		closed := make(chan struct{})
		n.raftCalls.close(time.Second) // close gives up on the call that Raft does not answer
		go func() {
			n.raftCalls.close(time.Hour)
			close(closed)
		}()
		synctest.Wait()
		select {
		case <-closed:
			t.Error("closed with a question open")
		default:
		}
		close(let)
		<-closed
		if _, err := await(t.Context(), n, func(time.Duration) raft.Future { return stuck{let} }); !errors.Is(err, fsm.ErrNotLeader) {
			t.Errorf("after that: %v", err)
		}
	})
}

// A question to a leader must end when that leader has lost its term, and not before.
func TestUnderLeader(t *testing.T) {
	t.Parallel()
	story(t, "it outlasts a connection", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		ctx, cancel := n.untilLeaderChanges(t.Context())
		defer cancel()
		losesLeader(f, n)
		<-time.After(time.Second)
		if ctx.Err() != nil {
			t.Error("it ended under the same leader in the same term")
		}
	})
	story(t, "it ends if the same leader is elected again", 3, 3, func(t *testing.T, f *fleet) {
		n, leader := f.follower(), f.leader()
		ctx, cancel := n.untilLeaderChanges(t.Context())
		defer cancel()
		losesLeader(f, n, func() {
			for _, next := range f.nodes {
				if next != n && next != leader {
					leadsNext(f, leader, next)
					leadsNext(f, next, leader)
				}
			}
		})
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
			t.Error("it did not end under the same leader in a later term")
		}
	})
	story(t, "it ends with the first leader if none was known", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		losesLeader(f, n, func() {
			ctx, cancel := n.untilLeaderChanges(t.Context())
			t.Cleanup(cancel)
			if f.heal(n); ctx.Err() != nil {
				t.Error("it ended without a leader")
			}
			<-ctx.Done()
		})
	})
}

// losesLeader isolates n until it has forgotten its leader and what happens meanwhile is
// over, and then waits until n knows a leader again.
func losesLeader(f *fleet, n *fleetNode, meanwhile ...func()) {
	f.tb.Helper()
	knows := func() bool { _, ok := n.leaderID(); return ok }
	f.isolate(n)
	f.until("no leader is known", func() bool { return !knows() })
	for _, happens := range meanwhile {
		happens()
	}
	f.heal(n)
	f.until("a leader is known", knows)
}

func leadsNext(f *fleet, from, to *fleetNode) {
	f.tb.Helper()
	if err := from.raft.LeadershipTransferToServer(raft.ServerID(to.id), raftAddress(to.id)).Error(); err != nil {
		f.tb.Fatal(err)
	}
	f.until("the next one leads", func() bool { return f.leader() == to })
}
