package worker_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// An operation fails if a switch has left its volume at the other site. The driver would
// otherwise look for the volume at the active site.
func TestVolumeOutOfReachGetsNoCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := member(t)
		n.create("v")
		n.on("delete", untilCancelled)
		n.must(fsm.DeleteVolume{ID: "v", Host: hostName})
		synctest.Wait()
		n.on("delete", nil)
		n.switchTo("f")
		time.Sleep(time.Minute)
		synctest.Wait()
		if n.count("delete") != 1 || n.count("completed site-b@2") != 1 {
			t.Errorf("the driver got the calls %q", n.heard())
		}
		if v := n.volume("v"); v.Status != fsm.StatusError || v.PreviousStatus != fsm.StatusErrorDeleting {
			t.Errorf("the volume is %s, was %s", v.Status, v.PreviousStatus)
		}
	})
}
