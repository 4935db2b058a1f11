package fsm_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// at returns the status of a volume, and where its newest data are.
func (l *log) at(id string) string {
	site, _ := l.s.LostAt(id)
	return fmt.Sprint(l.vol(id).Status, " at ", site)
}

func TestG17_MissedVolumeIsPromotedOnlyWhereItIs(t *testing.T) {
	t.Parallel()
	for _, format := range []uint8{2, fsm.Format} { // in which it misses the failover
		l := deploymentIn(t, format)
		l.volume("v", true)
		l.failsOver("f1", "site-b", fsm.VolumeResult{VolumeID: "v", Failed: true})
		_ = l.try(fsm.FinalizeFormat{Format: fsm.Format}) // refused if it is finalized
		l.settle()
		l.failsOver("f2", "site-c", fsm.VolumeResult{VolumeID: "v"})
		equal(t, "after a driver has promoted an older copy", l.at("v"), "error at default")
		equal(t, "out of reach", l.s.OutOfReach(dev), 1)
		l.settle()
		l.failsOver("f3", "default")
		equal(t, "after the failback", l.at("v"), "available at default")
		equal(t, "out of reach", l.s.OutOfReach(dev), 0)
	}
}

func TestG17_UndoneRestoreDeclaresNothingEmpty(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	empty := backup(t, l.s)
	l.volume("v", true)
	present := backup(t, l.s)
	l.do(l.upload(empty))
	l.do(l.upload(present))
	equal(t, "volume", l.at("v"), "available at default")
	equal(t, "gate before the survey", l.s.Admit(n1, l.cluster(dev).Epoch, fsm.CallLook), error(fsm.ErrBehind))
}

func TestG17_SurveyCorrectsTheRecords(t *testing.T) {
	t.Parallel()
	for want, found := range map[string]fsm.ReportFound{
		"available at default 3": {Volumes: []fsm.VolumeFound{{ID: "v", Site: "default", Size: 3}}},
		"error at site-b 1":      {Volumes: []fsm.VolumeFound{{ID: "v", Site: "site-b"}}},
		"error at site-c 1":      {Volumes: []fsm.VolumeFound{{ID: "v"}}, Unreached: []string{"site-c"}},
		"error at default 1":     {Volumes: []fsm.VolumeFound{{ID: "v"}}},
	} {
		l := newDeployment(t)
		l.volume("v", true)
		l.do(l.upload(backup(t, l.s)))
		l.survey(found)
		equal(t, "volume", fmt.Sprint(l.at("v"), " ", l.vol("v").Size), want)
	}
}

func TestG17_SurveyTellsAnOlderCopyFromTheLastOne(t *testing.T) {
	t.Parallel()
	for want, found := range map[string]fsm.VolumeFound{
		"error at default": {ID: "v", Site: "site-b"},
		"error at site-c":  {ID: "v", Site: "site-c", Closed: true},
	} {
		l := newDeployment(t)
		l.volume("v", false)
		l.failsOver("f1", "site-b")
		l.do(l.upload(backup(t, l.s)))
		l.survey(fsm.ReportFound{Volumes: []fsm.VolumeFound{found}})
		equal(t, "volume", l.at("v"), want)
	}
}

func TestG17_RestoreKeepsTheSizeOfAVolume(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v", true)
	saved := backup(t, l.s)
	l.do(fsm.ExtendVolume{ID: "v", Size: 9, Host: n1})
	l.finishOps(n1)
	l.do(l.upload(saved))
	equal(t, "size", l.vol("v").Size, 9)
}

func TestG17_AdoptionEndsTheConsentToResync(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.leavesSite(fsm.OldSiteClosed)
	l.do(fsm.ReprotectSite{Cluster: dev},
		fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "B", Epoch: 9, Claim: 9, InUse: true}}},
		fsm.AdoptCluster{Cluster: dev, ActiveBackendID: "site-b", Epoch: 9, Claim: 9})
	equal(t, "old site", l.old(), fsm.OldSiteClosed)
}

func TestG17_ConsentCoversOnlyWhatWasShown(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	setsAside := func(mark string) (discards bool) {
		l.do(fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "B", Aside: fsm.Aside{Copies: 1, Mark: mark}}}})
		return slices.Collect(l.s.Sites(dev))[0].Discard
	}
	setsAside("shown")
	l.refused(fsm.DiscardAside{Cluster: dev, BackendID: "site-b", Mark: "earlier"}, fsm.ErrStale)
	l.do(fsm.DiscardAside{Cluster: dev, BackendID: "site-b", Mark: "shown"})
	equal(t, "the same copies are discarded", setsAside("shown"), true)
	equal(t, "later ones are discarded", setsAside("later"), false)
}

