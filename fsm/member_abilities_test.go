package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestZoneIsThatOfTheSite(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.replicationGroup("g1", "grouped")
	l.volume("v", true)
	l.volume("local", false)
	zones := func() string {
		return l.s.ZoneOf(new(l.vol("v"))) + " " + l.s.ZoneOf(new(l.vol("local"))) + " " + l.s.ZoneOfGroup(new(l.g1()))
	}
	equal(t, "without a report", zones(), "nova nova nova")
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Images: true}}, fsm.ReportAbilities{Host: n2, Abilities: fsm.Abilities{
		Images: true, Revert: true, Zones: []fsm.KeyValue{{Key: "default", Value: "a"}, {Key: "site-b", Value: "b"}},
	}})
	offered, _ := l.s.Abilities(dev)
	equal(t, "only calls of all members count", offered.Images && !offered.Revert, true)
	l.groupFailsOver("f1", "site-b")
	equal(t, "after the group's failover", zones(), "a a b")
	l.failsOver("f2", "site-b")
	equal(t, "after the cluster's", zones(), "b a b")
	l.failsOver("f3", "site-c")
	equal(t, "at a site without its own", zones(), "a a a")
}

func TestUnplacedVolumeNeedsNoMember(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.do(fsm.RecordUnplaced{Volume: fsm.Volume{ID: "v", Size: 1, ProjectID: "p"}, Why: "no such vendor"})
	equal(t, "cause", l.s.VolumeProblem("v").Cause.Reason, fsm.NoValidBackend)
	l.conflict(fsm.ResetVolume{ID: "v", Status: fsm.StatusAvailable}, fsm.VolumeNotCreated)
	l.conflict(reimage("v", "i"), fsm.VolumeNotCreated)
	l.do(fsm.DeleteVolume{ID: "v"})
	equal(t, "usage", l.s.Usage("p"), fsm.Usage{})
}
