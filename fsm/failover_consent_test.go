package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG17_ARequestHoldsOnlyInItsEpoch(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	seen := l.cluster(dev).Epoch
	l.failsOver("away", "site-b")

	for _, cmd := range []fsm.Command{
		fsm.RequestFailover{ID: "late", Cluster: dev, Target: "site-c", Mode: fsm.Forced, Epoch: seen},
		fsm.ReprotectSite{Cluster: dev, BackendID: "default", Epoch: seen},
		fsm.FollowServers{ID: "late", Cluster: dev, Epoch: seen},
	} {
		if got := l.refusal(cmd, fsm.ErrStale).Reason; got != fsm.ConsentOutdated {
			t.Errorf("%T is refused with %s, want %s", cmd, got, fsm.ConsentOutdated)
		}
	}

	// A repeat finds its failover, although that has begun the next epoch.
	current := fsm.RequestFailover{ID: "next", Cluster: dev, Target: "site-c", Mode: fsm.Forced, Epoch: l.cluster(dev).Epoch}
	l.do(current)
	l.failsOver("next", "site-c")
	l.do(current)
}
