package fsm_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func (l *log) progressed(id string) fsm.PromotionProgressed {
	f := l.failover(id)
	return fsm.PromotionProgressed{Failover: id, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex}
}

// overdueAfter lets time pass, and reports whether the executor of f1 is overdue then.
func (l *log) overdueAfter(d time.Duration) bool {
	l.now += fsm.Time(d.Microseconds())
	return l.s.Overdue(l.failover("f1").Executor, fsm.Observation{Now: l.now, Limits: fsm.DefaultLimits()})
}

func TestG5_ProgressRestartsThePromotionTimeout(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.claimed("f1", "site-b")
	for range 10 {
		equal(t, "overdue while it advances", l.overdueAfter(9*time.Minute), false)
		l.do(l.progressed("f1"))
	}
	equal(t, "overdue once it hangs", l.overdueAfter(10*time.Minute), true)
}

func TestG5_EndlessProgressCountsForADay(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.claimed("f1", "site-b")
	began := l.now
	for l.now.Sub(began) < 48*time.Hour && !l.overdueAfter(9*time.Minute) {
		l.do(l.progressed("f1"))
	}
	equal(t, "time until overdue", l.now.Sub(began).Round(time.Hour), 24*time.Hour)
}

func TestG5_ProgressDoesNotKeepAnExecutorThatKeepsRestarting(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.claimed("f1", "site-b")
	for claim := 1; claim <= 4; claim++ {
		report := l.progressed("f1")
		l.do(report)
		equal(t, "overdue", l.overdueAfter(9*time.Minute), claim == 4)
		l.claim("f1")
		_ = l.refusal(report, fsm.ErrStale)
	}

	l.assign("f1", n2)
	l.claim("f1")
	for range 2 {
		equal(t, "the next executor is overdue", l.overdueAfter(9*time.Minute), false)
		l.do(l.progressed("f1"))
	}
}
