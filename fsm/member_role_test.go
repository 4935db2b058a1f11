package fsm_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// withStandbys returns a deployment in which n3 at the primary is active. The standby n2 is at site-b.
func withStandbys(t *testing.T) *log {
	t.Helper()
	l := newDeployment(t)
	l.do(fsm.RegisterNode{Node: fsm.Node{ID: "node2", Site: "site-b"}},
		fsm.RegisterNode{Node: fsm.Node{ID: "node3", Site: "default"}})
	for _, host := range []string{n1, n2, n3} {
		equal(t, "active member before all have reported", l.activeMembers(), "")
		l.do(fsm.ReportDriverMode{Host: host, Exclusive: true})
	}
	l.doTask(n3)
	return l
}

func (l *log) activeMembers() string {
	var hosts []string
	for svc := range l.s.Members(dev) {
		if svc.Role == fsm.RoleActive {
			hosts = append(hosts, svc.Host)
		}
	}
	return strings.Join(hosts, " ")
}

// runWithout lets the leader and the members work for some rounds, while some members are lost.
func (l *log) runWithout(lost ...string) {
	l.tb.Helper()
	o := l.sees()
	for _, host := range lost {
		o.Live[host] = false
		o.LeaseExpired[host] = true
	}
	for range 10 {
		l.do(l.s.Plan(o)...)
		for _, host := range []string{n1, n2, n3} {
			if !slices.Contains(lost, host) {
				l.doTask(host)
			}
		}
	}
}

// takesOver leaves a cluster with an active member and a standby, for the golden log.
func (l *log) takesOver() {
	l.do(fsm.RegisterService{Host: "node1@array", Node: "node1", Cluster: "dev@array"},
		fsm.ReportDriverMode{Host: "node1@array", Exclusive: true},
		fsm.RegisterService{Host: "node2@array", Node: "node2", Cluster: "dev@array"},
		fsm.TakeOver{From: "node1@array", To: "node2@array", Term: l.term, Unable: true})
}

func TestG23_WhenAStandbyTakesOver(t *testing.T) {
	t.Parallel()
	broken := func(hosts ...string) (reports []fsm.Command) {
		for _, host := range hosts {
			reports = append(reports, fsm.ReportServiceError{Host: host, Error: "no driver"})
		}
		return reports
	}
	siteFails := fsm.MemberSwitched{Host: n3, Epoch: 1, ActiveBackendID: "default", Error: "no route"}
	for name, test := range map[string]struct {
		first []fsm.Command
		lost  []string
		want  string
	}{
		"all is well":                   {want: n3},
		"the active member is lost":     {lost: []string{n3}, want: n1},
		"a standby is lost too":         {lost: []string{n1, n3}, want: n2},
		"its driver may still run":      {[]fsm.Command{fsm.ReportStuck{Host: n3, Stuck: true}}, []string{n3}, n3},
		"its driver does not open":      {first: broken(n1, n3), want: n2},
		"no driver opens":               {first: broken(n1, n2, n3), want: n3},
		"only failed standbys are left": {broken(n1, n2), []string{n3}, n1},
		"the storage beside it fails":   {first: []fsm.Command{siteFails}, want: n3},
		"it is removed":                 {first: []fsm.Command{fsm.DeleteService{Host: n3, Term: 1, Lost: true}}, want: n1},
		"its driver has been upgraded":  {first: []fsm.Command{fsm.ReportDriverMode{Host: n3}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := withStandbys(t)
			l.do(test.first...)
			l.runWithout(test.lost...)
			equal(t, "active member", l.activeMembers(), test.want)
		})
	}
}

func TestG23_NoTakeOverWhileTheDriverMayRun(t *testing.T) {
	t.Parallel()
	l := withStandbys(t)
	o := l.sees()
	o.Live[n3] = false
	equal(t, "decisions before the lease has expired", len(l.s.Plan(o)), 0)
	l.refused(fsm.TakeOver{From: n3, To: n1, Term: l.term + 1}, fsm.ErrStale)
	l.refused(fsm.ReportDriverMode{Host: n1}, fsm.ErrStale)
	l.do(fsm.TakeOver{To: n1, Term: l.term}, fsm.RegisterService{Host: "node4@files", Node: "node4", Cluster: dev})
	l.do(l.upload(backup(t, l.s)))
	equal(t, "active member", l.activeMembers(), n3)
	equal(t, "a new member opens its driver", l.s.HasMemberInRole(dev, fsm.RoleShared), false)
}

func TestG23_AReplacedMemberNeitherServesNorPromotes(t *testing.T) {
	t.Parallel()
	l := withStandbys(t)
	equal(t, "a standby's call", fsm.CodeOf(l.s.Admit(n1, 1, fsm.CallLook)), fsm.ErrConflict)
	l.ask("f", "site-b")
	l.doTask(n3)
	l.assign("f", n3)
	l.do(fsm.TakeOver{From: n3, To: n2, Term: l.term})
	l.refused(fsm.Claim{Failover: "f", Attempt: 1, Host: n3}, fsm.ErrConflict)
}

func TestTheStandbyAtTheTargetFinishesAFailover(t *testing.T) {
	t.Parallel()
	for name, story := range map[string]func(*log){
		"the active member is lost": func(l *log) { l.runWithout(n3) },
		"the active member does not reach the target": func(l *log) {
			l.doTask(n3)
			l.assign("f", n3)
			l.claim("f")
			l.do(l.notBegun("f"))
			l.runWithout()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := withStandbys(t)
			l.ask("f", "site-b")
			story(l)
			f := l.failover("f")
			equal(t, "phase", f.Phase, fsm.Done)
			equal(t, "executor", f.Executor, n2)
			for _, member := range f.Members {
				equal(t, "error of "+member.Host, member.Error, nil)
			}
		})
	}
}

func TestAStandbyReplacesMembersThatNeverReportedTheirMode(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.do(fsm.ReportDriverMode{Host: n2, Exclusive: true})
	l.runWithout(n1)
	equal(t, "active member while n3 works", l.activeMembers(), "")
	l.runWithout(n1, n3)
	equal(t, "active member", l.activeMembers(), n2)
}

func TestWorkGoesToTheActiveMember(t *testing.T) {
	t.Parallel()
	l := withStandbys(t)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: n1}},
		fsm.SetFrozen{Cluster: dev, Frozen: true, Owner: n1})
	equal(t, "operations of the active member", len(l.s.Owed(n3, 9)), 1)
	l.runWithout(n1, n3)
	equal(t, "operations of its successor", len(l.s.Owed(n2, 9)), 1)
	task, _ := l.s.Todo(n2, 1)
	equal(t, "task of its successor", task.Kind, fsm.TaskFreeze)
}
