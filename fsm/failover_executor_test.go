package fsm_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestG16_ReplacedExecutorHasNoEffect(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.ask("f1", "site-b")
	l.drain("f1")
	l.assign("f1", n1)
	f := l.failover("f1")
	l.refused(fsm.Claim{Failover: "f1", Attempt: 1, Host: n2}, fsm.ErrStale)

	// The leader decides to replace node1, but node1 returns and claims first.
	replace := fsm.Assign{Failover: "f1", Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Executor: n2, Term: l.term}
	giveUp := l.giveUp("f1")
	l.claim("f1")
	l.refused(replace, fsm.ErrStale)
	l.refused(giveUp, fsm.ErrStale)

	// A claim ends with its lease. After the next claim, results under the first one are
	// void.
	late := []fsm.Command{
		l.completed("f1", 0), l.driverRefuses("f1", fsm.UnableToFailOver), l.ended("f1"),
		fsm.StageResults{Failover: "f1", Attempt: 1, ClaimIndex: l.index},
	}
	l.claim("f1")
	for _, cmd := range late {
		l.refused(cmd, fsm.ErrStale)
	}
	// Results of a replaced attempt are void too.
	late = append(late, l.completed("f1", 0), l.driverRefuses("f1", fsm.UnableToFailOver), l.ended("f1"),
		fsm.StageResults{Failover: "f1", Attempt: 1, ClaimIndex: l.index},
		fsm.Claim{Failover: "f1", Attempt: 1, Host: n1})
	l.assign("f1", n2)
	l.claim("f1")
	for _, cmd := range late {
		l.refused(cmd, fsm.ErrStale)
	}
	if _, owed := l.s.Todo(n1, 1); owed {
		t.Error("the replaced executor still has a task")
	}
	l.do(l.completed("f1", 0))
}

func TestOverdueCountsFromTheFirstClaimOfAnAttempt(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	limits := fsm.DefaultLimits()
	l.claimed("f1", "site-b")
	begun := l.now
	l.now += fsm.Time(limits.Promote/time.Microsecond) / 2
	l.claim("f1") // its lease had expired
	equal(t, "overdue before its time", l.s.Overdue(n1, fsm.Observation{Now: begun + fsm.Time(limits.Promote/time.Microsecond) - second, Limits: limits}), false)
	equal(t, "overdue after its time", l.s.Overdue(n1, fsm.Observation{Now: begun + fsm.Time(limits.Promote/time.Microsecond), Limits: limits}), true)
}
