package disks_test

import (
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG25_AnUnprotectedInstanceReturnsWithoutItsOldDisks(t *testing.T) {
	inCloud(t, 1, func(c *cloud) {
		c.do(fsm.SelectDisks{Cluster: cluster})
		in := c.boot("i-volume-disposable")
		c.pass(time.Minute)
		name := in.ID + rootDisk
		var old *image
		c.locked(func() { old = c.at[siteA][name] })

		c.loseActiveSite()
		c.failOver(fsm.Forced)
		c.finishRun()
		c.returnLostSite()
		c.pass(time.Minute)
		c.reprotect()
		c.pass(time.Minute)
		c.failOver(fsm.Planned)
		c.finishRun()
		c.want(in, fsm.ServerFollowed, siteA, "")
		c.locked(func() {
			if old == nil || c.at[siteA][name] == old {
				t.Errorf("the instance has started on its old disk %v", old)
			}
		})
	})
}

func TestG24_GuardsLearnWhichInstancesNoClusterSelects(t *testing.T) {
	inCloud(t, 1, func(c *cloud) {
		c.do(fsm.RegisterNode{Node: fsm.Node{ID: "n1", Site: siteA}}, fsm.AddGuard{Host: "a1", Site: siteA},
			fsm.SelectDisks{Cluster: cluster, Selection: fsm.DiskSelection{Projects: []string{"p"}}})
		c.boot("i-plain")
		c.boot("j-other")
		c.boot("k-other-disposable")
		c.pass(time.Minute)
		if got := c.log.Applied().ExemptVolumes()["a1"]; !slices.Equal(got, []string{fsm.ExemptDisks("j-other")}) {
			t.Errorf("the guard may spare %v", got)
		}

		c.do(fsm.SelectDisks{Cluster: cluster, Selection: fsm.DiskSelection{All: true}})
		c.pass(time.Minute)
		if guard, _ := c.log.Applied().Guard("a1"); len(guard.Unselected) > 0 {
			t.Errorf("after the selection of all, %v are unselected", guard.Unselected)
		}
	})
}
