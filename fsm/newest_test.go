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
