package fsm_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// gone marks members in an observation as unable to hold a lease any more.
func gone(o fsm.Observation, hosts ...string) fsm.Observation {
	for _, host := range hosts {
		o.Live[host], o.LeaseExpired[host] = false, true
	}
	return o
}

func after(o fsm.Observation, d time.Duration) fsm.Observation {
	o.Now += fsm.Time(d.Microseconds())
	return o
}

// stuckN3 is the message to the operator if node3 is stuck and blocks a failover.
const stuckN3 = "processes of the driver of node3@files cannot be ended and may still work on the storage: " +
	"power off node3, then remove it from the deployment (lockstep node remove node3) and fail over again"

func (l *log) onlyHasTarget(host string) {
	l.do(fsm.RegisterService{Host: host, Node: host[:5], Cluster: dev, Targets: []string{"site-b", "site-c", "site-d"}})
}

// attempts makes n attempts end with an unknown outcome.
func (l *log) attempts(n int) {
	l.ask("f1", "site-b")
	l.drain("f1")
	for range n {
		l.assign("f1", n1)
		l.claim("f1")
		l.do(l.ended("f1"))
	}
}

// unsettledBefore requests f2 while results of f1 are not settled.
func (l *log) unsettledBefore() {
	l.committed("f1", "site-b", fsm.VolumeResult{VolumeID: "v"})
	l.tell()
	l.do(fsm.FinishFailover{Failover: "f1", Attempt: 1, Term: l.term})
	l.ask("f2", "site-c")
}

func TestResultsOfTwoSwitchesAreNeverMixed(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.unsettledBefore()
	l.drain("f2")
	l.refused(fsm.Assign{Failover: "f2", Executor: n1, Term: l.term}, fsm.ErrStale)
	l.settle()
	l.assign("f2", n1)
	l.claim("f2")
	l.do(l.completed("f2", 0))
}

func TestBackOffDoublesUpToSixteenTimes(t *testing.T) {
	t.Parallel()
	for attempt, want := range map[int]time.Duration{1: 500 * time.Millisecond, 2: time.Second, 4: 4 * time.Second, 5: 8 * time.Second, 7: 8 * time.Second} {
		l := newDeployment(t)
		l.attempts(attempt)
		if cmds := l.s.Plan(after(l.sees(), want-time.Millisecond-l.sees().Now.Sub(l.failover("f1").StepAt))); len(cmds) != 0 {
			t.Errorf("attempt %d: %T before the back-off of %v has passed", attempt, cmds[0], want)
		}
		if cmds := l.s.Plan(after(l.sees(), want)); len(cmds) != 1 {
			t.Errorf("attempt %d: no command after %v", attempt, want)
		}
	}
}

func TestMoveOperationsMovesABoundedNumber(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	for i := range 1500 {
		l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: fmt.Sprint("v", i), Size: 1, Host: n1}})
	}
	o := gone(l.sees(), n1)
	for _, want := range []int{1000, 1500} {
		l.do(l.s.Plan(o)...)
		equal(t, "moved", len(l.s.Owed(n2, 2000)), want)
	}
	equal(t, "left", len(l.s.Owed(n1, 2000)), 0)
	equal(t, "commands of the leader", len(l.s.Plan(o)), 0)
	op := l.s.Owed(n2, 1)[0]
	equal(t, "operations of the new member", l.s.Owes(n2, op.ID), true)
	equal(t, "operations of the lost member", l.s.Owes(n1, op.ID), false)
	stale := op
	stale.Host = n1
	l.refused(l.end(stale, ""), fsm.ErrStale)
	l.do(l.end(op, ""))
}

