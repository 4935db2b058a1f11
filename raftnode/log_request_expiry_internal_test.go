package raftnode

import (
	"errors"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG20_ARequestExpires(t *testing.T) {
	t.Parallel()
	request := fsm.RequestFailover{ID: "f1", Cluster: "c@aa", Target: "site-b", Mode: fsm.Forced}
	story(t, "in a log without a majority", 3, 3, func(t *testing.T, f *fleet) {
		leader, other := f.leader(), f.follower()
		f.service(leader)
		for _, n := range f.nodes {
			if n != leader {
				f.isolate(n)
			}
		}
		f.isolate(leader)
		if err := f.submit(leader, time.Second, "", request); !errors.Is(err, fsm.ErrNoLeader) {
			t.Fatalf("without a majority: %v", err)
		}
		<-time.After(fsm.RequestLifetime)
		f.heal(other)
		f.heal(leader)
		var ended fsm.Failover
		f.until("the failover has ended", func() bool {
			ended, _ = other.Applied().Failover(request.ID)
			return ended.Phase.Terminal()
		})
		if ended.Phase != fsm.Aborted || ended.Error.Reason != fsm.RequestExpired {
			t.Errorf("got %+v", ended)
		}
	})
	story(t, "on its way, but not for a wrong clock", 3, 3, func(t *testing.T, f *fleet) {
		leader, other := f.leader(), f.follower()
		f.service(leader)
		old, err := fsm.Encode(fsm.Meta{At: fsm.TimeOf(time.Now().Add(-time.Hour))}, request)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := other.submit(t.Context(), old); !errors.Is(err, fsm.ErrNoLeader) || leader.Applied().Pending(request.ID) {
			t.Fatalf("an entry whose caller has left: %v", err)
		}
		if done, err := other.submitWithRetry(t.Context(), old); err != nil || done.Refusal != nil || !leader.Applied().Pending(request.ID) {
			t.Errorf("an entry whose caller waits: %+v, %v", done, err)
		}
	})
}
