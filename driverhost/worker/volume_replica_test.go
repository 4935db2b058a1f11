package worker_test

import (
	"testing"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestADriversAnswerAboutAReplicaCounts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDriver()
		d.update.HasReplica = new(true)
		n := memberWith(t, d)
		n.must(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: hostName}})
		synctest.Wait()
		if v := n.volume("v"); v.Status != fsm.StatusAvailable || !v.Replicated {
			t.Errorf("the volume is %s and replicated: %v, want available and replicated", v.Status, v.Replicated)
		}
	})
}