func TestTodo(t *testing.T) {
	t.Parallel()
	promotion := func(l *log, mode fsm.Mode) fsm.Task {
		return fsm.Task{Kind: fsm.TaskPromote, Host: n1, Cluster: dev, Failover: "f1", Attempt: 1, From: "default", Target: "site-b", Mode: mode, Epoch: l.cluster(dev).Epoch + 1}
	}
	drain := fsm.Task{Kind: fsm.TaskDrain, Host: n1, Cluster: dev, Failover: "f1"}
	switchTo := func(site string, epoch uint64) fsm.Task {
		return fsm.Task{Kind: fsm.TaskSwitch, Host: n1, Cluster: dev, Target: site, Epoch: epoch}
	}
	for name, tc := range map[string]struct {
		given func(l *log)
		told  uint64
		want  func(l *log) fsm.Task
	}{
		"a driver that has just started":                    {(*log).tell, 0, func(*log) fsm.Task { return switchTo("default", 1) }},
		"a driver that was told the site":                   {(*log).tell, 1, nil},
		"a driver that was told the site, not reported yet": {func(*log) {}, 1, func(*log) fsm.Task { return switchTo("default", 1) }},
		"a driver that refused the site":                    {func(l *log) { l.do(l.switched(n1, "no route")) }, 1, func(*log) fsm.Task { return switchTo("default", 1) }},
		"draining":                                          {(*log).asks, 1, func(*log) fsm.Task { return drain }},
		"draining, a driver that has just started":          {(*log).asks, 0, func(*log) fsm.Task { return drain }},
		"drained, a driver that has just started":           {func(l *log) { l.asks(); l.drain("f1") }, 0, nil},
		"promoting, as the executor":                        {(*log).promotes, 0, func(l *log) fsm.Task { return promotion(l, fsm.Forced) }},
		"promoting, as another member":                      {func(l *log) { l.asks(); l.drain("f1"); l.assign("f1", n2) }, 0, nil},
		"promoting, after the attempt has ended":            {func(l *log) { l.promotes(); l.do(l.ended("f1")) }, 0, nil},
		"switching":                                         {func(l *log) { l.committed("f1", "site-b") }, 1, func(l *log) fsm.Task { want := switchTo("site-b", 2); want.Claim = l.cluster(dev).Claim; return want }},
		"failed with the gates closed":                      {(*log).held, 0, nil},
		"aborted, a driver that has just started":           {func(l *log) { l.asks(); l.do(fsm.AbortFailover{ID: "f1"}) }, 0, func(*log) fsm.Task { return switchTo("default", 1) }},
		"frozen, a driver that has just started":            {func(l *log) { l.tell(); l.freezes() }, 0, func(*log) fsm.Task { return switchTo("default", 1) }},
		"frozen": {func(l *log) { l.tell(); l.freezes() }, 1, func(*log) fsm.Task {
			return fsm.Task{Kind: fsm.TaskFreeze, Host: n1, Cluster: dev, Target: "default", Epoch: 1}
		}},
		"draining and frozen": {func(l *log) { l.tell(); l.freezes(); l.asks() }, 1, func(*log) fsm.Task { return drain }},
		"a planned switchover": {func(l *log) {
			l.do(fsm.RequestFailover{ID: "f1", Cluster: dev, Target: "site-b", Mode: fsm.Planned})
			l.drain("f1")
			l.assign("f1", n1)
		}, 1, func(l *log) fsm.Task { return promotion(l, fsm.Planned) }},
		"a failover of another service": {func(l *log) {
			l.tell()
			l.do(fsm.RequestFailover{ID: "f1", Cluster: lone, Target: "site-b", Mode: fsm.Forced})
		}, 1, nil},
		"results of the switch are not settled":   {func(l *log) { l.committed("f1", "site-b", fsm.VolumeResult{VolumeID: "v"}); l.tell() }, 2, nil},
		"the cluster is disabled by the operator": {func(l *log) { l.tell(); l.do(fsm.SetClusterDisabled{Cluster: dev, Disabled: true, Reason: "x"}) }, 1, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			tc.given(l)
			got, owed := l.s.Todo(n1, tc.told)
			var want fsm.Task
			if tc.want != nil {
				want = tc.want(l)
			}
			equal(t, "task", got, want)
			equal(t, "owed", owed, tc.want != nil)
		})
	}
	if _, owed := newDeployment(t).s.Todo("a@b", 0); owed {
		t.Error("an unknown service has a task")
	}
}

func TestAdmit(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		given        func(l *log)
		told         uint64
		volume, tell error // results of volume calls, and of a freeze
	}{
		"told":                         {func(*log) {}, 1, nil, nil},
		"driver not told the site yet": {func(*log) {}, 0, fsm.ErrBehind, fsm.ErrBehind},
		"draining":                     {(*log).asks, 1, fsm.ErrFailingOver, fsm.ErrFailingOver},
		"promoting":                    {(*log).promotes, 1, fsm.ErrFailingOver, fsm.ErrFailingOver},
		"switching, driver not told":   {func(l *log) { l.committed("f1", "site-b") }, 1, fsm.ErrBehind, fsm.ErrBehind},
		"switching, driver told":       {func(l *log) { l.committed("f1", "site-b") }, 2, nil, nil},
		"done, driver told":            {func(l *log) { l.failsOver("f1", "site-b") }, 2, nil, nil},
		"failed with the gates closed": {(*log).held, 1, fsm.ErrHeld, fsm.ErrHeld},
		"frozen":                       {(*log).freezes, 1, fsm.ErrFrozen, nil},
		"disabled by the operator":     {func(l *log) { l.do(fsm.SetServiceDisabled{Host: n1, Disabled: true}) }, 1, nil, nil},
		"another service is failing over": {func(l *log) {
			l.do(fsm.RequestFailover{ID: "f1", Cluster: lone, Target: "site-b", Mode: fsm.Forced})
		}, 1, nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			tc.given(l)
			equal(t, "volume call", l.s.Admit(n1, tc.told, fsm.CallVolume), tc.volume)
			equal(t, "freeze call", l.s.Admit(n1, tc.told, fsm.CallFreeze), tc.tell)
		})
	}
	equal(t, "an unknown service", newDeployment(t).s.Admit("a@b", 1, fsm.CallVolume), error(fsm.ErrNotFound))
}

