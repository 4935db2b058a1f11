package raftnode

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A voter that was rolled back elects a leader without an acknowledged change. The former leader must report that.
func TestNodeReportsCommittedEntriesThatTheLeaderLacks(t *testing.T) {
	t.Parallel()
	for name, restarts := range map[string]bool{"after a restart": true, "after a partition": false} {
		var lost atomic.Pointer[LostEntries]
		listen := func(_ *fleet, _ *fleetNode, cfg *Config) {
			cfg.Timing.TrailingLogs = 1000
			cfg.OnLostEntries = func(found LostEntries) { lost.Store(&found) }
		}
		storyWith(t, name, 3, 3, listen, func(t *testing.T, f *fleet) {
			<-time.After(5 * time.Second)
			old := f.leader()
			absent := f.follower()
			rolledBack := f.otherFollower(absent)
			f.kill(absent)
			before := old.raft.LastIndex()
			f.propose(old, fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "acknowledged"}})
			<-time.After(3 * committedEvery)

			f.isolate(old)
			if restarts {
				f.kill(old)
			}
			f.kill(rolledBack)
			err := errors.Join(
				rolledBack.store.DeleteRange(before+1, rolledBack.raft.LastIndex()),
				rolledBack.store.SetUint64([]byte(keyCommitted), before))
			if err != nil {
				t.Fatal(err)
			}
			f.start(rolledBack)
			f.start(absent)
			f.until("another leader", func() bool { return absent.Leads() || rolledBack.Leads() })
			if lost.Load() != nil {
				t.Fatal("a node without the entry has reported it")
			}

			if restarts {
				f.start(old)
			} else {
				f.heal(old)
			}
			f.until("the report", func() bool { return lost.Load() != nil })
			if _, has := lost.Load().State.VolumeType("t"); !has {
				t.Error("the reported state lacks the lost change")
			}
			if restarts {
				return
			}
			if err := f.stops(old); !errors.Is(err, ErrLostEntries) {
				t.Errorf("the node that had applied the entry ends with %v", err)
			}
		})
	}
}

func TestRemovalRevokesTheKeyThatTheLeaderHasSeen(t *testing.T) {
	t.Parallel()
	showKeys := func(_ *fleet, _ *fleetNode, cfg *Config) {
		cfg.ShownKey = func(node string) string { return "key-of-" + node }
	}
	storyWith(t, "of a follower", 3, 3, showKeys, func(t *testing.T, f *fleet) {
		f.use(fsm.Format)
		leader := f.leader()
		removed := f.follower()
		f.kill(removed)
		if err := leader.RemovePeer(t.Context(), "", removed.id); err != nil {
			t.Fatal(err)
		}
		for _, n := range f.nodes {
			if got := leader.IsRevoked(n.id, "key-of-"+n.id); got != (n == removed) {
				t.Errorf("the key of %s is revoked: %t", n.id, got)
			}
		}
	})
}
