package fsm_test

import (
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func canVerify(host string) fsm.Command {
	return fsm.ReportAbilities{Host: host, Abilities: fsm.Abilities{Drill: true, Verify: true}}
}

// verifiable returns a log whose members can drill and verify, with the replicated volume v.
func verifiable(t *testing.T) *log {
	t.Helper()
	l := drillable(t)
	l.do(canVerify(n1), canVerify(n2))
	l.volume("v", true)
	return l
}

func (l *log) reportsVerification(report fsm.VerificationReport) {
	l.tb.Helper()
	l.do(fsm.ReportVerification{Host: n1, Epoch: l.cluster(dev).Epoch, Reports: []fsm.VerificationReport{report}})
}

// cleanPass returns the report of a full pass over the replica of v that begins now, and finds nothing.
func (l *log) cleanPass(site string) fsm.VerificationReport {
	return fsm.VerificationReport{VolumeID: "v", Site: site, Allocated: 5, Pass: fsm.VerificationPass{BeganIn: l.s.Index()}, Ended: true}
}

func differingAt(site string) fsm.VerificationReport {
	return fsm.VerificationReport{VolumeID: "v", Site: site, Problem: "differs at 7"}
}

func (l *log) verification(site string) fsm.VerificationStatus {
	l.tb.Helper()
	for status := range l.s.Verifications(new(l.vol("v"))) {
		if status.Site == site {
			return status
		}
	}
	l.tb.Fatalf("v has no replica at %s", site)
	return fsm.VerificationStatus{}
}

// verifies applies every command of the background verification, in a cluster of its own.
func (l *log) verifies() {
	const member = "node7@verified"
	l.do(fsm.RegisterService{Host: member, Node: "node7", Targets: []string{"far"}}, canVerify(member),
		fsm.CreateVolume{Volume: fsm.Volume{ID: "verified", Size: 1, Host: member, Replicated: true}})
	l.finishOps(member)
	l.do(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "changed", VolumeID: "verified"}})
	l.finishOps(member)
	l.do(fsm.SetVerification{Cluster: member, Enabled: new(true), Period: time.Hour, Rate: 1 << 30},
		fsm.RequestVerification{Cluster: member, Volumes: []string{"verified"}, TrustVolumes: true},
		fsm.ReportChangedSnapshots{Host: member, Epoch: 1, Site: "far", Snapshots: []string{"changed"}},
		fsm.ReportVerification{Host: member, Epoch: 1, Reports: []fsm.VerificationReport{{
			VolumeID: "verified", Site: "far", Allocated: 9, Repaired: 2, Problem: "differs", Error: "busy", AtRisk: true,
			Pass: fsm.VerificationPass{BeganIn: 3, Offset: 4, Flawed: true},
		}}})
}

func (g *generator) verification(s *fsm.State) fsm.Command {
	cl, _ := s.Cluster(dev)
	report := fsm.VerificationReport{
		VolumeID: g.volumeOf(s), Site: g.target(), Ended: g.odds(2), Problem: pick(g, "", "", "differs"), AtRisk: g.odds(2),
		Pass: fsm.VerificationPass{BeganIn: s.Index()},
	}
	return pick(g, canVerify(g.host()),
		fsm.Command(fsm.SetVerification{Cluster: g.clusterName(), Enabled: new(!g.odds(4))}),
		fsm.Command(fsm.RequestVerification{Cluster: dev, Volumes: pick(g, nil, []string{report.VolumeID}), TrustVolumes: g.odds(2)}),
		fsm.Command(fsm.ReportVerification{Host: g.host(), Epoch: g.off(cl.Epoch), Reports: []fsm.VerificationReport{report}}),
		fsm.Command(fsm.ReportComparedChanges{Host: g.host(), Epoch: g.off(cl.Epoch), AllAge: time.Minute}),
		fsm.Command(fsm.ReportEqualSnapshots{Host: g.host(), Epoch: cl.Epoch, Site: g.target(), Snapshots: []string{g.snap()}}),
		fsm.Command(fsm.ReportChangedSnapshots{Host: g.host(), Epoch: cl.Epoch, Site: g.target(), Snapshots: []string{g.snap()}}))
}

