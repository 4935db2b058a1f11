package disks_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The cloud checks in each second that no disk is lost, and judges each start and each report of the mover.
func TestG17_NoHistoryLosesADiskOrStartsAnInstanceWithoutItsDisks(t *testing.T) {
	t.Parallel()
	seeds := uint64(200)
	rareEvents := []string{"evacuate with " + acceptOutdated, "refused failover", "reported as restarted", "adoption"}
	if testing.Short() {
		seeds = 12
		rareEvents = nil
	}
	reached := map[string]int{}
	var histories uint64
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inCloud(t, seed, func(c *cloud) {
				(&history{cloud: c}).play()
				c.locked(func() {
					for event, n := range c.counts {
						reached[event] += n
					}
				})
			})
			histories++
		})
	}
	t.Log(reached)
	for _, event := range append(rareEvents,
		"boot", "delete", "rebuild", "resize_finish", "resize_prep", "resize_confirming", "resize_reverting", "rescuing", "shelving", "unshelve",
		"migrating", "release", "quarantine", "planned failover", "forced failover", "missing replica", "finished reprotect",
		"crash of the tracker", "crash of the mover", "state restore", "evacuate", "migrate", "failed start",
		"evacuate with "+disposable, "disks left at the former primary",
		"reported as followed", "reported as blocked", "reported as current", "protected at the end",
	) {
		if reached[event] == 0 && histories == seeds { // -run may have chosen some
			t.Errorf("no history has the event %q", event)
		}
	}
}

// history is a random sequence of what tenants, operators and faults do to a cloud.
type history struct {
	*cloud

	booted int
	backup []byte
}

func (h *history) odds(n int) bool { return h.rng.IntN(n) == 0 }

func pick[T any](h *history, from ...T) T { return from[h.rng.IntN(len(from))] }

func (h *history) play() {
	h.lag = pick(h, 1, 3, 10)
	h.boot("i-volume")
	for range 3 {
		h.bootAnother()
	}
	h.pass(time.Minute)
	h.backup = h.backUpState()
	h.isFaulty.Store(true)
	for range 12 {
		h.live(h.rng.IntN(60))
		pick(h, h.loseSite, h.loseSite, h.switchSites, h.switchSites, h.repair, h.repair, h.repair, h.administer, h.administer)()
	}

	// Instances that a failover has left behind are at the active site after another one.
	h.calmDown()
	h.checkAllAreProtected()
	h.failOver(fsm.Planned)
	h.finishRun()
	h.calmDown()
	h.checkAllAreProtected()
}

func (h *history) bootAnother() {
	h.booted++
	kind := pick(h, "plain", "ephemeral", "ephemeral-swap", "other", "ephemeral-disposable", "ephemeral-outdated")
	h.boot(fmt.Sprintf("i%02d-%s", h.booted, kind))
}

// live lets tenants and faults act for some seconds.
func (h *history) live(seconds int) {
	for range seconds {
		if h.odds(6) {
			h.locked(h.actAsTenant)
		}
		if h.odds(150) && h.booted < 8 {
			h.bootAnother()
		}
		if h.odds(40) {
			h.locked(h.disturbReplication)
		}
		h.pass(time.Second)
	}
}

func (h *history) actAsTenant() {
	in := pick(h, h.allInstances()...)
	switch {
	case in.is(instances.Resized):
		pick(h, h.confirmResize, h.revertResize)(in)
	case in.is(instances.Rescued):
		h.toggleRescue(in)
	case in.is(instances.Offloaded):
		h.unshelve(in)
	case h.odds(40):
		h.delete(in)
	case h.odds(2):
		pick(h, h.rebuild, h.rebuild, h.resize, h.resize, h.failResize, h.toggleRescue, h.togglePower, h.migrateLive, h.shelve)(in)
	}
}

func (h *history) disturbReplication() {
	h.linkDown = h.odds(5)
	clear(h.stalled)
	if names := h.names(); len(names) > 0 && h.odds(3) {
		h.stalled[pick(h, names...)] = true
	}
	h.notef("link down: %t; stalled: %s", h.linkDown, slices.Collect(maps.Keys(h.stalled)))
}

// awaitRun usually lets a run rest. Tenants are less active meanwhile.
func (h *history) awaitRun() {
	for h.lastRun().State == fsm.RunRunning && !h.odds(100) && !h.t.Failed() {
		h.live(1)
		h.pass(2 * time.Second)
	}
}

