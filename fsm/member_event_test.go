package fsm_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// told returns the events after a number, as NUMBER KIND.WHAT.
func (l *log) told(after uint64) (all []string) {
	for e := range l.s.Events(after) {
		all = append(all, fmt.Sprintf("%d %s.%s", e.Number, e.Kind, e.What))
	}
	return all
}

func (l *log) wantTold(after uint64, want ...string) {
	l.tb.Helper()
	if got := l.told(after); !slices.Equal(got, want) {
		l.tb.Errorf("events after %d: got %q, want %q", after, got, want)
	}
}

// Every phase of a failover is an event, even if the next one follows at once. A new
// attempt is not.
func TestFailoverIsToldPhaseByPhase(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 1)
	l.ask("before", "site-b")
	l.do(fsm.AbortFailover{ID: "before"})
	l.wantTold(0) // the first log format has no events
	l.do(fsm.FinalizeFormat{Format: 2})

	l.claimed("f1", "site-b")
	l.do(l.ended("f1"))
	l.assign("f1", n2)
	l.claim("f1")
	l.do(l.completed("f1", 0))
	l.tell()
	l.do(fsm.FinishFailover{Failover: "f1", Attempt: 2, Term: l.term})
	l.wantTold(0, "1 failover.draining", "2 failover.promoting", "3 failover.switching", "4 failover.done")
	l.wantTold(3, "4 failover.done")
	for e := range l.s.Events(2) {
		f := e.Failover
		if f == nil || f.ID != "f1" || string(f.Phase) != e.What || f.Target != "site-b" || f.Epoch != 2 || f.Members != nil || e.Cluster != dev || e.At == 0 {
			t.Errorf("got %+v of %+v", e, f)
		}
	}

	l.claimed("f2", "site-c") // its outcome stays unknown
	l.do(l.giveUp("f2"))
	l.wantTold(6, "7 cluster.held", "8 failover.failed")
	l.claimed("f3", "site-b")
	l.do(l.completed("f3", 0))
	if got := l.told(8); !slices.Contains(got, "11 cluster.released") {
		t.Errorf("the gates are open again: got %q", got)
	}
}

func TestTargetsAndQuorumAreToldWhenTheyChange(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 1)
	l.do(fsm.FinalizeFormat{Format: 2})
	before := l.cluster(dev).Index
	l.do(fsm.ReportTarget{Host: n1, BackendID: "site-b", Ready: true})
	l.wantTold(0)
	equal(t, "index of the cluster", l.cluster(dev).Index, before)
	l.do(fsm.ReportTarget{Host: n1, BackendID: "site-b", Reason: "no route"}, fsm.ReportTarget{Host: n2, BackendID: "site-b"},
		fsm.ReportTarget{Host: n2, BackendID: "site-c"}, fsm.ReportTarget{Host: n2, BackendID: "site-b", Ready: true})
	l.wantTold(0, "1 target.not_ready", "2 target.not_ready", "3 target.ready")
	cl := l.cluster(dev)
	equal(t, "site-b is ready", cl.Ready("site-b"), true)
	equal(t, "site-c is ready", cl.Ready("site-c"), false)
	equal(t, "index of the cluster", cl.Index, l.index) // so the event stream shows it
	l.refused(fsm.ReportTarget{Host: n1, BackendID: "site-x"}, fsm.ErrInvalid)
	l.refused(fsm.ReportTarget{Host: "node8@files", BackendID: "site-b"}, fsm.ErrNotFound)

	q := fsm.Quorum{Leader: "node1", Voters: 3, Up: 3}
	l.do(fsm.ReportQuorum{Quorum: q}, fsm.ReportQuorum{Quorum: q})
	q.Up = 2
	l.do(fsm.ReportQuorum{Quorum: q})
	l.wantTold(3, "4 quorum.changed", "5 quorum.changed")
	equal(t, "quorum", l.s.Quorum(), q)
	equal(t, "tolerance", q.Tolerance(), 0)
}

// The state keeps a bounded number of events, and the position of a bounded number of
// webhooks. Both survive a snapshot.
func TestEventsAndWebhooksAreBounded(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 1)
	l.do(fsm.FinalizeFormat{Format: 2})
	const kept, more = 4096, 10
	for i := range kept + more {
		l.do(fsm.ReportTarget{Host: n1, BackendID: "site-b", Ready: i%2 == 1})
	}
	got := l.told(0)
	equal(t, "events", len(got), kept)
	equal(t, "oldest", got[0], fmt.Sprint(more+1, " target.not_ready"))

	l.do(fsm.AdvanceWebhook{Name: "pager", Delivered: 7}, fsm.AdvanceWebhook{Name: "pager", Delivered: 5})
	if at, known := l.s.Delivered("pager"); at != 7 || !known {
		t.Errorf("a position moved back: %d, %v", at, known)
	}
	l.do(fsm.AdvanceWebhook{Name: "pager", Delivered: 1 << 40})
	if at, _ := l.s.Delivered("pager"); at != kept+more {
		t.Errorf("a position is beyond the last event: %d", at)
	}
	for i := range 70 {
		l.do(fsm.AdvanceWebhook{Name: fmt.Sprint("old", i), Delivered: uint64(i + 1)}) //nolint:gosec // it is small
	}
	l.s = restored(t, l.s)
	equal(t, "events after a snapshot", strings.Join(l.told(0), " "), strings.Join(got, " "))
	count := 0
	for i := range 70 {
		if _, known := l.s.Delivered(fmt.Sprint("old", i)); known {
			count++
		}
	}
	_, known := l.s.Delivered("pager")
	equal(t, "webhooks", count, 63)
	equal(t, "the webhook in use is remembered", known, true)
}

// A node that does not lead must not say that a receiver has got an event.
func TestOnlyTheLeaderMovesAWebhook(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 1)
	leader, other := fsm.Proposer{Node: "node1", Leads: true}, fsm.Proposer{Node: "node2"}
	advance := fsm.AdvanceWebhook{Name: "pager", Delivered: 1}
	if err := l.s.MayPropose(leader, advance); !errors.Is(err, fsm.ErrNotFinalized) {
		t.Errorf("in a log of format 1: %v", err)
	}
	l.do(fsm.FinalizeFormat{Format: 2})
	for _, cmd := range []fsm.Command{advance, fsm.ReportQuorum{}} {
		if err := l.s.MayPropose(leader, cmd); err != nil {
			t.Errorf("the leader proposes %T: %v", cmd, err)
		}
		if err := l.s.MayPropose(other, cmd); !errors.Is(err, fsm.ErrInvalid) {
			t.Errorf("a follower proposes %T: %v", cmd, err)
		}
	}
	if err := l.s.MayPropose(other, fsm.ReportTarget{Host: n1}); !errors.Is(err, fsm.ErrInvalid) {
		t.Errorf("a node reports for another one: %v", err)
	}
}