func TestG17_AdoptionLeavesAHeldClusterHeld(t *testing.T) {
	t.Parallel()
	l := settled(t)
	saved := backup(t, l.s)
	l.failsOver("f1", "site-b")
	l.do(fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A"}, {BackendID: "site-b", Identity: "B", Epoch: 2, InUse: true}}})
	l.claimed("f2", "site-c")
	l.do(l.ended("f2"), l.giveUp("f2"))
	l.do(l.upload(saved))
	l.adoptsWhatIsShown()
	equal(t, "held", l.cluster(dev).Held, true)
}

// adoptsWhatIsShown adopts the storage of dev.
func (l *log) adoptsWhatIsShown() {
	l.tb.Helper()
	most, _ := l.s.Ahead(dev)
	active, _ := l.s.InUse(dev)
	l.do(fsm.AdoptCluster{Cluster: dev, ActiveBackendID: active.BackendID, Epoch: most.Seen.Epoch, Claim: most.Seen.Claim})
}

func TestG17_AdoptionAsksTheStorage(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.replicationGroup("g1", "grouped")
	l.volume("moved", true)
	l.volume("missed", true)
	l.do(fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "B", Epoch: 9, Claim: 9, InUse: true}}})
	l.adoptsWhatIsShown()
	cl := l.cluster(dev)
	l.refused(fsm.ReportFound{Host: n1, Epoch: cl.Epoch - 1, Survey: cl.Survey.AskedIn, Done: true}, fsm.ErrStale)
	l.survey(fsm.ReportFound{
		Unreached: []string{"default"}, Groups: []fsm.GroupFound{{ID: "g1", Site: "site-c"}},
		Volumes: []fsm.VolumeFound{{ID: "moved", Site: "site-b", ProviderLocation: "b/moved"}, {ID: "missed"}},
	})
	equal(t, "where servers are sent", l.vol("moved").ProviderLocation, "b/moved")
	equal(t, "volume that only the lost site has", l.at("missed"), "error at default")
	equal(t, "volume of the group", l.at("grouped"), "available at site-c")
}

func TestG17_AdoptionTakesTheOpenSiteWithTheGreaterToken(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.do(fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{
		{BackendID: "default", Identity: "A", Epoch: 1, InUse: true}, {BackendID: "site-b", Identity: "B", Epoch: 9, InUse: true},
	}})
	l.adoptsWhatIsShown()
	equal(t, "site", l.cluster(dev).ActiveBackendID, "site-b")
}

func TestAdoptedSiteThatReturnsClosedHoldsItsCluster(t *testing.T) {
	t.Parallel()
	for _, open := range []bool{true, false} {
		l := newDeployment(t)
		l.do(fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{
			{BackendID: "default", Identity: "A", Epoch: 1, InUse: true}, {BackendID: "site-b", Identity: "B", Epoch: 9},
		}})
		l.adoptsWhatIsShown()
		l.do(fsm.ReportSites{Host: n1, More: true, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", Epoch: 8, InUse: open}}})
		equal(t, "held", l.cluster(dev).Held, !open)
	}
}

func TestG17_UnseenSiteIsAskedWhenItReturns(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v", true)
	l.do(l.upload(backup(t, l.s)))
	l.survey(fsm.ReportFound{Unreached: []string{"site-b"}})
	for _, site := range []string{"site-c", "site-b"} {
		l.do(fsm.ReportFound{Host: n1, Epoch: l.cluster(dev).Epoch, Returned: site})
		equal(t, "a survey is due after the return of "+site, l.cluster(dev).Survey.AskedIn != 0, site == "site-b")
	}
}

func TestG17_RecoveryAsksTheStorage(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	before := l.s.Clone()
	l.volume("v", true)
	present := backup(t, l.s)
	recovery := fsm.Recovery{Node: "node1", Index: l.index + 1, At: l.now}
	l.s, _ = fsm.Recover(l.s, recovery, fsm.Directory{})
	equal(t, "gate before the survey", l.s.Admit(n1, l.cluster(dev).Epoch, fsm.CallLook), error(fsm.ErrBehind))

	l.s, _ = fsm.Recover(before, recovery, fsm.Directory{})
	l.index++
	l.do(l.upload(present))
	equal(t, "volume that the recovery had forgotten", l.at("v"), "available at default")
}

func TestG17_RestoreKeepsTheSiteOfAGroup(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.replicationGroup("g1", "v")
	saved := backup(t, l.s)
	l.groupFailsOver("f1", "site-b")
	l.do(l.upload(saved))
	equal(t, "volume", l.at("v"), "available at site-b")
}

func TestG17_ClusterTakesItsGroupsAlong(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.replicationGroup("g1", "v")
	l.groupFailsOver("f1", "site-b")
	l.failsOver("f2", "site-c")
	equal(t, "volume", l.at("v"), "available at site-c")
}

// All clusters share the history of failovers, which is bounded.
func TestG17_UncertainSiteIsClosedAfterAnyNumberOfFailovers(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.claimed("f1", "site-b")
	l.do(l.ended("f1"), l.giveUp("f1"))
	for i := range 1000 {
		l.do(fsm.RequestFailover{ID: fmt.Sprint("other", i), Cluster: lone, Target: "default", Mode: fsm.Forced})
	}
	l.claimed("f2", "default")
	done := l.completed("f2", 0)
	done.OldSite = fsm.OldSiteUnreachable
	l.do(done)
	old := slices.Collect(l.s.OldSites(dev))
	equal(t, "site-b is to be closed", len(old) == 1 && old[0].BackendID == "site-b", true)
}

func TestG17_SnapshotIsAvailableOnlyWhereItIs(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.snapshots()
	l.do(fsm.ReportFound{Host: n1, Epoch: 1, Snapshots: []fsm.SnapshotFound{{ID: "s", Site: "site-b", Absent: true}}})
	l.failsOver("f1", "site-b")
	equal(t, "at the site that lacks it", l.snap("s").Status, fsm.StatusError)
	l.failsOver("f2", "default")
	equal(t, "after the failback", l.snap("s").Status, fsm.StatusAvailable)
}

func TestG17_VolumeThatIsNotOpenedAgainIsInError(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v", true)
	l.claimed("f1", "site-b")
	l.stage("f1", fsm.VolumeResult{VolumeID: "v", Failed: true})
	refusal := l.driverRefuses("f1", fsm.UnableToFailOver)
	refusal.Reopened, refusal.Results = true, 1
	l.do(refusal)
	equal(t, "volume", l.at("v"), "error at default")
	l.settle()
	l.tell()
	l.failsOver("f2", "default")
	equal(t, "after a forced failover to the site in use", l.at("v"), "available at default")
}
