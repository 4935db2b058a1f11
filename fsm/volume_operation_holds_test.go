package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func cloneOf(volume, snapshot string) fsm.CreateVolume {
	return fsm.CreateVolume{Volume: fsm.Volume{ID: "clone", Size: 2, Host: n1, SourceVolumeID: volume, SnapshotID: snapshot}}
}

func TestG17_UnfinishedOperationHoldsWhatItReads(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ reads, changes fsm.Command }{
		"delete":               {cloneOf("bare", ""), fsm.DeleteVolume{ID: "bare", Force: true}},
		"unmanage":             {cloneOf("bare", ""), fsm.UnmanageVolume{ID: "bare"}},
		"extend":               {cloneOf("bare", ""), fsm.ExtendVolume{ID: "bare", Size: 9}},
		"retype":               {cloneOf("bare", ""), fsm.RetypeVolume{ID: "bare", Type: "mirrored"}},
		"reimage":              {cloneOf("bare", ""), reimage("bare", "i")},
		"delete the group":     {cloneOf("alone", ""), fsm.DeleteGroup{ID: "empty", Volumes: true}},
		"delete the snapshot":  {cloneOf("", "s"), fsm.DeleteSnapshot{ID: "s", Force: true}},
		"release the snapshot": {cloneOf("", "s"), fsm.UnmanageSnapshot{ID: "s"}},
		"cascade":              {cloneOf("", "s"), fsm.DeleteVolume{ID: "v", Cascade: true}},
		"delete a stray":       {fsm.SettleVolumes{Cluster: dev, Volumes: []string{"bare"}}, fsm.DeleteVolume{ID: "bare"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := stocked(t)
			l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "alone", Size: 1, Host: n1, Replicated: true, GroupID: "empty"}})
			l.do(c.reads)
			l.conflict(c.changes, fsm.SourceBeingCopied)
			l.s = restored(t, l.s)
			l.conflict(c.changes, fsm.SourceBeingCopied)
			l.finishOps(n1)
			l.do(c.changes)
		})
	}
}

func TestSourceOfACloneIsUploadedButNotGivenAway(t *testing.T) {
	t.Parallel()
	l := donor(t)
	l.do(cloneOf("v", ""), offerOf("old"))
	l.conflict(takenBy("new"), fsm.SourceBeingCopied)
	l.do(fsm.DeleteTransfer{ID: "t"}, fsm.UploadVolume{ID: "v", Image: fsm.Image{ID: "i"}})
}

func TestG17_RescueHoldsItsSite(t *testing.T) {
	t.Parallel()
	for _, discard := range []fsm.Command{fsm.ReprotectSite{Cluster: dev}, fsm.DiscardAside{Cluster: dev, BackendID: "default", Mark: "m"}} {
		l := settled(t)
		l.claimed("f", "site-b")
		completed := l.completed("f", 0)
		completed.OldSite = fsm.OldSiteClosed
		l.do(completed, fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", Aside: fsm.Aside{Copies: 1, Mark: "m"}}}})
		l.tell()
		l.do(fsm.SetQuota{ProjectID: "p", Limits: []fsm.Limit{{Resource: "volumes"}}}, rescueAs("saved"))
		l.conflict(discard, fsm.RescueUnderWay)
		l.finishOps(n1)
		equal(t, "the new volume", l.vol("saved").Status, fsm.StatusAvailable)
		l.do(discard)
		l.conflict(rescueAs("late"), fsm.LostWritesGivenUp)
	}
}

func rescueAs(id string) fsm.RescueVolume {
	return fsm.RescueVolume{Volume: fsm.Volume{ID: id, Size: 1, ProjectID: "p", Cluster: dev, Replicated: true}, From: fsm.LostCopy{Site: "default", Reference: "lost"}}
}

func TestNoTenantBlocksTheForcedFailoverOfAGroup(t *testing.T) {
	t.Parallel()
	for name, request := range map[string]fsm.Command{
		"a reservation":      serverAt("a", "v", fsm.AttachReserved),
		"a failed extension": fsm.ExtendVolume{ID: "v", Size: 2},
		"a failed creation":  fsm.CreateVolume{Volume: fsm.Volume{ID: "w", Size: 1, Host: n1, Replicated: true, GroupID: "g1"}},
		"a failed deletion":  fsm.DeleteGroup{ID: "g1", Volumes: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := settled(t)
			l.replicationGroup("g1", "v")
			l.do(request)
			for _, op := range l.s.Owed(n1, 9) {
				l.do(l.end(op, "the site is lost"))
			}
			l.groupFailsOver("f", "site-b")
			equal(t, "site", l.vol("v").Site, "site-b")
		})
	}
}
