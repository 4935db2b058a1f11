package fsm_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const hour = 3600 * second

func (l *log) standing() fsm.Standing { return l.s.Standings(new(l.cluster(dev)))[0] }

func promised(t *testing.T) *log {
	t.Helper()
	l := drillable(t)
	l.now += 24 * hour
	l.do(fsm.SetPromise{Cluster: dev, Promise: fsm.Promise{Every: 24 * time.Hour, Sample: 5}})
	return l
}

func TestPromiseSchedulesDrills(t *testing.T) {
	t.Parallel()
	l := promised(t)
	schedule := func(id string) fsm.Command { return fsm.ScheduleDrill{Host: n1, ID: id, Target: "site-b"} }
	dueIn := func(want time.Duration) {
		t.Helper()
		equal(t, "due in", l.standing().DueAt.Sub(l.now).Round(time.Minute), want)
	}
	l.do(schedule("d1"))
	equal(t, "sample", l.lastDrill().Drill.Asked.Sample, 5)
	l.endsDrill("")
	dueIn(24 * time.Hour)
	l.refused(schedule("early"), fsm.ErrStale)
	l.now += 24 * hour
	l.do(schedule("d2"))
	l.endsDrill("damaged")
	dueIn(time.Hour)
	equal(t, "overdue in", l.standing().OverdueAt.Sub(l.now).Round(time.Minute), fsm.DrillLasts)
	l.do(fsm.SetPromise{Cluster: dev})
	l.now += 48 * hour
	l.refused(schedule("unasked"), fsm.ErrStale)
}

func TestOnlyADrillOfTheSameVolumesMendsAFailedOne(t *testing.T) {
	t.Parallel()
	l := promised(t)
	for i, c := range []struct {
		options        fsm.DrillOptions
		problem        string
		passed, failed string
	}{
		{options: fsm.DrillOptions{Sample: 4}},
		{options: fsm.DrillOptions{Project: "p"}, problem: "no route", failed: "d1"},
		{options: fsm.DrillOptions{Project: "q"}, failed: "d1"},
		{options: fsm.DrillOptions{Project: "p"}},
		{options: fsm.DrillOptions{Sample: 5}, passed: "d4"},
		{problem: "no route", passed: "d4", failed: "d5"},
		{passed: "d6"},
	} {
		l.do(askDrill(fmt.Sprint("d", i), c.options))
		l.do(fsm.EndStep{Task: l.claimStep("copy"), Failed: c.problem != "", Message: c.problem})
		l.runsStep("forecast")
		l.runsStep("clean")
		equal(t, fmt.Sprint("passed drill after d", i), l.standing().Passed, c.passed)
		equal(t, fmt.Sprint("failed drill after d", i), l.standing().Failed, c.failed)
	}
	for i := range 40 {
		l.do(askDrill(fmt.Sprint("small", i), fsm.DrillOptions{Sample: 1}))
		l.endsDrill("")
	}
	equal(t, "drills in the history", len(slices.Collect(l.s.Drills(dev))), 17)
	equal(t, "the proof", l.standing().Passed, "d6")
	l.failsOver("f", "site-c")
	equal(t, "the proof from another site", l.s.Standings(new(l.cluster(dev)))[1].Passed, "")
}

func TestFailedVolumeCountsUntilItPassesOrIsGone(t *testing.T) {
	t.Parallel()
	for _, mend := range []func(*log){
		func(l *log) {
			l.do(askDrill("again", fsm.DrillOptions{Sample: 1}))
			l.endsDrill("")
		},
		func(l *log) { l.do(fsm.DeleteVolume{ID: "v", Host: n1}) },
	} {
		l := promised(t)
		l.volume("v", true)
		l.do(askDrill("bad", fsm.DrillOptions{}))
		l.endsDrill("damaged")
		for i := range 20 { // of other volumes
			l.do(askDrill(fmt.Sprint("d", i), fsm.DrillOptions{Sample: 5}))
			l.runsStep("copy")
			l.runsStep("forecast")
			l.runsStep("clean")
		}
		equal(t, "failed drill", l.standing().Failed, "bad")
		equalList(t, "suspects", l.standing().Suspects, "v")
		mend(l)
		equal(t, "failed at the end", l.standing().Failed, "")
	}
}

// Log format 3 keeps no findings with the volumes, so only the drills themselves can tell.
func TestFailedVolumeCountsBeforeAnUpgradeIsFinalized(t *testing.T) {
	t.Parallel()
	l := deploymentIn(t, 3)
	l.tell()
	l.do(canDrill(n1), canDrill(n2))
	l.volume("v", true)
	l.do(askDrill("bad", fsm.DrillOptions{}))
	l.endsDrill("damaged")
	l.do(askDrill("others", fsm.DrillOptions{Sample: 5}))
	l.runsStep("copy")
	l.runsStep("forecast")
	l.runsStep("clean")
	equal(t, "failed drill", l.standing().Failed, "bad")
	equalList(t, "suspects", l.standing().Suspects, "v")
}

func TestEachChangeOfABreachIsToldOnce(t *testing.T) {
	t.Parallel()
	l := promised(t)
	broken := fsm.ReportPromise{Host: n1, BackendID: "site-b", Breach: fsm.BreachLoss, Broken: true}
	kept := fsm.ReportPromise{Host: n2, BackendID: "site-b", Breach: fsm.BreachLoss}
	l.do(kept, broken, broken, kept, kept)
	l.wantTold(0, "1 promise.broken", "2 promise.kept")
	broken.BackendID = "default"
	l.refused(broken, fsm.ErrStale)
}

func TestPromiseIsRefused(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	for p, want := range map[fsm.Promise]fsm.Reason{
		{MaxLoss: -time.Second}:          fsm.RuleInvalid,
		{Every: time.Second}:             fsm.RuleInvalid,
		{Every: time.Hour}:               fsm.DrillUnsupported,
		{MaxLoss: time.Hour, Sample: 10}: fsm.SampleWithoutDrills,
	} {
		equal(t, fmt.Sprint(p), l.refusal(fsm.SetPromise{Cluster: dev, Promise: p}, fsm.ErrInvalid).Reason, want)
	}
	l.do(fsm.SetPromise{Cluster: dev, Promise: fsm.Promise{MaxLoss: time.Hour}}) // any driver can keep that
}
