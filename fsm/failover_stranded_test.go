package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// failedOverWithBackup returns a log whose unreplicated volume v has the backup "full", and has stayed behind.
func failedOverWithBackup(t *testing.T) *log {
	t.Helper()
	l := settled(t)
	l.volume("v", false)
	l.do(offersStores(n1))
	l.done(backUp("full", "v"))
	l.failsOver("away", "site-b")
	l.do(fsm.SetClusterDisabled{Cluster: dev})
	return l
}

func rescueOfV() fsm.RescueVolume {
	v := fsm.Volume{ID: "rescued", Size: 1, Cluster: dev, Replicated: true, RescuedFrom: fsm.BackupSource("full", "v")}
	return fsm.RescueVolume{Volume: v, BackupID: "full"}
}

// finishRescue ends the creation of the rescued volume, and then its restore with a problem, if any.
func (l *log) finishRescue(problem string) {
	l.tb.Helper()
	host := l.vol("rescued").Host
	l.do(l.end(l.s.Owed(host, 1)[0], ""))
	l.do(l.end(l.s.Owed(host, 1)[0], problem))
}

func TestG17_FailbackStrandsNoVolume(t *testing.T) {
	t.Parallel()
	l := failedOverWithBackup(t)
	l.volume("new", false)
	back := switchover("default")
	l.conflict(back, fsm.MoveStrands)

	forced := back
	forced.Mode = fsm.Forced
	if err := l.s.Clone().Apply(fsm.Meta{Index: l.s.Index() + 1}, forced); err != nil {
		t.Errorf("a forced failback is refused: %v", err)
	}

	optOut := []fsm.KeyValue{{Key: fsm.SpecUnprotected, Value: "<is> True"}}
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "scratch", Name: "scratch", ExtraSpecs: optOut}})
	l.done(fsm.RetypeVolume{ID: "new", Type: "scratch", Host: n1})
	l.do(back)
}

func TestG26_ASupersededOriginalReturnsBlocked(t *testing.T) {
	t.Parallel()
	l := failedOverWithBackup(t)
	l.do(rescueOfV())
	l.finishRescue("")
	equal(t, "superseded in this outage", l.s.WasSuperseded(new(l.vol("v"))), false)

	l.failsOver("back", "default")
	equal(t, "site of the rescued volume", l.vol("rescued").Site, "default")
	equal(t, "original", l.vol("v").Status, fsm.StatusError)
	equal(t, "causes", l.vol("v").Blocked, fsm.CauseSuperseded)

	l.failsOver("again", "site-b")
	equal(t, "superseded in the next outage", l.s.WasSuperseded(new(l.vol("v"))), true)

	l.failsOver("home", "default")
	l.do(fsm.AcceptVolume{ID: "v", Causes: []string{"superseded"}})
	equal(t, "accepted original", l.vol("v").Status, fsm.StatusAvailable)
}

func TestAFailedRescueSupersedesNothing(t *testing.T) {
	t.Parallel()
	l := failedOverWithBackup(t)
	l.do(rescueOfV())
	l.finishRescue("damaged")
	l.failsOver("back", "default")
	equal(t, "original", l.vol("v").Status, fsm.StatusAvailable)
}

func TestG17_SwitchoverBetweenSecondarySitesStrandsNoVolume(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.do(fsm.FirstCommand(fsm.Format), fsm.RegisterService{Host: n1, Node: "node1", Cluster: dev, Targets: []string{"site-b", "site-c"}})
	l.tell()
	l.volume("home", false)
	if err := l.s.Clone().Apply(fsm.Meta{Index: l.s.Index() + 1}, switchover("site-b")); err != nil {
		t.Errorf("a switchover from the primary is refused: %v", err)
	}

	l.failsOver("away", "site-b")
	l.do(fsm.SetClusterDisabled{Cluster: dev})
	l.volume("new", false)
	l.conflict(switchover("site-c"), fsm.MoveStrands)
	l.do(switchover("site-b"))
}

func TestG17_FailbackStrandsNoVolumeThatIsStillBeingCreated(t *testing.T) {
	t.Parallel()
	l := failedOverWithBackup(t)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "new", Size: 1, Host: n1}})
	l.conflict(switchover("default"), fsm.MoveStrands)
}

func TestNoTenantStopsTheRunOfAFailback(t *testing.T) {
	t.Parallel()
	l := failedOverWithBackup(t)
	optOut := []fsm.KeyValue{{Key: fsm.SpecUnprotected, Value: "<is> True"}}
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "scratch", Name: "scratch", ExtraSpecs: optOut}},
		fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "plain", Name: "plain"}},
		fsm.AnnounceSteps{Host: n1, Offer: fsm.Offer{Nova: true}})
	back := switchover("default")
	back.Run = &fsm.RunOptions{Servers: true}
	l.do(back)

	unreplicated := fsm.CreateVolume{Volume: fsm.Volume{ID: "new", Size: 1, Host: n1}}
	l.conflict(unreplicated, fsm.SiteBeingLeft)
	l.conflict(fsm.ManageVolume{Volume: fsm.Volume{ID: "new", Reference: "lun", Host: n1}}, fsm.SiteBeingLeft)
	l.volume("replicated", true)
	l.conflict(fsm.RetypeVolume{ID: "replicated", Type: "plain", Host: n1}, fsm.SiteBeingLeft)
	l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "scratch", Size: 1, Host: n1, VolumeType: "scratch"}})

	l.do(fsm.CancelRun{ID: back.ID}, unreplicated)
}

func TestG26_ARescueIntoAnotherClusterBlocksTheOriginal(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]fsm.DivergenceCauses{n1: 0, lone: fsm.CauseSuperseded} {
		l := settled(t)
		l.volume("v", false)
		l.do(fsm.RegisterService{Host: lone, Node: "node1"}, offersStores(n1), offersStores(lone))
		l.done(backUp("full", "v"))
		v := fsm.Volume{ID: "rescued", Size: 1, Host: host, RescuedFrom: fsm.BackupSource("full", "v")}
		if host == n1 {
			v.Cluster = dev
		}
		l.do(fsm.RescueVolume{Volume: v, BackupID: "full"})
		l.finishRescue("")
		equal(t, "causes after a rescue to "+host, l.vol("v").Blocked, want)
	}
}