func TestOnlyALaterCompletePassClearsADifference(t *testing.T) {
	t.Parallel()
	l := verifiable(t)
	earlier := l.cleanPass("site-b")
	l.reportsVerification(differingAt("site-b"))
	equal(t, "suspects", len(slices.Collect(l.s.Suspects(dev, "", "site-b"))), 1)
	equal(t, "a drill counts as failed", l.s.Standing(new(l.cluster(dev)), "site-b").Failed, "")

	l.reportsVerification(earlier)
	equal(t, "faulty after a pass that began earlier", l.verification("site-b").Faulty, true)

	l.do(askDrill("d1", fsm.DrillOptions{}))
	l.endsDrill("")
	equal(t, "faulty after a drill has passed", l.verification("site-b").Faulty, true)

	flawed := l.cleanPass("site-b")
	flawed.Pass.Flawed = true
	l.reportsVerification(flawed)
	l.reportsVerification(l.cleanPass("site-c"))
	equal(t, "faulty after an incomplete pass", l.verification("site-b").Faulty, true)

	l.reportsVerification(l.cleanPass("site-b"))
	equal(t, "faulty after a complete pass", l.verification("site-b").Faulty, false)
	equal(t, "repairs", l.s.ClusterVerification(dev).Repairs, 1)
}

func TestAPassAnswersOnlyTheFindingsOfEarlierDrills(t *testing.T) {
	t.Parallel()
	l := verifiable(t)
	earlier := l.cleanPass("site-b")
	l.do(askDrill("d1", fsm.DrillOptions{}))
	l.endsDrill("its copy differs")
	l.reportsVerification(earlier)
	equal(t, "faulty after an earlier pass", l.verification("site-b").Faulty, true)
	l.reportsVerification(l.cleanPass("site-b"))
	equal(t, "faulty after a later pass", l.verification("site-b").Faulty, false)
}

func TestAVerificationDoesNotOutlastItsReplica(t *testing.T) {
	t.Parallel()
	for name, replace := range map[string]func(*log){
		"a failover": func(l *log) { l.failsOver("f1", "site-b") },
		"replication is turned off and on": func(l *log) {
			l.do(fsm.CorrectReplication{ID: "v"}, fsm.CorrectReplication{ID: "v", Replicated: true})
		},
	} {
		l := verifiable(t)
		l.reportsVerification(l.cleanPass("site-c"))
		before := l.verification("site-c")
		replace(l)
		after := l.verification("site-c")
		if before.VerifiedAt == 0 || after.VerifiedAt != 0 || after.Since <= before.Since {
			t.Errorf("%s: %+v became %+v", name, before, after)
		}
	}
}

func TestAReportFromBeforeASwitchIsRefused(t *testing.T) {
	t.Parallel()
	l := verifiable(t)
	l.failsOver("f1", "site-b")
	l.refused(fsm.ReportVerification{Host: n1, Epoch: 1, Reports: []fsm.VerificationReport{l.cleanPass("site-c")}}, fsm.ErrStale)
}

func TestG17_TrustInAVolumeLastsForOnePass(t *testing.T) {
	t.Parallel()
	l := verifiable(t)
	l.do(fsm.RequestVerification{Cluster: dev, Volumes: []string{"v"}})
	equal(t, "trusted after a plain request", l.verification("site-b").Trusted, false)
	l.do(fsm.RequestVerification{Cluster: dev, Volumes: []string{"v"}, TrustVolumes: true})
	equal(t, "trusted at the operator's word", l.verification("site-b").Trusted, true)
	l.reportsVerification(l.cleanPass("site-b"))
	equal(t, "trusted after the pass", l.verification("site-b").Trusted, false)
}

