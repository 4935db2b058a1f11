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

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// slowLog is a log whose writes take some time.
type slowLog struct {
	raft.LogStore
	write *atomic.Int64 // a duration
}

func (l slowLog) StoreLogs(entries []*raft.Log) error {
	<-time.After(time.Duration(l.write.Load()))
	return l.LogStore.StoreLogs(entries)
}

// Entries that wait for an appender all commit, except one whose caller has given up. A
// repeat is not refused meanwhile, because the refusal would claim that nothing changes.
func TestEntriesWaitForAnAppender(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var write atomic.Int64
		f := startAdapted(t, 3, 3, func(_ *fleet, _ *fleetNode, cfg *Config) { cfg.Storage.Logs = slowLog{cfg.Storage.Logs, &write} })
		n := f.leader()
		write.Store(int64(20 * time.Millisecond))
		var callers sync.WaitGroup
		for i := range 100 {
			callers.Go(func() {
				if _, err := n.Propose(t.Context(), fmt.Sprint("request-", i), newcomer(fmt.Sprint(i))); err != nil || !knows(n, fmt.Sprint(i)) {
					t.Errorf("entry %d: %v", i, err)
				}
			})
			synctest.Wait()
		}
		if _, err := n.unlessRepeated(t.Context(), "request-99", &fsm.Refusal{Code: fsm.ErrNoSpace}); !errors.Is(err, fsm.ErrNoLeader) {
			t.Errorf("a repeat of a queued request: got %v, want no final answer", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := n.Propose(ctx, "", newcomer("impatient")); !errors.Is(err, fsm.ErrNoLeader) {
			t.Errorf("got %v, want %v", err, fsm.ErrNoLeader)
		}
		callers.Wait()
		f.propose(n, newcomer("later"))
		if knows(n, "impatient") {
			t.Error("an entry stayed in the queue without its caller")
		}
	})
}

// A member's report waits for those of the others, and the leader's decision follows the last
// one at once. A report that no other follows is committed, too.
func TestReportsShareTheirRoundWithTheDecision(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		reports []int // the reporting nodes
		took    time.Duration
		phase   fsm.Phase
	}{
		"of all members":  {reports: []int{0, 1, 2}, took: 0, phase: fsm.Promoting},
		"of two members":  {reports: []int{0, 1}, took: reportBatchDelay, phase: fsm.Draining},
		"two of one node": {reports: []int{1, 1}, took: 0, phase: fsm.Draining},
	} {
		story(t, name, 3, 3, func(t *testing.T, f *fleet) {
			leader := f.leader()
			for _, n := range f.nodes {
				if _, err := leader.grantLease(t.Context(), f.question(f.service(n), n.id)); err != nil {
					t.Fatal(err)
				}
			}
			f.propose(leader, fsm.RequestFailover{ID: "f", Cluster: "c@aa", Target: "site-b", Mode: fsm.Forced})
			before, began := leader.raft.LastIndex(), time.Now()
			var members sync.WaitGroup
			for _, i := range test.reports {
				n := f.nodes[i]
				synctest.Wait()
				if leader.raft.LastIndex() != before {
					t.Error("a report has not waited for the next one")
				}
				members.Go(func() {
					entry, _ := fsm.Encode(fsm.Meta{}, fsm.MemberDrained{Failover: "f", Host: n.id + "@aa"})
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					defer cancel()
					if _, err := leader.apply(ctx, n.id, entry); err != nil {
						t.Errorf("the report of %s: %v", n.id, err)
					}
				})
			}
			members.Wait()
			synctest.Wait()
			if is, _ := leader.Applied().Failover("f"); is.Phase != test.phase || time.Since(began) != test.took {
				t.Errorf("%s after %v, want %s after %v", is.Phase, time.Since(began), test.phase, test.took)
			}
		})
	}
}
