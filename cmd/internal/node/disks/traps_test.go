package disks_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Besides what each test asks for, the cloud checks that no disk is lost, and judges each start.

// withProtected runs a test with one protected instance, which the words of its id describe.
func withProtected(t *testing.T, id string, test func(*cloud, *instance)) {
	t.Helper()
	t.Parallel()
	inCloud(t, 0, func(c *cloud) {
		in := c.boot(id)
		c.wantProtected(in)
		test(c, in)
	})
}

func (c *cloud) wantProtected(in *instance) {
	c.pass(2 * time.Minute)
	c.locked(func() { c.checkIsProtected(in) })
}

// want checks the instance's state in the last run, the site of its host, and a part of its problem.
func (c *cloud) want(in *instance, state fsm.ServerState, site, problem string) {
	c.t.Helper()
	run := c.lastRun()
	record, _ := run.Server(in.ID)
	c.locked(func() {
		if record.State != state || siteOf(in.Host) != site || !strings.Contains(record.Problem, problem) {
			c.failf("the instance is %s on %s (%s), want %s at %s (%s)", record.State, in.Host, record.Problem, state, site, problem)
		}
	})
}

// tenant makes a request, and waits for its end.
func (c *cloud) tenant(request func(*instance), in *instance) {
	c.locked(func() { request(in) })
	c.pass(5 * time.Second)
}

func (c *cloud) stall(name string) { c.locked(func() { c.stalled[name] = true }) }

func (c *cloud) resume() { c.locked(func() { clear(c.stalled) }) }

func (c *cloud) switchSites(mode fsm.Mode, leave ...string) {
	if mode == fsm.Forced {
		c.loseActiveSite()
	}
	if !c.failOver(mode, leave...) {
		c.t.Fatal("the failover is refused")
	}
	c.finishRun()
	c.tick()
}

func (c *cloud) repairOldSite() {
	c.returnLostSite()
	c.pass(5 * time.Second)
	c.reprotect()
	c.pass(time.Minute)
}

func TestAnInstanceSurvivesASiteLossAFailbackAndAPlannedFailover(t *testing.T) {
	withProtected(t, "i-ephemeral-swap-volume", func(c *cloud, in *instance) {
		c.switchSites(fsm.Forced)
		c.want(in, fsm.ServerFollowed, siteB, "")
		c.repairOldSite()
		for _, site := range []string{siteA, siteB} {
			c.switchSites(fsm.Planned)
			c.want(in, fsm.ServerFollowed, site, "")
			c.wantProtected(in)
		}
	})
}

func TestADiskIsProtectedOnlyOnceItsReplicaIsComplete(t *testing.T) {
	withProtected(t, "i-swap", func(c *cloud, in *instance) {
		c.stall(in.ID + swapDisk)
		c.tenant(c.rebuild, in)
		c.pass(5 * time.Minute)
		if stage := c.log.Applied().DisksOf(in.ID)[0].Disk.Owner.Stage; stage != fsm.DisksCopying {
			t.Errorf("without a replica, the stage is %s", stage)
		}
		c.resume()
		c.wantProtected(in)
	})
}

func TestG17_AMissingReplicaBlocksItsInstanceUntilTheFailback(t *testing.T) {
	withProtected(t, "i-plain", func(c *cloud, in *instance) {
		c.stall(in.ID + swapDisk)
		c.tenant(c.resize, in)
		c.tenant(c.confirmResize, in)
		c.pass(time.Minute)
		c.switchSites(fsm.Forced)
		c.want(in, fsm.ServerBlocked, siteA, "no complete replica")
		c.resume()
		c.repairOldSite()
		c.switchSites(fsm.Planned)
		c.want(in, fsm.ServerCurrent, siteA, "")
	})
}

func TestABlockedInstanceNamesEachDiskThatMissedTheFailover(t *testing.T) {
	withProtected(t, "i-swap", func(c *cloud, in *instance) {
		c.pauseTracker()
		c.locked(func() {
			for _, name := range []string{in.ID + rootDisk, in.ID + swapDisk} {
				c.stalled[name] = true
				c.at[siteB][name].incomplete = true
			}
		})
		c.switchSites(fsm.Forced)
		c.want(in, fsm.ServerBlocked, siteA, "no complete replica of disks "+in.ID+rootDisk+", "+swapDisk+":")
	})
}

