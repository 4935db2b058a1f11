package fsm_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// claimBy returns a member's claim of the rollback of db, under a lock that it takes now.
func (l *log) claimBy(host string) fsm.ClaimRollbacks {
	l.tb.Helper()
	svc, _ := l.s.Service(host)
	l.do(fsm.TakeLock{Host: host, Name: fsm.RollbackLock(host), Ticket: l.index})
	return fsm.ClaimRollbacks{Host: host, Epoch: l.cluster(svc.ClusterName()).Epoch, Lock: l.s.Index(), Sets: []string{"db"}}
}

// claimsRollback continues [log.keepsPoints], for the golden log.
func (l *log) claimsRollback() {
	claim := l.claimBy("node7@points")
	l.do(claim, fsm.ReportRollback{
		Host: claim.Host, Epoch: claim.Epoch, Lock: claim.Lock, Set: "db", KeepAs: "kept-2",
		Volumes: []string{"pointed1"}, Untouched: []string{"pointed1"}, LacksPoint: true,
	})
}

// reportOf returns the report that the volumes of db have returned under a claim.
func (l *log) reportOf(claim fsm.ClaimRollbacks) fsm.ReportRollback {
	report := l.rolledBack(l.rollbackOfDB().KeepAs)
	report.Host = claim.Host
	report.Lock = claim.Lock
	return report
}

func (l *log) rollbackOfDB() *fsm.Rollback {
	return restored(l.tb, l.s).PointHistory(dev, "db").Rollback
}

