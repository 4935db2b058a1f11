package fsm_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// renews reports that the disks of db have not changed since a point, or that their guest has crashed.
func (l *log) renews(id string, abandoned bool) {
	l.tb.Helper()
	l.do(fsm.RenewPoints{Host: n1, Epoch: l.cluster(dev).Epoch, Renewals: []fsm.PointRenewal{{Set: "db", ID: id, At: l.now, Abandoned: abandoned}}})
}

// ageOfPoint returns the lag of a point of db, in whole minutes.
func (l *log) ageOfPoint(id string) time.Duration {
	p, _ := new(restored(l.tb, l.s).PointHistory(dev, "db")).Point(id)
	return l.now.Sub(p.CurrentAt()).Truncate(time.Minute)
}

func TestG27_OnlyTheNewestPointOfThePresentDisksIsRenewed(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change func(*log)
		age    time.Duration
	}{
		"nothing":       {func(*log) {}, 0},
		"a newer point": {func(l *log) { l.takesPoint("p2", "default") }, time.Hour},
		"a detach":      {func(l *log) { l.do(detachFromDB("log"), attachTo("db", "log")) }, time.Hour},
	} {
		l := withPoint(t)
		l.passes(time.Hour)
		test.change(l)
		p, isRenewable := l.s.RenewablePoint(l.db(), l.db().Volumes)
		equal(t, "renewable after "+name, isRenewable && p.ID == "p1", test.age == 0)
		l.renews("p1", false)
		equal(t, "age after "+name, l.ageOfPoint("p1"), test.age)
	}
}

func TestAPointThatOneTargetNeverGetsIsReplaced(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.takesPoint("p2", "default", "site-c")
	_, isRenewable := l.s.RenewablePoint(l.db(), l.db().Volumes)
	equal(t, "renewable on its way", isRenewable, true)

	l.do(fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{{Set: "db", ID: "p2", Problem: "it differs at site-b"}}})
	l.renews("p2", false)
	_, isRenewable = l.s.RenewablePoint(l.db(), l.db().Volumes)
	equal(t, "renewable with a problem", isRenewable, false)
}

func TestG27_ThePointOfACrashedGuestKeepsTheLagThatItHad(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.passes(5 * time.Minute)
	for range 3 {
		l.renews("p1", true)
		equal(t, "age", l.ageOfPoint("p1"), 5*time.Minute)
		l.passes(time.Hour)
	}

	// The guest has run for that last hour, in which its point has failed, and has crashed again.
	l.takesPoint("p2")
	equal(t, "lacks writes", l.s.PointHistory(dev, "db").Points[0].Abandoned, true)
	l.renews("p1", true)
	equal(t, "age after a second crash", l.ageOfPoint("p1"), 65*time.Minute)
}

func TestARenewedPointStaysInTheHistoryAsIfItWereNew(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.do(keepHistory(time.Hour))
	l.passes(3 * time.Hour)
	whileIdle := fsm.RecoveryMoment{Before: l.now}
	l.passes(5 * time.Minute)
	l.renews("p1", false)
	l.passes(5 * time.Minute)
	l.takesPoint("p2", "default", "site-b", "site-c")

	equal(t, "point from before the change", l.coverOfDB(whileIdle), "p1[data log]")
	equal(t, "its moment", l.s.PointCover(l.db(), "site-b", whileIdle).Point.AsOf(whileIdle.Before), whileIdle.Before)
}

func TestG27_AnyChangeOfTheDisksBringsAPoint(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*log){
		"a detach":    func(l *log) { l.do(detachFromDB("third")) },
		"a reattach":  func(l *log) { l.do(detachFromDB("third"), attachTo("db", "third")) },
		"an attach":   func(l *log) { l.do(attachTo("db", "fourth")) },
		"an exchange": func(l *log) { l.do(attachTo("db", "fourth"), detachFromDB("third")) },
	} {
		l := withPoint(t)
		l.volume("third", true)
		l.volume("fourth", true)
		l.do(attachTo("db", "third"))
		l.takesPoint("p2", "default", "site-b", "site-c")
		l.passes(time.Minute)
		isDue := func() bool {
			volumes, wait := l.s.NextPoint(l.db(), l.db().Volumes, time.Hour, l.now)
			return len(volumes) > 0 && wait <= 0
		}
		equal(t, "due before "+name, isDue(), false)
		change(l)
		equal(t, "due after "+name, isDue(), true)
		l.takesPoint("p3", "default", "site-b", "site-c")
		l.passes(time.Minute)
		equal(t, "due again after "+name, isDue(), false)
	}
}

func TestSetsWaitForTheirFirstPointFromWhenPointsBegin(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.do(fsm.FinalizeFormat{Format: 6}, fsm.RegisterService{Host: n1, Node: "node1", Cluster: dev, Targets: []string{"site-b"}},
		fsm.ReportAbilities{Host: n1})
	for _, id := range []string{"data", "log"} {
		l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Host: n1, Replicated: true}}, attachTo("db", id))
	}
	wantGap := func(when string, after time.Duration, gap fsm.PointGap, waiting bool) {
		t.Helper()
		judged := preflight.JudgeSet(l.s, l.db(), "site-b", l.now.Time().Add(after))
		if judged.Gap != gap || judged.Waiting != waiting {
			t.Errorf("%s: got %+v", when, judged)
		}
	}

	l.passes(time.Hour)
	l.do(fsm.FinalizeFormat{Format: fsm.Format})
	wantGap("before the member has reported", time.Second, fsm.GapNoPoint, true)
	wantGap("if it never reports points", 5*time.Minute, fsm.GapDriver, false)

	l.passes(time.Hour)
	l.do(takesPoints(n1))
	wantGap("in the first round", 5*time.Minute, fsm.GapNoPoint, true)
	wantGap("long after it", 15*time.Minute, fsm.GapNoPoint, false)
	l.do(fsm.ReportPointPace{Host: n1, Epoch: 1, Pace: fsm.PointPace{Snapshots: 20_000}})
	wantGap("in the first round of a large cloud", 15*time.Minute, fsm.GapNoPoint, true)

	l.do(fsm.SetPointPolicy{Cluster: dev, Policy: fsm.PointPolicy{Recovery: fsm.RecoverNewest}})
	l.passes(time.Hour)
	l.do(fsm.SetPointPolicy{Cluster: dev})
	wantGap("after a change of the policy", 5*time.Minute, fsm.GapNoPoint, true)
}