func TestG17_APromotedFaultyReplicaOverwritesNoOtherWithoutConsent(t *testing.T) {
	t.Parallel()
	for name, allow := range map[string]func(*log){
		"the operator trusts the volume": func(l *log) {
			l.do(fsm.RequestVerification{Cluster: dev, Volumes: []string{"v"}, TrustVolumes: true})
		},
		"the replica has equalled it": func(l *log) { l.reportsVerification(l.cleanPass("site-c")) },
	} {
		l := verifiable(t)
		l.reportsVerification(l.cleanPass("site-c"))
		l.reportsVerification(differingAt("site-b"))
		l.failsOver("f1", "site-b")
		l.do(fsm.RequestVerification{Cluster: dev, Volumes: []string{"v"}})
		equal(t, "may repair before "+name, l.verification("site-c").MayRepair, false)
		allow(l)
		equal(t, "may repair after "+name, l.verification("site-c").MayRepair, true)
	}
}

func TestARequestWaitsForALaterPass(t *testing.T) {
	t.Parallel()
	l := verifiable(t)
	earlier := l.cleanPass("site-b")
	l.do(fsm.RequestVerification{Cluster: dev})
	l.reportsVerification(earlier)
	equal(t, "requested after an earlier pass", new(l.verification("site-b")).Requested(), true)
	l.reportsVerification(l.cleanPass("site-b"))
	equal(t, "requested after a later pass", new(l.verification("site-b")).Requested(), false)

	l.volume("local", false)
	l.conflict(fsm.RequestVerification{Cluster: dev, Volumes: []string{"local"}}, fsm.NoReplicaToVerify)
	l.do(fsm.SetVerification{Cluster: dev, Enabled: new(false)})
	l.conflict(fsm.RequestVerification{Cluster: dev}, fsm.VerificationOff)
	l.refused(fsm.SetVerification{Cluster: dev, Period: time.Second}, fsm.ErrInvalid)
	l.refused(fsm.SetVerification{Cluster: dev, Rate: -1}, fsm.ErrInvalid)
	drillable(t).conflict(fsm.RequestVerification{Cluster: dev}, fsm.CannotVerify)
}

func TestAFailoverTellsOfTheChangedSnapshotsThatItPromotes(t *testing.T) {
	t.Parallel()
	l := verifiable(t)
	for _, id := range []string{"changed", "resynced", "elsewhere", "deleted"} {
		l.snapshot(id, "v")
	}
	report := func(site string, ids ...string) {
		l.do(fsm.ReportChangedSnapshots{Host: n1, Epoch: 1, Site: site, Snapshots: ids})
	}
	report("site-b", "changed", "resynced", "unknown")
	report("site-c", "elsewhere")
	pass := l.cleanPass("site-b")
	report("site-b", "changed", "deleted")
	l.reportsVerification(pass)
	l.do(fsm.DeleteSnapshot{ID: "deleted"})
	l.finishOps(n1)

	l.failsOver("f1", "site-b")
	f, _ := l.s.Failover("f1")
	promoted := slices.Collect(l.s.PromotedChangedSnapshots(dev))
	if want := []string{"changed"}; !slices.Equal(f.ChangedSnapshots, want) || !slices.Equal(promoted, want) {
		t.Errorf("the failover names %q and the state %q, want %q", f.ChangedSnapshots, promoted, want)
	}
}

func TestAFailbackToTheIntactSnapshotEndsItsMessage(t *testing.T) {
	t.Parallel()
	l := verifiable(t)
	l.snapshot("s", "v")
	differsAt := func(site string) {
		l.do(fsm.ReportChangedSnapshots{Host: n1, Epoch: l.cluster(dev).Epoch, Site: site, Snapshots: []string{"s"}})
	}
	damagedAt := func(site string) int { return len(slices.Collect(l.s.ChangedSnapshots(dev, "", site))) }
	differsAt("site-b")
	l.failsOver("away", "site-b")
	differsAt("default")
	equal(t, "damaged snapshots at the former primary", damagedAt("default"), 0)

	l.failsOver("back", "default")
	equal(t, "snapshots that the failback has changed", l.failover("back").ChangedSnapshotCount, 0)
	equal(t, "messages", len(slices.Collect(l.s.PromotedChangedSnapshots(dev))), 0)
	equal(t, "the status", l.statusOfSnapshot("s"), fsm.StatusAvailable)
	equal(t, "damaged snapshots at site-b", damagedAt("site-b"), 1)
}

