package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A node that starts without the others shows everything that it knew to be committed, and
// nothing else. What it has applied is as old as its last snapshot.
func TestNodeThatStartsAloneShowsWhatWasCommitted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startFleet(t, 3, 3)
		n := f.leader()
		f.service(n)
		f.propose(n, fsm.RequestFailover{ID: "f", Cluster: "c@aa", Target: "site-b", Mode: fsm.Forced}) // its apply reads a clock
		f.propose(n, newcomer("committed"))
		<-time.After(2 * committedEvery)
		f.isolate(n)
		if err := f.submit(n, time.Second, "", newcomer("never")); err == nil {
			t.Fatal("a leader has committed without a majority")
		}
		for _, one := range f.nodes {
			f.kill(one)
		}
		knows := func(s *fsm.State, id string) bool {
			_, ok := s.Quota(id)
			return ok
		}
		f.start(n)
		if applied, known := n.Applied(), n.Known(); knows(applied, "committed") || !knows(known, "committed") || knows(known, "never") {
			t.Errorf("applied: %d; known: %d, committed %t, never committed %t",
				applied.Index(), known.Index(), knows(known, "committed"), knows(known, "never"))
		}
		for _, one := range f.nodes {
			if one != n {
				f.start(one)
			}
		}
		f.until("a leader", func() bool { return f.leader() != nil })
		f.propose(n, newcomer("later"))
		if known := n.Known(); known != n.Applied() || !knows(known, "later") {
			t.Error("a node that follows a leader shows an old state")
		}
	})
}
