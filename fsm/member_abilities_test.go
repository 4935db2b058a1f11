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
	type zones struct{ replicated, local, group string }
	current := func() zones {
		return zones{
			replicated: l.s.ZoneOf(new(l.vol("v"))),
			local:      l.s.ZoneOf(new(l.vol("local"))),
			group:      l.s.ZoneOfGroup(new(l.g1())),
		}
	}
	equal(t, "without a report", current(), zones{replicated: "nova", local: "nova", group: "nova"})
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Images: true}}, fsm.ReportAbilities{Host: n2, Abilities: fsm.Abilities{
		Images: true, Revert: true, Zones: []fsm.KeyValue{{Key: "default", Value: "a"}, {Key: "site-b", Value: "b"}},
	}})
	offered, _ := l.s.Abilities(dev)
	equal(t, "only calls of all members count", offered.Images && !offered.Revert, true)
	l.groupFailsOver("f1", "site-b")
	equal(t, "after the group's failover", current(), zones{replicated: "a", local: "a", group: "b"})
	l.failsOver("f2", "site-b")
	equal(t, "after the cluster's", current(), zones{replicated: "b", local: "a", group: "b"})
	l.failsOver("f3", "site-c")
	equal(t, "at a site without its own", current(), zones{replicated: "a", local: "a", group: "a"})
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