func TestG17_TheGateNoticesAMissingDiskThatTheLogCallsPromoted(t *testing.T) {
	withProtected(t, "i-ephemeral-swap", func(c *cloud, in *instance) {
		c.loseActiveSite()
		c.failOver(fsm.Forced)
		for c.activeSite() == siteA {
			c.tick()
		}
		c.locked(func() {
			delete(c.at[siteB], in.ID+ephemeralDisk)
			delete(c.at[siteB], in.ID+swapDisk)
		})
		c.finishRun()
		c.want(in, fsm.ServerBlocked, siteA, "site-b has no replica of disks "+in.ID+ephemeralDisk+", "+swapDisk)
	})
}

func TestG17_AChangeJustBeforeTheSiteLossBlocksItsInstanceUntilTheFailback(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*cloud, *instance){
		"rebuild": func(c *cloud, in *instance) { c.tenant(c.rebuild, in) },
		"reverted resize": func(c *cloud, in *instance) {
			c.tenant(c.resize, in)
			c.tenant(c.revertResize, in)
		},
		"unshelve": func(c *cloud, in *instance) {
			c.tenant(c.shelve, in)
			c.tenant(c.unshelve, in)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withProtected(t, "i-swap", func(c *cloud, in *instance) {
				c.pauseTracker()
				c.locked(func() { c.linkDown = name != "reverted resize" })
				change(c, in)
				c.switchSites(fsm.Forced)
				c.want(in, fsm.ServerBlocked, siteA, "before the instance's last rebuild")
				c.want(in, fsm.ServerBlocked, siteA, "only if the new site still has them all")

				// The resync begins before the tracker has compared the disks with Nova.
				c.locked(func() { c.linkDown = false })
				c.repairOldSite()
				c.trackerPaused = false
				c.pass(time.Minute)
				c.switchSites(fsm.Planned)
				c.want(in, fsm.ServerCurrent, siteA, "")
				c.repairOldSite()
				c.wantProtected(in)
			})
		})
	}
}

func TestG17_AnInstanceWhoseDiskAwaitsFlatteningIsBlockedUntilTheFailback(t *testing.T) {
	withProtected(t, "i-plain", func(c *cloud, in *instance) {
		c.do(fsm.SelectDisks{Cluster: cluster, Selection: fsm.DiskSelection{All: true, Rate: 1 << 20}})
		c.boot("i-ahead") // the pause after its flattening delays the next one
		c.pass(15 * time.Second)
		c.locked(func() { c.linkDown = true })
		c.tenant(c.rebuild, in)
		c.pass(10 * time.Second)
		if stage := c.log.Applied().DisksOf(in.ID)[0].Disk.Owner.Stage; stage != fsm.DisksFlattening {
			t.Fatalf("the stage is %s", stage)
		}
		c.switchSites(fsm.Forced)
		c.want(in, fsm.ServerBlocked, siteA, "would erase the instance's local disk")

		c.locked(func() { c.linkDown = false })
		c.repairOldSite()
		c.switchSites(fsm.Planned)
		c.repairOldSite()
		c.pass(5 * time.Minute)
		c.wantProtected(in)
		c.switchSites(fsm.Planned)
		c.want(in, fsm.ServerFollowed, siteB, "")
	})
}

func TestAPlannedFailoverStopsNoInstanceWhileAReplicaIsOutdated(t *testing.T) {
	withProtected(t, "i-swap", func(c *cloud, in *instance) {
		c.pauseTracker()
		c.tenant(c.resize, in)
		c.tenant(c.revertResize, in)
		c.switchSites(fsm.Planned)
		c.want(in, fsm.ServerWaiting, siteA, "")
		if run := c.lastRun(); run.State != fsm.RunStopped || c.activeSite() != siteA {
			t.Errorf("the run is %s, and %s is active", run.State, c.activeSite())
		}
	})
}

