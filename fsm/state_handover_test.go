package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// leftBehind returns a leader's observation after a failover to site-b that node1 could
// not follow. Node1 still owes the creation of v1.
func (l *log) leftBehind(report fsm.MemberSwitched) fsm.Observation {
	l.tb.Helper()
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v1", Size: 1, Host: n1}})
	l.committed("f1", "site-b")
	report.Host, report.Epoch, report.ActiveBackendID = n1, 2, "site-b"
	l.do(report, l.switched(n3, ""))
	l.do(fsm.FinishFailover{Failover: "f1", Attempt: 1, Term: l.term, Silent: []string{n2}})
	return l.sees()
}

// The operations of a member that cannot work move to one that was told the active site.
// A member that may have a call in flight keeps its operations.
func TestOperationsOfAMemberThatCannotWorkMove(t *testing.T) {
	t.Parallel()
	refuses := fsm.MemberSwitched{Error: "no route"}
	for name, test := range map[string]struct {
		report fsm.MemberSwitched
		then   []fsm.Command
		owed   string
	}{
		"its driver refuses the site":                    {refuses, nil, n3},
		"it has no driver":                               {fsm.MemberSwitched{}, []fsm.Command{fsm.ReportServiceError{Host: n1, Error: "no driver"}}, n3},
		"its driver ended after it had served":           {fsm.MemberSwitched{Error: "full", Serving: true}, []fsm.Command{fsm.ReportServiceError{Host: n1, Error: "no driver"}}, n3},
		"it can work":                                    {fsm.MemberSwitched{}, nil, n1},
		"it serves although its driver reports an error": {fsm.MemberSwitched{Error: "no space is left", Serving: true}, nil, n1},
		"its driver cannot be ended":                     {refuses, []fsm.Command{fsm.ReportStuck{Host: n1, Stuck: true}}, n1},
		"no other member can work":                       {refuses, []fsm.Command{fsm.ReportStuck{Host: n2, Stuck: true}, fsm.ReportServiceError{Host: n3, Error: "no driver"}}, n1},
		"the member that was told the site cannot work":  {refuses, []fsm.Command{fsm.ReportServiceError{Host: n3, Error: "no driver"}}, n2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			o := l.leftBehind(test.report)
			l.do(test.then...)
			for range 3 {
				l.do(l.s.Plan(o)...)
			}
			for _, host := range []string{n1, n2, n3} {
				equal(t, "operations of "+host, len(l.s.Owed(host, 9)) == 1, host == test.owed)
			}
		})
	}
}

// If a member cannot tell its driver of a freeze, another member takes over.
func TestFreezeOfAMemberThatCannotWorkMoves(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	o := l.leftBehind(fsm.MemberSwitched{Error: "no route"})
	l.do(l.s.Plan(o)...)
	l.do(fsm.SetFrozen{Cluster: dev, Frozen: true, Owner: n1})
	l.do(l.s.Plan(o)...)
	equal(t, "owner", l.cluster(dev).FreezeOwner, n3)
}

// The log orders a move and the reports of both members.
func TestMoveIsRefusedOnceItsReasonIsGone(t *testing.T) {
	t.Parallel()
	for name, then := range map[string]func(*log) fsm.Command{
		"the member can work again":    func(l *log) fsm.Command { return l.switched(n1, "") },
		"the other member cannot work": func(*log) fsm.Command { return fsm.ReportServiceError{Host: n3, Error: "no driver"} },
	} {
		l := newDeployment(t)
		plan := l.s.Plan(l.leftBehind(fsm.MemberSwitched{Error: "no route"}))
		if len(plan) != 1 {
			t.Fatalf("%s: plan %v", name, plan)
		}
		l.do(then(l))
		l.refused(plan[0], fsm.ErrStale)
	}
}

// A member that cannot work gets no new operation while another one can.
func TestOperationsAreGivenToAMemberThatCanWork(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v1", true)
	l.failsOver("f1", "site-b")
	l.do(l.switched(n1, "no route"), fsm.ReportServiceError{Host: n2, Error: "no driver"})
	l.do(fsm.SetClusterDisabled{Cluster: dev}, fsm.ExtendVolume{ID: "v1", Size: 2, Host: n2})
	equal(t, "operations of the third member", len(l.s.Owed(n3, 9)), 1)
	l.finishOps(n3)
	l.do(fsm.ReportServiceError{Host: n3, Error: "no driver"}, fsm.DeleteVolume{ID: "v1", Host: n2})
	equal(t, "operations of the requested member", len(l.s.Owed(n2, 9)), 1)
}

// After a switch, a member that was not told the site yet gets no operation while another
// one was told.
func TestOperationsAreGivenToAMemberThatWasToldTheSite(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v1", true)
	l.committed("f1", "site-b")
	l.do(fsm.SetClusterDisabled{Cluster: dev}, l.switched(n2, ""), fsm.ExtendVolume{ID: "v1", Size: 2, Host: n1})
	equal(t, "operations of the member that was told", len(l.s.Owed(n2, 9)), 1)
}
