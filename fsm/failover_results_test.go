package fsm_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// The record of a failover names the unreplicated volumes that it leaves behind, however
// they came to their site.
func TestFailoverNamesVolumesThatAreNotReplicated(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 1)
	l.do(fsm.FinalizeFormat{Format: fsm.Format})
	l.volume("follows", true)
	l.volume("stays", false)
	l.volume("gone", false)
	l.do(fsm.DeleteVolume{ID: "gone", Host: n1})
	l.finishOps(n1)
	l.failsOver("f1", "site-b")
	left := func(failover, at string, ids ...string) {
		t.Helper()
		f := l.failover(failover)
		equal(t, "left at "+at, f.Unreplicated, uint64(len(ids)))
		for i, v := range f.NamedFailed {
			equal(t, "volume left at "+at, v, fsm.FailedVolume{ID: ids[i], Reason: "it is not replicated, so it stays at " + at})
			named := strings.Replace(v.Reason, fsm.DefaultBackendID, "fra1", 1)
			equal(t, "reason with a name for the primary site", v.NamedReason("fra1"), named)
		}
		equal(t, "volumes named", len(f.NamedFailed), len(ids))
	}
	left("f1", "default", "stays")
	equal(t, "volumes out of reach", l.s.OutOfReach(dev), 1)
	l.do(fsm.SetClusterDisabled{Cluster: dev})
	l.volume("made-at-site-b", false)
	l.volume("made-there-too", false)
	l.failsOver("f2", "default")
	left("f2", "site-b", "made-at-site-b", "made-there-too")
}

// A volume that is being deleted may be gone already. If it does not follow a failover,
// that is no failure, and its deletion ends at the new site.
func TestVolumeBeingDeletedNeedNotFollow(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("kept", true)
	l.volume("deleted", true)
	l.do(fsm.DeleteVolume{ID: "deleted", Host: n1})
	l.failsOver("f1", "site-b",
		fsm.VolumeResult{VolumeID: "kept", Failed: true},
		fsm.VolumeResult{VolumeID: "deleted", Failed: true, ReplicationExtendedStatus: "no complete replica"})
	f := l.failover("f1")
	if f.FailedCount != 1 || len(f.NamedFailed) != 1 || f.NamedFailed[0].ID != "kept" {
		t.Errorf("%d volumes failed: %v", f.FailedCount, f.NamedFailed)
	}
	equal(t, "volumes out of reach", l.s.OutOfReach(dev), 1)
	equal(t, "status", l.vol("deleted").Status, fsm.StatusDeleting)
	l.finishOps(n1)
	if v, ok := l.s.Volume("deleted"); ok {
		t.Errorf("the volume is still there: %s", v.Status)
	}
}

// A request for the site in use switches nothing. It does not hide which volumes missed the
// last switch, or where they are.
func TestRequestForTheSiteInUseKeepsWhatWasLeft(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v", true)
	l.failsOver("f1", "site-b", fsm.VolumeResult{VolumeID: "v", Failed: true})
	l.ask("f2", "site-b")
	equal(t, "the second request", l.failover("f2").Phase, fsm.Done)
	equal(t, "volumes out of reach", l.s.OutOfReach(dev), 1)
	site, lost := l.s.LostAt("v")
	equal(t, "lost", lost, true)
	equal(t, "where", site, "default")
}