func (h *history) loseSite() {
	h.returnLostSite()
	h.live(h.rng.IntN(10))
	if _, isSwitching := h.log.Applied().Unfinished(cluster); isSwitching {
		return
	}
	h.loseActiveSite()
	h.locked(func() { pick(h, h.allInstances()...).failingStarts = h.rng.IntN(5) })
	h.live(h.rng.IntN(20))
	for !h.failOver(fsm.Forced) && !h.t.Failed() { // a planned one may just have begun
		h.pass(time.Second)
	}
	h.pass(10 * time.Second)
	h.awaitRun()
}

func (h *history) switchSites() {
	if !h.log.Applied().IsReprotected(cluster) {
		h.repair()
	}
	h.cancelStoppedRun()
	if h.odds(2) {
		h.pass(time.Minute)
	}
	h.failOver(fsm.Planned)
	h.awaitRun()
}

func (h *history) repair() {
	h.returnLostSite()
	h.live(h.rng.IntN(20))
	h.reprotect()
	h.live(h.rng.IntN(30))
	if h.odds(2) {
		h.recoverInstances()
		h.awaitRun()
	}
}

func (h *history) administer() {
	switch h.rng.IntN(4) {
	case 0:
		selection := pick(h, fsm.DiskSelection{}, fsm.DiskSelection{Projects: []string{"p"}}, fsm.DiskSelection{All: true}, fsm.DiskSelection{All: true})
		h.do(fsm.SelectDisks{Cluster: cluster, Selection: selection})
		h.event("selection")
	case 1:
		h.restoreState(h.backup)
		h.backup = h.backUpState()
	case 2:
		if h.try(fsm.RetryRun{ID: h.lastRun().ID}) == nil {
			h.event("retry")
			h.awaitRun()
		}
	default:
		h.pauseTracker()
		h.live(h.rng.IntN(40))
		h.trackerPaused = false
	}
}

func (h *history) cancelStoppedRun() {
	for range 2 { // the second gives up the instances that cannot be started again
		if run := h.lastRun(); run.State == fsm.RunStopped {
			h.do(fsm.CancelRun{ID: run.ID})
			h.event("cancellation")
			h.finishRun()
		}
	}
}

// calmDown ends all faults, and lets the operator and the tenants finish what they have begun.
func (h *history) calmDown() {
	h.isFaulty.Store(false)
	h.lag = 1
	h.locked(func() {
		h.linkDown = false
		clear(h.stalled)
	})
	h.returnLostSite()
	h.finishRun()
	h.cancelStoppedRun()
	h.do(fsm.SelectDisks{Cluster: cluster, Selection: fsm.DiskSelection{All: true}})
	h.pass(15 * time.Second)
	h.reprotect()
	h.locked(func() {
		for _, in := range h.allInstances() {
			h.confirmResize(in)
			if in.is(instances.Rescued) {
				h.toggleRescue(in)
			}
			if in.is(instances.Broken) {
				h.togglePower(in)
			}
		}
	})
	h.pass(4 * time.Minute)
}

func (h *history) checkAllAreProtected() {
	state := h.log.Applied()
	site := h.activeSite()
	h.locked(func() {
		if !state.IsReprotected(cluster) {
			h.failf("the reprotect does not end")
		}
		for _, in := range h.allInstances() {
			if names := h.at[site].namesOf(in.ID); in.is(instances.Offloaded) && slices.ContainsFunc(names, func(name string) bool { return h.at[site][name].mirror != 0 }) {
				h.failf("%s is shelved, but has the disks %s", in.ID, names)
			}
			if in.IsIdle() && siteOf(in.Host) == site && h.isIntact(in) {
				h.checkIsProtected(in)
				h.count("protected at the end")
			}
		}
	})
}

// checkIsProtected requires that the log says so, and that it is true.
func (c *cloud) checkIsProtected(in *instance) {
	records := c.log.Applied().DisksOf(in.ID)
	if len(records) < len(in.diskNames()) {
		c.failf("%s has %d records", in.ID, len(records))
	}
	for _, v := range records {
		replica := c.at[otherSite(v.Site)][v.Name]
		isSound := replica.isReplicaOf(c.at[v.Site][v.Name]) && !replica.damaged && !replica.incomplete
		if !v.Follows() || v.Disk.Owner.Stage != fsm.DisksReplicated || !isSound {
			c.failf("%s is not protected: %+v, with the replica %+v", v.Name, v.Disk.Owner, replica)
		}
	}
}
