package worker_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestCompletionGivesTheDriverOnlyPendingVolumes(t *testing.T) {
	bubble(t, "with a volume that is pending, and one that has no replica", func(t *testing.T) {
		n := member(t)
		n.must(fsm.FinalizeFormat{Format: fsm.Format})
		for _, id := range []string{"follows", "missed", "sick"} {
			n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Host: hostName, Replicated: true}})
		}
		synctest.Wait()
		n.results.Volumes = []driverhost.VolumeResult{{VolumeID: "missed", Failed: true}, {VolumeID: "sick", Failed: true, Pending: true}}
		n.promote(fsm.Forced)
		n.results.Volumes = nil
		n.must(fsm.SettleResults{Cluster: clusterName, Epoch: 2, Term: 1})

		n.promoteNext("site-b", fsm.Forced)
		if got, want := n.lists[1:], []string{"[sick] [missed at default]"}; !slices.Equal(got, want) {
			t.Errorf("the driver got %q, want %q", got, want)
		}
	})
}