func (l *log) damageRiskAt(site string) fsm.DamageRisk {
	for old := range l.s.OldSites(dev) {
		if old.BackendID == site {
			return old.DamageRisk
		}
	}
	return fsm.DamageRisk{}
}

// atRisk returns a log in which the replica of v at site-b is verified, and is at risk.
func atRisk(t *testing.T) *log {
	t.Helper()
	l := verifiable(t)
	pass := l.cleanPass("site-b")
	pass.AtRisk = true
	l.reportsVerification(pass)
	return l
}

func TestOnlyAForcedFailoverOfVolumesAtRiskMayPromoteDamage(t *testing.T) {
	t.Parallel()
	riskIn := func(l *log, mode fsm.Mode) fsm.DamageRisk {
		return l.s.DamageRiskOf(&fsm.Failover{Cluster: dev, Target: "site-b", Mode: mode})
	}
	equal(t, "with a driver that reports no risk", riskIn(verifiable(t), fsm.Forced), fsm.DamageRisk{})

	l := atRisk(t)
	want := fsm.DamageRisk{Volumes: 1, VerifiedAt: l.verification("site-b").VerifiedAt}
	l.reportsVerification(fsm.VerificationReport{VolumeID: "v", Site: "site-b", Error: "busy"})
	equal(t, "forced", riskIn(l, fsm.Forced), want)
	equal(t, "planned", riskIn(l, fsm.Planned), fsm.DamageRisk{})

	l.volume("new", true)
	equal(t, "with a volume that was never compared", riskIn(l, fsm.Forced), fsm.DamageRisk{Volumes: 2})
	safe := l.cleanPass("site-b")
	safe.VolumeID = "new"
	l.reportsVerification(safe)
	equal(t, "once that has proved safe", riskIn(l, fsm.Forced), want)
}

func TestAFormerPrimaryKeepsItsDamageRiskThroughACompletion(t *testing.T) {
	t.Parallel()
	l := atRisk(t)
	l.volume("sick", true)
	l.ask("f1", "site-b")
	l.promotesWith("f1", fsm.OldSiteClosed, sickIsPending())
	equal(t, "the failover", l.failover("f1").DamageRisk.Volumes, 2)
	equal(t, "the former primary", l.damageRiskAt("default").Volumes, 2)

	l.do(fsm.ReprotectSite{Cluster: dev})
	l.ask("f2", "site-b")
	l.promotesWith("f2", fsm.OldSiteClosed)
	equal(t, "the completion", l.failover("f2").DamageRisk.Volumes, 1)
	equal(t, "the former primary after its resync had begun", l.damageRiskAt("default").Volumes, 1)

	l = atRisk(t)
	l.volume("sick", true)
	l.ask("f1", "site-b")
	l.promotesWith("f1", fsm.OldSiteClosed, sickIsPending())
	l.ask("f2", "site-b")
	l.promotesWith("f2", fsm.OldSiteClosed)
	l.s = restored(t, l.s)
	equal(t, "the former primary without a resync", l.damageRiskAt("default").Volumes, 2)
}

func TestRepairsAreCountedFromTheLastRequest(t *testing.T) {
	t.Parallel()
	l := verifiable(t)
	repair := fsm.VerificationReport{VolumeID: "v", Site: "site-b", Repaired: 100}
	l.reportsVerification(repair)
	l.do(fsm.RequestVerification{Cluster: dev})
	equal(t, "an earlier repair counts", new(l.verification("site-b")).RepairedSinceRequest(), false)
	l.reportsVerification(repair)
	l.reportsVerification(repair)
	equal(t, "a later repair counts", new(l.verification("site-b")).RepairedSinceRequest(), true)
	equal(t, "bytes", l.verification("site-b").Repaired, 200)
}
