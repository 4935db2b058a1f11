package disks_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG25_ALeftoverImageIsNoBlankDisk(t *testing.T) {
	withProtected(t, "i-disposable", func(c *cloud, in *instance) {
		name := in.ID + rootDisk
		leftover := &image{}
		c.pauseTracker()
		c.stall(name)
		c.locked(func() { c.at[siteB][name] = leftover })
		c.switchSites(fsm.Forced)
		c.want(in, fsm.ServerFollowed, siteB, "")
		c.locked(func() {
			if c.at[siteB][name] == leftover {
				t.Error("the instance has started on the leftover")
			}
		})
	})
}
