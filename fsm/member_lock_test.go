package fsm_test

import (
	"fmt"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// locked returns a deployment in which node1 holds the lock "array" with ticket 1.
func locked(t *testing.T) *log {
	t.Helper()
	l := deploymentIn(t, 1)
	l.do(fsm.FinalizeFormat{Format: 2}, fsm.TakeLock{Host: n1, Name: "array", Ticket: 1})
	return l
}

func (l *log) holder() string {
	held, _ := l.s.Lock(dev, "array")
	return held.Host
}

func TestMembersGetALockInTheOrderOfTheLog(t *testing.T) {
	t.Parallel()
	l := locked(t)
	l.refused(fsm.TakeLock{Host: n1, Name: "array", Ticket: 1}, fsm.ErrStale)
	l.refused(fsm.ReleaseLock{Host: n2, Ticket: 1}, fsm.ErrStale)
	l.do(fsm.TakeLock{Host: n3, Name: "array", Ticket: 3}, fsm.TakeLock{Host: n2, Name: "array", Ticket: 2})
	l.do(fsm.TakeLock{Host: n2, Name: "pool", Ticket: 4}, fsm.TakeLock{Host: lone, Name: "array", Ticket: 5})
	l.s = restored(t, l.s)
	equal(t, "holder", l.holder(), n1)
	l.do(fsm.ReleaseLock{Host: n1, Ticket: 1}, fsm.TakeLock{Host: n1, Name: "array", Ticket: 6})
	for _, next := range []fsm.ReleaseLock{{Host: n3, Ticket: 3}, {Host: n2, Ticket: 2}, {Host: n1, Ticket: 6}} {
		equal(t, "holder", l.holder(), next.Host)
		l.do(next)
	}
}

func TestALateReleaseLeavesTheNextLock(t *testing.T) {
	t.Parallel()
	l := locked(t)
	l.do(fsm.ReleaseLock{Host: n1, Ticket: 1}, fsm.TakeLock{Host: n1, Name: "array", Ticket: 2})
	l.refused(fsm.ReleaseLock{Host: n1, Ticket: 1}, fsm.ErrStale)
	equal(t, "holder", l.holder(), n1)
}

func TestTheLocksOfAMemberAreBounded(t *testing.T) {
	t.Parallel()
	l := locked(t)
	for i := range uint64(fsm.MaxLocks - 1) {
		l.do(fsm.TakeLock{Host: n1, Name: fmt.Sprint(i), Ticket: 2 + i})
	}
	l.refused(fsm.TakeLock{Host: n1, Name: "more"}, fsm.ErrStale)
	l.do(fsm.TakeLock{Host: n2, Name: "more"})
}

func TestTheLocksOfALostMemberAreFreed(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		expired bool
		then    []fsm.Command
		holder  string
	}{
		"its lease may still run":    {false, nil, n1},
		"its lease has ended":        {true, nil, ""},
		"no other member can work":   {true, []fsm.Command{fsm.ReportServiceError{Host: n2, Error: "no route"}, fsm.ReportServiceError{Host: n3, Error: "no route"}}, ""},
		"its driver cannot be ended": {true, []fsm.Command{fsm.ReportStuck{Host: n1, Stuck: true}}, n1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := locked(t)
			l.do(test.then...)
			o := l.sees()
			o.Live[n1], o.LeaseExpired[n1] = false, test.expired
			l.do(l.s.Plan(o)...)
			equal(t, "holder", l.holder(), test.holder)
		})
	}
}

func TestLocksAreNotFreedOnAnOutdatedView(t *testing.T) {
	t.Parallel()
	l := locked(t)
	l.refused(fsm.FreeLocks{Host: n1, Term: l.term + 1}, fsm.ErrStale)
	l.do(fsm.ReportStuck{Host: n1, Stuck: true})
	l.refused(fsm.FreeLocks{Host: n1, Term: l.term}, fsm.ErrStale)
}

func TestARemovedServiceLeavesNoLock(t *testing.T) {
	t.Parallel()
	l := locked(t)
	l.do(l.remove(n1))
	equal(t, "holder", l.holder(), "")
}
