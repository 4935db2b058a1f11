package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// While the link is down, the target keeps the replica of a volume that has stopped replicating.
func TestG26_AChangeBetweenTwoRetypesBlocksItsVolume(t *testing.T) {
	t.Parallel()
	changes := map[string]func(*log){
		"transfer": func(l *log) { l.transferV("new") },
		"reimage":  func(l *log) { l.done(reimage("v", "image")) },
	}
	for cause, change := range changes {
		for _, isConfirmed := range []bool{false, true} {
			l := ownedByOld(t)
			replicated := []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}
			l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Ancestry: true, Images: true}},
				fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "off", Name: "off"}},
				fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "on", Name: "on", ExtraSpecs: replicated}})
			l.done(fsm.RetypeVolume{ID: "v", Type: "off", Host: n1})
			change(l)
			l.do(l.confirmation("site-b")) // says nothing about a volume that does not replicate
			l.done(fsm.RetypeVolume{ID: "v", Type: "on", Host: n1})

			want := "error " + cause
			if isConfirmed {
				l.confirmsReplicas()
				want = "available"
			}
			l.failsOver("f", "site-b")
			equal(t, cause, l.blockOf("v"), want)
		}
	}
}

func TestG26_AVolumeThatNeverHadAReplicaAwaitsNoConfirmation(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "old", Size: 1, Host: n1}})
	l.transferV("new")
	equal(t, "divergences", l.s.HasDivergences(), false)
}