// returning returns a log in which the failover f1 has ended, and has left db to its rollback.
func returning(tb testing.TB) *log {
	tb.Helper()
	l := withPoint(tb)
	l.do(fsm.ReportSites{Host: n2, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A", Epoch: 1, InUse: true}, {BackendID: "site-b", Identity: "B"}}})
	l.claimed("f1", "site-b")
	begin, _ := l.executorsRollbacks("f1", "p1", "kept-1", "data", "log")
	switched := l.completed("f1", 0)
	switched.OldSite = fsm.OldSiteUnreachable
	l.do(begin, switched)
	l.tell()
	return l
}

func TestG27_OneMemberAtATimeReturnsASet(t *testing.T) {
	t.Parallel()
	l := returning(t)
	first := l.claimBy(n1)
	second := l.claimBy(n2)
	l.do(first, second)
	equal(t, "the claim", l.rollbackOfDB().Lock, first.Lock)
	l.refused(l.reportOf(second), fsm.ErrStale)

	l.do(fsm.FreeLocks{Host: n1, Term: l.term}, second)
	l.refused(first, fsm.ErrStale)
	l.refused(l.reportOf(first), fsm.ErrStale)
	l.do(l.reportOf(second))
	equal(t, "after the takeover", l.blocksOfDB(), "in-use, in-use")
}

func TestG27_AReplacedRollbackStaysWithTheMemberThatTriesIt(t *testing.T) {
	t.Parallel()
	l := returning(t)
	first := l.claimBy(n1)
	failure := l.reportOf(first)
	failure.Problem = "no space"
	l.do(first, failure, first, rollBackDB("p1", "kept-2"))
	l.do(l.claimBy(n2))
	equal(t, "the claim", l.rollbackOfDB().Lock, first.Lock)

	l.do(l.reportOf(first))
	equal(t, "returned", l.failover("f1").Rollbacks.Returned, 1)
}

func TestTheRecordOfAFailoverFollowsItsRollbacks(t *testing.T) {
	t.Parallel()
	both := []string{"data", "log"}
	for name, test := range map[string]struct {
		untouched  []string
		lacksPoint bool
		want       string
	}{
		"returned":  {want: "{1 0 0 []}: p1 kept-1"},
		"unchanged": {untouched: both, want: "{0 1 0 []}: p1"},
		"no point":  {untouched: both, lacksPoint: true, want: "{0 0 1 [db]}: p1"},
	} {
		l := returning(t)
		before, _ := new(l.failover("f1")).Frozen()
		equal(t, "blocked volumes that need an operator", before.BlockedCount, 0)

		claim := l.claimBy(n1)
		report := l.reportOf(claim)
		report.Untouched = test.untouched
		report.LacksPoint = test.lacksPoint
		l.do(claim, report)
		equal(t, name, fmt.Sprint(l.failover("f1").Rollbacks, ": ", l.pointsOfDB()), test.want)

		after, _ := new(l.failover("f1")).Frozen()
		equal(t, "the audited record", fmt.Sprint(after), fmt.Sprint(before))
		l.failsOver("f2", "default")
		equal(t, "at the intact primary", l.blocksOfDB(), "in-use, in-use")
	}

	l := returning(t)
	l.do(fsm.AcceptVolume{ID: "log", ProjectID: "old", Causes: []string{"rollback"}})
	l.do(fsm.AcceptVolume{ID: "data", ProjectID: "old", Causes: []string{"rollback"}})
	equal(t, "accepted", fmt.Sprint(l.failover("f1").Rollbacks), "{0 0 1 [db]}")
}

func TestAFailbackForgetsKeptWritesThatNoMemberHasBegun(t *testing.T) {
	t.Parallel()
	l := returning(t)
	l.failsOver("f2", "default")
	equal(t, "points", l.pointsOfDB(), "")
}

func TestARollbackAdvancesWhileAMemberWorksAndItIsNotStuck(t *testing.T) {
	t.Parallel()
	l := returning(t)
	state := func() string { return fmt.Sprint(l.s.IsReturning("log"), l.s.RollbackAdvances("log")) }
	equal(t, "without a member", state(), "true false")

	claim := l.claimBy(n1)
	failure := l.reportOf(claim)
	failure.Problem = "no space"
	l.do(claim, failure, claim, failure, claim)
	equal(t, "in the third try", state(), "true true")
	l.do(failure, claim)
	equal(t, "in the fourth try", state(), "true false")
	l.do(l.reportOf(claim))
	equal(t, "after it", state(), "false false")
}

func TestNothingWaitsForTheClaimsOfADriverThatCannotBeKilled(t *testing.T) {
	t.Parallel()
	l := returning(t)
	l.do(l.claimBy(n1))
	other := l.claimBy(n2)
	l.do(fsm.ReportStuck{Host: n1, Stuck: true}, other)
	equal(t, "taken over", l.rollbackOfDB().Lock == other.Lock, false)
	equal(t, "advances", l.s.RollbackAdvances("log"), false)
	equal(t, "awaited", l.s.AwaitsRollbacks(new(l.failover("f1"))), false)

	l.do(fsm.FreeLocks{Host: n2, Term: l.term})
	equal(t, "a member works", l.s.MakesRollbacks(dev), false)
}

func TestG27_AnInterruptedRollbackKeepsItsPointWhileAVolumeIsBlocked(t *testing.T) {
	t.Parallel()
	l := returning(t)
	thins := func() string {
		l.do(fsm.ReportPoints{Host: n1, Epoch: l.cluster(dev).Epoch, Reports: []fsm.PointReport{{Set: "db"}}})
		return l.pointsOfDB()
	}
	for range 2 {
		l.index++
		l.s, _ = fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.index, At: l.now}, fsm.Directory{})
	}
	l.survey(fsm.ReportFound{})
	equal(t, "after the recovery", thins(), "p1 kept-1")

	l.do(fsm.AcceptVolume{ID: "log", ProjectID: "old", Causes: []string{"rollback"}})
	l.do(fsm.AcceptVolume{ID: "data", ProjectID: "old", Causes: []string{"rollback"}})
	equal(t, "after the volumes are accepted", thins(), "kept-1")
}

func TestG27_ARollbackDropsAPointThatIsBeingTaken(t *testing.T) {
	t.Parallel()
	l := withPoint(t)
	l.do(keepHistory(time.Hour),
		fsm.BeginPoints{Host: n1, Epoch: 1, At: l.now, Points: []fsm.NewPoint{{Set: "db", ID: "p2", Volumes: l.db().Volumes}}},
		rollBackDB("p1", "kept-1"),
		fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{{Set: "db", ID: "p2", Sites: []string{"default"}}}})
	equal(t, "points", l.pointsOfDB(), "p1 kept-1")
}
