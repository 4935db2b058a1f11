package fsm_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// comparesChanges applies the commands of log format 7 to the cluster of [log.verifies].
func (l *log) comparesChanges() {
	const member = "node7@verified"
	l.do(fsm.ReportEqualSnapshots{Host: member, Epoch: 1, Site: "far", Snapshots: []string{"changed"}},
		fsm.ReportComparedChanges{
			Host: member, Epoch: 1, Covers: 5, AtRiskAge: time.Second, AllAge: time.Minute,
			Exceptions: []fsm.ReplicaAge{{VolumeID: "verified", Site: "far", Age: time.Hour}},
		})
}

// damageable returns a log whose driver has said that replication can damage the volume v.
func damageable(t *testing.T) *log {
	t.Helper()
	l := verifiable(t)
	pass := l.cleanPass("site-b")
	pass.AtRisk = true
	l.reportsVerification(pass)
	return l
}

func (l *log) findsEqual(site string, snapshots ...string) {
	l.tb.Helper()
	l.do(fsm.ReportEqualSnapshots{Host: n1, Epoch: l.cluster(dev).Epoch, Site: site, Snapshots: snapshots})
}

func (l *log) statusOfSnapshot(id string) fsm.VolumeStatus {
	sn, _ := l.s.Snapshot(id)
	return sn.Status
}

func TestOneEntrySaysUntilWhenTheChangesOfEachReplicaWereCompared(t *testing.T) {
	t.Parallel()
	l := damageable(t)
	for _, id := range []string{"safe", "late", "never"} {
		l.volume(id, true)
	}
	safe := l.cleanPass("site-b")
	safe.VolumeID = "safe"
	l.reportsVerification(safe)
	statusOf := func(id string) fsm.VerificationStatus {
		all := slices.Collect(l.s.Verifications(new(l.vol(id))))
		return all[slices.IndexFunc(all, func(s fsm.VerificationStatus) bool { return s.Site == "site-b" })]
	}
	comparedAt := func(id string) fsm.Time { return l.s.ChangesComparedAt(new(l.vol(id)), statusOf(id)) }
	equal(t, "before any report", comparedAt("v"), 0)

	l.do(fsm.ReportComparedChanges{
		Host: n1, Epoch: 1, Covers: statusOf("never").Since, AtRiskAge: time.Millisecond, AllAge: 3 * time.Millisecond,
		Exceptions: []fsm.ReplicaAge{
			{VolumeID: "never", Site: "site-b", Age: fsm.NeverCompared},
			{VolumeID: "late", Site: "site-b", Age: 7 * time.Millisecond},
		},
	})
	l.volume("newer", true)
	equal(t, "a volume without risk", comparedAt("v").Sub(comparedAt("safe")), 2*time.Millisecond)
	equal(t, "an exception", comparedAt("v").Sub(comparedAt("late")), 6*time.Millisecond)
	equal(t, "a replica that was never compared", comparedAt("never"), 0)
	equal(t, "a volume that is newer than the report", comparedAt("newer"), 0)

	l.failsOver("f", "site-c")
	equal(t, "after a switch", comparedAt("v"), 0)
}

func TestG17_AForcedFailoverHandsOutOnlySnapshotsThatWereFoundEqual(t *testing.T) {
	t.Parallel()
	l := damageable(t)
	for _, id := range []string{"changed", "elsewhere", "equal", "uncompared"} {
		l.snapshot(id, "v")
	}
	l.findsEqual("site-b", "equal", "unknown")
	l.findsEqual("site-c", "elsewhere")
	l.do(fsm.ReportChangedSnapshots{Host: n1, Epoch: 1, Site: "site-b", Snapshots: []string{"changed"}})
	equal(t, "uncompared snapshots", fmt.Sprint(l.s.UncomparedSnapshots(new(l.vol("v")), "site-b")), "[elsewhere uncompared]")

	l.failsOver("f", "site-b")
	equal(t, "the equal snapshot", l.statusOfSnapshot("equal"), fsm.StatusAvailable)
	for _, id := range []string{"changed", "elsewhere", "uncompared"} {
		equal(t, "the snapshot "+id, l.statusOfSnapshot(id), fsm.StatusError)
	}
	var told []string
	for f := range l.s.Failures(0) {
		if f.IsUncomparedSnapshot() {
			told = append(told, f.SnapshotID)
		}
	}
	equal(t, "messages", fmt.Sprint(told), "[uncompared elsewhere]")

	l.do(fsm.ResetSnapshot{ID: "uncompared", Status: fsm.StatusAvailable})
	equal(t, "the accepted snapshot", l.statusOfSnapshot("uncompared"), fsm.StatusAvailable)
	equal(t, "to compare at the former primary", fmt.Sprint(l.s.UncomparedSnapshots(new(l.vol("v")), "default")), "[equal uncompared]")
}

func TestTheRiskIsKnownWithoutAnyComparison(t *testing.T) {
	t.Parallel()
	l := verifiable(t)
	l.do(fsm.SetVerification{Cluster: dev, Enabled: new(false)}, fsm.ReportAbilities{Host: n1, Abilities: fsm.Abilities{Verify: true, AtRisk: true}})
	l.snapshot("s", "v")
	equal(t, "at risk", l.s.AtRisk(new(l.vol("v"))), true)
	l.failsOver("f", "site-b")
	equal(t, "the snapshot", l.statusOfSnapshot("s"), fsm.StatusError)
}

func TestSnapshotsThatReplicationCannotDamageNeedNoComparison(t *testing.T) {
	t.Parallel()
	l := damageable(t)
	l.reportsVerification(l.cleanPass("site-b"))
	l.snapshot("s", "v")
	l.failsOver("f", "site-b")
	equal(t, "the snapshot", l.statusOfSnapshot("s"), fsm.StatusAvailable)
}

func TestTheDefaultRateGrowsWithTheCluster(t *testing.T) {
	t.Parallel()
	l := verifiable(t)
	large := fsm.VerificationLoad{Allocated: 100 << 40, AtRisk: 2048}
	equal(t, "MiB/s for 1 TiB", l.s.VerificationPolicyFor(dev, fsm.VerificationLoad{Allocated: 1 << 40}).Rate>>20, 32)
	equal(t, "MiB/s for 100 TiB", l.s.VerificationPolicyFor(dev, large).Rate>>20, 364)
	l.do(fsm.SetVerification{Cluster: dev, Rate: 32 << 20})
	equal(t, "MiB/s that an operator has set", l.s.VerificationPolicyFor(dev, large).Rate>>20, 32)
}
