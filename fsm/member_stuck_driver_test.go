package fsm_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// If a stuck member blocks a failover, the failover ends with nothing promoted, and
// members keep serving where they are. After the stuck member is removed, the next
// failover succeeds.
func TestStuckMemberEndsAFailoverThatPromotesNothing(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.asks()
	l.do(fsm.MemberDrained{Failover: "f1", Host: n1}, fsm.MemberDrained{Failover: "f1", Host: n2}, fsm.ReportStuck{Host: n3, Stuck: true})
	l.do(l.s.Plan(after(gone(l.sees(), n3), time.Minute))...)
	f := l.failover("f1")
	equal(t, "phase", f.Phase, fsm.Failed)
	equal(t, "error", explain.Refusal(f.Error), stuckN3)
	for _, host := range []string{n1, n2} {
		if err := l.s.Admit(host, 1, fsm.CallVolume); err != nil {
			t.Errorf("the gate rejects %s: %v", host, err)
		}
	}
	cl, _ := l.s.Cluster(dev)
	equal(t, "site", cl.ActiveBackendID, "default")
	equal(t, "held", cl.Held, false)

	l.do(fsm.DeleteService{Host: n3, Term: l.term, Lost: true})
	l.ask("f2", "site-b")
	l.drain("f2")
	l.assign("f2", n1)
	l.claim("f2")
}

// The leader may decide to give up for another reason just before a member is reported
// stuck.
func TestGivingUpNamesAMemberThatIsStuckByThen(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.asks()
	l.do(fsm.ReportStuck{Host: n3, Stuck: true}, l.giveUp("f1"))
	equal(t, "error", explain.Refusal(l.failover("f1").Error), stuckN3)
}

// broken reports that the services' drivers do not work.
func (l *log) broken(hosts ...string) {
	for _, host := range hosts {
		l.do(fsm.ReportServiceError{Host: host, Error: "no such directory"})
	}
}

func (l *log) heals(host string) { l.do(fsm.ReportServiceError{Host: host}) }

// A report that repeats what the state shows does not change the service.
func TestServiceErrorIsKeptUntilItIsCleared(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.broken(n1)
	first, _ := l.s.Service(n1)
	l.broken(n1)
	again, _ := l.s.Service(n1)
	equal(t, "index of the change", again.Index, first.Index)
	cl, _ := l.s.Cluster(dev)
	equal(t, "why it cannot work", explain.Refusal(again.CannotWork(&cl)), "no such directory")
	l.heals(n1)
	healed, _ := l.s.Service(n1)
	equal(t, "why it cannot work", healed.CannotWork(&cl), nil)
}

// A stuck executor may have promoted something, so the gates stay closed.
func TestStuckExecutorLeavesTheGatesClosed(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.promotes()
	l.do(fsm.ReportStuck{Host: n1, Stuck: true})
	l.do(l.s.Plan(after(gone(l.sees(), n1), time.Minute))...)
	equal(t, "phase", l.failover("f1").Phase, fsm.Failed)
	if err := l.s.Admit(n2, 1, fsm.CallVolume); err == nil {
		t.Error("a member serves although something may be promoted")
	}
}

// When the last member of a cluster is removed, its operations end too.
func TestOperationsOfTheLastMemberEndWithIt(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "x", Size: 1, Host: lone}})
	l.do(fsm.DeleteService{Host: lone, Term: l.term, Lost: true})
	v, _ := l.s.Volume("x")
	equal(t, "status", v.Status, fsm.StatusError)
}