func TestAnInstanceWithItsConsentStartsOnOtherDisks(t *testing.T) {
	t.Parallel()
	for id, event := range map[string]string{"i-outdated": "evacuate with " + acceptOutdated, "i-disposable": "quarantine"} {
		t.Run(id, func(t *testing.T) {
			withProtected(t, id, func(c *cloud, in *instance) {
				c.pauseTracker()
				c.stall(in.ID + rootDisk)
				c.tenant(c.rebuild, in)
				c.switchSites(fsm.Forced)
				c.want(in, fsm.ServerFollowed, siteB, "")
				c.locked(func() {
					if c.counts[event] != 1 {
						t.Errorf("the events lack %q: %v", event, c.counts)
					}
				})
			})
		})
	}
}

func TestG17_ARevertedResizeGetsANewReplica(t *testing.T) {
	withProtected(t, "i-plain", func(c *cloud, in *instance) {
		c.tenant(c.resize, in)
		c.pass(time.Minute)
		c.tenant(c.revertResize, in)
		c.wantProtected(in)
		c.switchSites(fsm.Forced)
		c.want(in, fsm.ServerFollowed, siteB, "")
	})
}

func TestG17_AFindingAboutAReplicaOutlastsAResizeButNoRebuild(t *testing.T) {
	withProtected(t, "i-plain", func(c *cloud, in *instance) {
		disk := c.log.Applied().DisksOf(in.ID)[0].ID
		differs := fsm.VerificationReport{VolumeID: disk, Site: siteB, Problem: "differs at 7"}
		c.do(fsm.ReportVerification{Host: member, Epoch: 1, Reports: []fsm.VerificationReport{differs}})
		wantFindings := func(after string, want int) {
			c.pass(2 * time.Minute)
			if got := c.log.Applied().SuspectsOf(disk); len(got) != want {
				c.t.Errorf("after %s: got the findings %v, want %d", after, got, want)
			}
		}

		c.tenant(c.resize, in)
		c.tenant(c.confirmResize, in)
		wantFindings("a resize", 1)
		c.tenant(c.rebuild, in)
		wantFindings("a rebuild", 0)
	})
}

func TestG17_AFailedStartDeletesNoDisk(t *testing.T) {
	withProtected(t, "i-ephemeral-swap", func(c *cloud, in *instance) {
		c.locked(func() { in.failingStarts = 2 })
		c.switchSites(fsm.Forced)
		c.want(in, fsm.ServerFollowed, siteB, "")
	})
}

func TestG17_NoInstanceIsEvacuatedToAPoolWithoutATrash(t *testing.T) {
	withProtected(t, "i-plain", func(c *cloud, in *instance) {
		c.locked(func() { c.noTrash = true })
		c.switchSites(fsm.Forced)
		c.want(in, fsm.ServerBlocked, siteA, "rbd_move_to_trash_on_remove")
	})
}

func TestAMigrationIsConfirmedOnlyAfterItsSnapshotHasLeftTheFormerPrimary(t *testing.T) {
	withProtected(t, "i-plain", func(c *cloud, in *instance) {
		c.nova.Hypervisor = func(g *novatest.Guest, action instances.Action, host string) error {
			err := c.hypervisor(g, action, host)
			if action == instances.Migrate {
				c.replicate(in.ID + rootDisk)
				c.stalled[in.ID+rootDisk] = true
			}
			return err
		}
		c.failOver(fsm.Planned)
		c.pass(2 * time.Minute)
		run := c.lastRun()
		if run.Servers[0].Problem != "" || slices.ContainsFunc(run.Steps, func(st fsm.Step) bool { return st.Fault != nil }) {
			t.Errorf("a wait of less than two minutes is reported as a problem: %+v", run)
		}
		c.pass(time.Minute)
		c.want(in, fsm.ServerMoving, siteB, "has received the last changes")
		c.resume()
		c.finishRun()
		c.want(in, fsm.ServerFollowed, siteB, "")
	})
}

func TestG17_AShelvedInstanceFindsNoOldDiskAfterAFailover(t *testing.T) {
	withProtected(t, "i-plain", func(c *cloud, in *instance) {
		c.stall(in.ID + rootDisk)
		c.tenant(c.shelve, in)
		c.do(fsm.SelectDisks{Cluster: cluster, Selection: fsm.DiskSelection{Projects: []string{"q"}}})
		c.pass(time.Minute)
		c.switchSites(fsm.Forced)
		c.pass(time.Minute)
		c.locked(func() {
			if names := c.at[siteB].namesOf(in.ID); len(names) > 0 {
				t.Errorf("an unshelve would use %s", names)
			}
		})
	})
}

