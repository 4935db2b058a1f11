package fsm_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func (l *log) unverifiedAfter(failover, marker string) (ids []string) {
	for id := range restored(l.tb, l.s).UnverifiedVolumes(failover, marker) {
		ids = append(ids, id)
	}
	return ids
}

func TestG17_ForcedFailoverNamesEveryVolumeWithUnverifiedChanges(t *testing.T) {
	t.Parallel()
	l := atRisk(t)
	for _, id := range []string{"attached", "detached", "journaled"} {
		l.connects(id, id, "rw")
		pass := l.cleanPass("site-b")
		pass.VolumeID = id
		pass.AtRisk = id != "journaled"
		l.reportsVerification(pass)
	}
	l.volume("never-verified", true)

	// Only v has been idle for long when the changes are compared.
	l.now += 48 * 3600 * second
	l.do(fsm.DeleteAttachments{VolumeID: "detached", ID: "at-detached"})
	l.do(fsm.ReportComparedChanges{Host: n1, Epoch: 1, Covers: l.now, AtRiskAge: time.Minute, AllAge: time.Minute})
	l.failsOver("f1", "site-b")

	equalList(t, "named", l.unverifiedAfter("f1", ""), "attached", "detached", "never-verified")
	equalList(t, "after a marker", l.unverifiedAfter("f1", "attached"), "detached", "never-verified")
	equal(t, "counted", l.failover("f1").DamageRisk.Volumes, 3)
	for id, wasCompared := range map[string]bool{"attached": true, "never-verified": false} {
		changes, _ := l.s.UnverifiedChangesOf(id, "f1")
		equal(t, id+" was compared", changes.ComparedAt != 0, wasCompared)
	}
}

func TestForcedFailoverNamesUnverifiedFirstCopiesOfVolumesWithSnapshots(t *testing.T) {
	t.Parallel()
	l := verifiable(t)
	l.do(fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Verify: true, FirstCopyAtRisk: true}})
	for _, id := range []string{"unverified", "verified"} {
		l.volume(id, true)
		l.snapshot("of-"+id, id)
	}

	// These replicas were copied before any snapshot.
	risk := l.s.DamageRiskOf(&fsm.Failover{Cluster: dev, Target: "site-b", Mode: fsm.Forced})
	equal(t, "risk to replicas that are as old as their volumes", risk, fsm.DamageRisk{})

	// After a switch, every replica may be a new copy.
	l.now += second
	l.switchesOver("f1", "site-b")
	pass := l.cleanPass("default")
	pass.VolumeID = "verified"
	l.reportsVerification(pass)
	l.failsOver("f2", "default")

	equalList(t, "named", l.unverifiedAfter("f2", ""), "unverified")
}
