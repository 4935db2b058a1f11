package worker_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestADriversAnswerAboutAReplicaCountsOnceTheLogCanHoldIt(t *testing.T) {
	t.Parallel()
	for format, want := range map[uint8]bool{4: false, fsm.Format: true} {
		bubble(t, fmt.Sprint("format ", format), func(t *testing.T) {
			d := newDriver()
			d.update.HasReplica = new(true)
			n := memberWith(t, d)
			n.must(fsm.FinalizeFormat{Format: format}, fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: hostName}})
			synctest.Wait()
			if v := n.volume("v"); v.Status != fsm.StatusAvailable || v.Replicated != want {
				t.Errorf("the volume is %s and replicated: %v, want available and %v", v.Status, v.Replicated, want)
			}
		})
	}
}