func TestOverdue(t *testing.T) {
	t.Parallel()
	limits := fsm.DefaultLimits()
	for name, tc := range map[string]struct {
		given func(l *log)
		host  string
		after time.Duration
		want  bool
	}{
		"no failover":                 {func(*log) {}, n1, time.Hour, false},
		"draining in time":            {(*log).asks, n1, limits.Drain - time.Second, false},
		"draining for too long":       {(*log).asks, n1, limits.Drain, true},
		"drained":                     {func(l *log) { l.asks(); l.do(fsm.MemberDrained{Failover: "f1", Host: n1}) }, n1, time.Hour, false},
		"promoting in time":           {(*log).promotes, n1, limits.Promote - time.Second, false},
		"promoting for too long":      {(*log).promotes, n1, limits.Promote, true},
		"another member promotes":     {(*log).promotes, n2, time.Hour, false},
		"the attempt has ended":       {func(l *log) { l.promotes(); l.do(l.ended("f1")) }, n1, time.Hour, false},
		"switching":                   {func(l *log) { l.committed("f1", "site-b") }, n1, time.Hour, false},
		"an unknown service":          {(*log).asks, "a@b", time.Hour, false},
		"draining of another cluster": {(*log).asks, lone, time.Hour, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			tc.given(l)
			equal(t, "overdue", l.s.Overdue(tc.host, after(l.sees(), tc.after)), tc.want)
		})
	}
}

func TestAwaits(t *testing.T) {
	t.Parallel()
	limits := fsm.DefaultLimits()
	for name, tc := range map[string]struct {
		given func(l *log)
		host  string
		phase fsm.Phase
		left  time.Duration
	}{
		"no failover":    {func(*log) {}, n1, "", 0},
		"draining":       {(*log).asks, n1, fsm.Draining, limits.Drain - time.Second},
		"promoting":      {(*log).promotes, n1, fsm.Promoting, limits.Promote - time.Second},
		"another member": {(*log).promotes, n2, "", 0},
		"switching":      {func(l *log) { l.committed("f1", "site-b") }, n2, fsm.Switching, limits.Switch - time.Second},
	} {
		l := newDeployment(t)
		tc.given(l)
		phase, left := l.s.Awaits(tc.host, after(l.sees(), time.Second))
		equal(t, name+": phase", phase, tc.phase)
		equal(t, name+": time left", left, tc.left)
	}
}

func TestPlanAfterReportsThatAreNotCommitted(t *testing.T) {
	t.Parallel()
	drained := func(id string, hosts ...string) (all []fsm.Command) {
		for _, host := range hosts {
			all = append(all, fsm.MemberDrained{Failover: id, Host: host})
		}
		return all
	}
	for name, test := range map[string]struct {
		reports func(*log) []fsm.Command
		want    string
	}{
		"all have drained":     {func(l *log) []fsm.Command { l.ask("f1", "site-b"); return drained("f1", n1, n2, n3) }, "fsm.Assign"},
		"one has not":          {func(l *log) []fsm.Command { l.ask("f1", "site-b"); return drained("f1", n1, n2, n2) }, ""},
		"for another failover": {func(l *log) []fsm.Command { l.ask("f1", "site-b"); return drained("f0", n1, n2, n3) }, ""},
		"due without them":     {func(l *log) []fsm.Command { l.ask("f1", "site-b"); l.drain("f1"); return drained("f1", n1) }, "fsm.Assign"},
		"all have switched": {func(l *log) []fsm.Command {
			l.committed("f1", "site-b")
			return []fsm.Command{l.switched(n1, ""), l.switched(n2, ""), l.switched(n3, "")}
		}, "fsm.FinishFailover"},
		"an error moves nothing yet": {func(l *log) []fsm.Command {
			l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", ProjectID: "p", Size: 1, Host: n1}})
			l.committed("f1", "site-b")
			return []fsm.Command{l.switched(n1, "broken")}
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			reports, got := test.reports(l), ""
			plan := l.s.Clone().PlanAfter(reports, l.sees())
			for _, cmd := range plan {
				got += fmt.Sprintf("%T", cmd)
			}
			if got != test.want {
				t.Errorf("planned %q, want %q", got, test.want)
			}
			for _, cmd := range plan {
				l.do(cmd) // even if the reports are lost
			}
		})
	}
}
