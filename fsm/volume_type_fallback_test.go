package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestAVolumeWithoutATypeIsUnreplicatedOnlyIfAFailedOverDriverCannotReplicateIt(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		isTyped, isAtPrimary, hasAncestry, isChanged bool
		cause                                        fsm.Reason
		fallsBack                                    bool
	}{
		"failed over":           {fallsBack: true},
		"with a type":           {isTyped: true},
		"at the primary":        {isAtPrimary: true},
		"with Ancestry":         {hasAncestry: true},
		"after a type's change": {isChanged: true},
		"with another cause":    {cause: fsm.KeyUnavailable},
	} {
		l := settled(t)
		l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "ssd", Name: "ssd"}}, fsm.SetDeploymentDefault{TypeID: "ssd"},
			fsm.ReplicateDefaultType{CopyID: "copy"}, fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Ancestry: test.hasAncestry}})
		if test.isChanged {
			l.do(withLUKS("ssd"))
		}
		if !test.isAtPrimary {
			l.failsOver("away", "site-b")
			l.do(fsm.SetClusterDisabled{Cluster: dev})
		}
		v := fsm.Volume{ID: "v", ProjectID: "p", Size: 1, Host: n1, VolumeType: "ssd-replicated", Replicated: true}
		l.do(fsm.CreateVolume{Volume: v, Untyped: !test.isTyped})
		l.s = restored(t, l.s)
		failure := l.end(l.s.Owed(n1, 1)[0], "no replication while failed over")
		failure.Cause = test.cause
		l.do(failure)
		if !test.fallsBack {
			equal(t, name, string(l.vol("v").Status)+" "+l.vol("v").VolumeType, "error ssd-replicated")
			continue
		}

		l.finishOps(n1)
		equal(t, name, string(l.vol("v").Status)+" "+l.vol("v").VolumeType, "available ssd")
		equal(t, "replication", l.vol("v").ReplicationStatus, fsm.ReplicationNotCapable)
		equal(t, "usage", l.s.UsageOfType("p", "ssd").Volumes, 1)
		l.conflict(switchover("default"), fsm.MoveStrands)

		// A second failure is final.
		v.ID = "w"
		l.do(fsm.CreateVolume{Volume: v, Untyped: true})
		l.failOp()
		l.failOp()
		equal(t, "after two failures", l.vol("w").Status, fsm.StatusError)
	}
}

func TestAZoneWithoutReplicationKeepsItsDefaultType(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "ssd", Name: "ssd"}}, fsm.SetDeploymentDefault{TypeID: "ssd"}, fsm.ReplicateDefaultType{CopyID: "copy"},
		fsm.RegisterService{Host: "edge@local", Node: "edge"},
		fsm.ReportAbilities{Host: "edge@local", Abilities: fsm.Abilities{Zones: []fsm.KeyValue{{Key: "default", Value: "edge"}}}})
	byDefault, _ := l.s.TypeNamed("ssd-replicated")
	for zone, want := range map[string]string{"": "ssd-replicated", fsm.DefaultZone: "ssd-replicated", "edge": "ssd"} {
		equal(t, "type in the zone "+zone, l.s.DefaultTypeIn(zone, "p", &byDefault).Name, want)
	}
}