func TestAnInstanceIsRecoveredAtTheActiveSiteAfterAnAdoption(t *testing.T) {
	withProtected(t, "i-plain", func(c *cloud, in *instance) {
		backup := c.backUpState()
		c.switchSites(fsm.Planned, in.ID)
		c.restoreState(backup)
		c.pass(time.Minute)
		c.recoverInstances()
		c.finishRun()
		c.want(in, fsm.ServerFollowed, siteB, "")
	})
}

// The last failover to site-b has found the instance there, which must not make that site its home.
func TestAFailbackTakesAnInstanceToItsDisks(t *testing.T) {
	withProtected(t, "i-volume", func(c *cloud, in *instance) {
		c.switchSites(fsm.Planned)
		c.switchSites(fsm.Planned, in.ID)
		c.switchSites(fsm.Planned)
		c.switchSites(fsm.Planned)
		c.want(in, fsm.ServerFollowed, siteA, "")
	})
}

func TestAnInstanceOnAHostOfNoSiteIsNotCalledCurrent(t *testing.T) {
	withProtected(t, "i-plain", func(c *cloud, in *instance) {
		c.switchSites(fsm.Planned, in.ID)
		c.nova.Zones["a1"] = "repair"
		c.recoverInstances()
		c.finishRun()
		c.want(in, fsm.ServerBlocked, siteA, "at neither site")
	})
}

// The resync has removed the copy at the instance's own site, so the other site has the only one.
func TestG17_AnInstanceThatWasLeftBehindKeepsItsDisksIfTheReprotectIsInterrupted(t *testing.T) {
	withProtected(t, "i-ephemeral", func(c *cloud, in *instance) {
		c.switchSites(fsm.Forced, in.ID)
		c.stall(in.ID + rootDisk)
		c.repairOldSite()
		c.switchSites(fsm.Forced)
		c.want(in, fsm.ServerBlocked, siteA, "has stayed at site-b")

		c.pass(time.Minute)
		c.repairOldSite()
		c.resume()
		c.pass(time.Minute)
		c.switchSites(fsm.Planned, in.ID)
		c.locked(func() {
			if flaw := c.flawAt(in, siteB, ""); flaw != "" {
				c.failf("after the return, %s", flaw)
			}
		})
	})
}

// silentNova does not show where its servers are, like a Nova whose cell is down.
type silentNova struct{ agent }

func (silentNova) Server(_ context.Context, id string) (instances.Server, error) {
	return instances.Server{ID: id, Status: "UNKNOWN"}, nil
}

func TestG17_AnInstanceThatNovaDoesNotShowIsNotCalledCompared(t *testing.T) {
	withProtected(t, "i-plain", func(c *cloud, in *instance) {
		c.pauseTracker()
		c.switchSites(fsm.Forced, in.ID)
		c.trackedNova = silentNova{agent{Sites: c.nova, cloud: c}}
		c.trackerPaused = false
		c.pass(time.Minute)
		state := c.log.Applied()
		if !state.AwaitsCheck(&state.DisksOf(in.ID)[0]) {
			t.Error("a resync may overwrite the disk")
		}
	})
}

func TestFlatteningKeepsToItsRate(t *testing.T) {
	t.Parallel()
	inCloud(t, 0, func(c *cloud) {
		const rate = 1 << 20
		const perDisk = imageBytes / rate * time.Second
		c.do(fsm.SelectDisks{Cluster: cluster, Selection: fsm.DiskSelection{All: true, Rate: rate}})
		ids := []string{"i1", "i2", "i3"}
		for _, id := range ids {
			c.boot(id)
		}
		c.pass(3 * perDisk)
		c.locked(func() {
			if len(c.flattened) != len(ids) {
				t.Errorf("%d disks are flat", len(c.flattened))
			}
			for i := 1; i < len(c.flattened); i++ {
				if gap := c.flattened[i].Sub(c.flattened[i-1]); (gap - perDisk).Abs() > time.Second {
					t.Errorf("disk %d follows after %s, want %s", i, gap, perDisk)
				}
			}
		})
	})
}
