package fsm_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	dev  = "dev@files"   // a cluster of three members
	lone = "node1@lone"  // a service outside clusters
	n1   = "node1@files" // the members of dev
	n2   = "node2@files"
	n3   = "node3@files"

	second = fsm.Time(1_000_000)
	noon   = 43_200 * second // of the first day
)

// log applies commands to a state as a Raft log does, each at its own index.
type log struct {
	tb    testing.TB
	s     *fsm.State
	index uint64
	term  uint64
	now   fsm.Time
	seen  func(fsm.Meta, fsm.Command) // if set, it is called with every command
}

// newLog returns the log of a deployment without any commands.
func newLog(tb testing.TB) *log {
	tb.Helper()
	return &log{tb: tb, s: fsm.NewState(), term: 1, now: noon}
}

// newDeployment returns the log of a deployment with the cluster dev, whose members
// replicate to site-b and site-c, and with the service lone.
func newDeployment(tb testing.TB) *log {
	tb.Helper()
	return deploymentIn(tb, fsm.Format)
}

// deploymentIn is like newDeployment, with the rules of a log format.
func deploymentIn(tb testing.TB, format uint8) *log {
	tb.Helper()
	l := newLog(tb)
	for _, host := range []string{n1, n2, n3} {
		l.do(fsm.RegisterService{Host: host, Node: host[:5], Cluster: dev, Targets: []string{"site-c", "site-b"}})
	}
	l.do(fsm.RegisterService{Host: lone, Node: "node1", Targets: []string{"site-b"}})
	if format > 1 {
		l.do(fsm.FinalizeFormat{Format: format})
	}
	return l
}

func (l *log) try(cmd fsm.Command) error { return l.request("", cmd) }

func (l *log) request(id string, cmd fsm.Command) error {
	l.index++
	l.now += second / 1000
	m := fsm.Meta{Index: l.index, Term: l.term, Request: id, At: l.now}
	if l.seen != nil {
		l.seen(m, cmd)
	}
	return l.s.Apply(m, cmd)
}

// do applies commands that the state must accept.
func (l *log) do(cmds ...fsm.Command) {
	l.tb.Helper()
	for _, cmd := range cmds {
		if err := l.try(cmd); err != nil {
			l.tb.Fatalf("%T%+v: %v", cmd, cmd, err)
		}
	}
}

// refused applies a command that the state must reject without any change.
func (l *log) refused(cmd fsm.Command, code fsm.Code) {
	l.tb.Helper()
	_ = l.refusal(cmd, code)
}

// refusal does the same as refused, and returns the refusal.
func (l *log) refusal(cmd fsm.Command, code fsm.Code) *fsm.Refusal {
	l.tb.Helper()
	before := l.s.Clone()
	err := l.try(cmd)
	if !errors.Is(err, code) {
		l.tb.Fatalf("%T%+v: got %v, want %q", cmd, cmd, err, code)
	}
	// A rejected command brings the copy to the same index.
	if err := before.Apply(fsm.Meta{Index: l.index, At: l.now}, fsm.AbortFailover{}); err == nil {
		l.tb.Fatal("an unknown failover was aborted")
	}
	if digest(l.tb, before) != digest(l.tb, l.s) {
		l.tb.Errorf("%T%+v was refused and changed the state", cmd, cmd)
	}
	return facts(l.tb, err)
}

// facts returns the refusal in err, which must have a reason and no text: replicas of two
// releases would differ in it.
func facts(tb testing.TB, err error) *fsm.Refusal {
	tb.Helper()
	refusal, ok := errors.AsType[*fsm.Refusal](err)
	if !ok {
		tb.Fatalf("%v is no refusal", err)
	}
	for r := refusal; r != nil; r = r.Cause {
		if r.Reason == "" || r.Message != "" {
			tb.Errorf("the state machine gives text as a reason: %#v", r)
		}
	}
	return refusal
}

func digest(tb testing.TB, s *fsm.State) string {
	tb.Helper()
	sum, err := s.Digest()
	if err != nil {
		tb.Fatal(err)
	}
	return fmt.Sprintf("%x", sum)
}

// ask requests a forced failover of dev.
func (l *log) ask(id, target string) {
	l.tb.Helper()
	l.do(fsm.RequestFailover{ID: id, Cluster: dev, Target: target, Mode: fsm.Forced})
}

// drain makes every member that owes its drain report it.
func (l *log) drain(id string) {
	l.tb.Helper()
	for _, m := range l.failover(id).Members {
		if m.State == fsm.MemberStateWaiting {
			l.do(fsm.MemberDrained{Failover: id, Host: m.Host})
		}
	}
}

// assign assigns the failover to an executor.
func (l *log) assign(id, host string) {
	l.tb.Helper()
	f := l.failover(id)
	l.do(fsm.Assign{Failover: id, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Executor: host, Term: l.term})
}

// claim makes the executor claim its attempt.
func (l *log) claim(id string) {
	l.tb.Helper()
	f := l.failover(id)
	l.do(fsm.Claim{Failover: id, Attempt: f.Attempt, Host: f.Executor})
}

// claimed brings a new failover to the point at which its executor, node1, calls the
// driver.
func (l *log) claimed(id, target string) {
	l.tb.Helper()
	l.ask(id, target)
	l.drain(id)
	l.assign(id, n1)
	l.claim(id)
}

// group adds a group to dev. Its type is "plain" or "replicating", and is created if
// necessary.
func (l *log) group(id, kind string) {
	l.tb.Helper()
	if _, ok := l.s.GroupType(kind); !ok {
		t := fsm.GroupType{ID: kind, Name: "n-" + kind}
		if kind == "replicating" {
			t.Specs = []fsm.KeyValue{{Key: "consistent_group_replication_enabled", Value: "<is> True"}}
		}
		l.do(fsm.CreateGroupType{Type: t})
	}
	l.do(fsm.CreateGroup{Group: fsm.Group{ID: id, Name: "group-" + id, GroupType: kind, VolumeTypes: []string{"mirrored"}, Cluster: dev}})
}

// replicationGroup adds an enabled replication group with volumes to dev.
func (l *log) replicationGroup(id string, volumes ...string) {
	l.tb.Helper()
	if _, ok := l.s.VolumeType("mirrored"); !ok {
		l.do(fsm.CreateVolumeType{Type: fsm.VolumeType{
			ID: "mirrored", Name: "mirrored", ExtraSpecs: []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}},
		}})
	}
	l.group(id, "replicating")
	for _, v := range volumes {
		l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: v, Size: 1, Host: n1, Replicated: true, GroupID: id}})
	}
	l.finishOps(n1)
	l.do(fsm.SetGroupReplication{ID: id, Enabled: true})
}

// askGroup returns the request for a forced failover of a single group of dev.
func askGroup(id, group, target string) fsm.RequestFailover {
	return fsm.RequestFailover{ID: id, Cluster: dev, Group: group, Target: target, Mode: fsm.Forced}
}

// claimedGroup brings a failover of the group g1 to the point at which its executor,
// node1, calls the driver.
func (l *log) claimedGroup(id, target string) {
	l.tb.Helper()
	l.do(askGroup(id, "g1", target))
	l.drain(id)
	l.assign(id, n1)
	l.claim(id)
}

// groupFailsOver runs a whole failover of the group g1.
func (l *log) groupFailsOver(id, target string) {
	l.tb.Helper()
	l.claimedGroup(id, target)
	l.do(l.completed(id, 0))
	l.tell()
	l.do(fsm.FinishFailover{Failover: id, Attempt: l.failover(id).Attempt, Term: l.term})
	l.settle()
}

// g1 returns the group g1.
func (l *log) g1() fsm.Group {
	g, _ := l.s.Group("g1")
	return g
}

func (l *log) stage(id string, results ...fsm.VolumeResult) {
	l.tb.Helper()
	f := l.failover(id)
	l.do(fsm.StageResults{Failover: id, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Results: results})
}

func (l *log) completed(id string, results uint64) fsm.FailoverCompleted {
	f := l.failover(id)
	return fsm.FailoverCompleted{Failover: id, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Results: results}
}

func (l *log) driverRefuses(id string, refusal fsm.DriverRefusal) fsm.FailoverRefused {
	f := l.failover(id)
	return fsm.FailoverRefused{Failover: id, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Refusal: refusal, Error: "array says no"}
}

func (l *log) lapsed(id string) fsm.AttemptEnded {
	end := l.ended(id)
	end.LeaseLost = true
	return end
}

func (l *log) ended(id string) fsm.AttemptEnded {
	f := l.failover(id)
	return fsm.AttemptEnded{Failover: id, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Error: "connection lost"}
}

// notBegun returns the executor's report that its driver has changed nothing.
func (l *log) notBegun(id string) fsm.AttemptEnded {
	cmd := l.ended(id)
	cmd.NotBegun, cmd.Error = true, "no route to site-b"
	return cmd
}

// nothingBegun makes each of hosts in turn report that it changed nothing in the failover
// f1.
func (l *log) nothingBegun(hosts ...string) {
	l.tb.Helper()
	for _, host := range hosts {
		l.assign("f1", host)
		l.claim("f1")
		l.do(l.notBegun("f1"))
	}
}

func (l *log) giveUp(id string) fsm.GiveUp {
	f := l.failover(id)
	return fsm.GiveUp{Failover: id, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Term: l.term, Error: &fsm.Refusal{Code: fsm.ErrConflict, Reason: fsm.NoMemberHasTarget, Args: []string{f.Target}}}
}

// committed brings a new failover to its committed switch.
func (l *log) committed(id, target string, results ...fsm.VolumeResult) {
	l.tb.Helper()
	l.claimed(id, target)
	if len(results) > 0 {
		l.stage(id, results...)
	}
	l.do(l.completed(id, uint64(len(results))))
}

// tell makes every member of dev report that it works at the committed site.
func (l *log) tell() {
	l.tb.Helper()
	for svc := range l.s.Members(dev) {
		l.do(l.switched(svc.Host, ""))
	}
}

func (l *log) switched(host, problem string) fsm.MemberSwitched {
	svc, _ := l.s.Service(host)
	cl := l.cluster(svc.ClusterName())
	return fsm.MemberSwitched{Host: host, Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID, Error: problem}
}

// failsOver runs a whole failover of dev.
func (l *log) failsOver(id, target string, results ...fsm.VolumeResult) {
	l.tb.Helper()
	l.committed(id, target, results...)
	l.tell()
	l.do(fsm.FinishFailover{Failover: id, Attempt: l.failover(id).Attempt, Term: l.term})
	l.settle()
}

// settle settles the results of a committed switch.
func (l *log) settle() {
	l.tb.Helper()
	for range 1000 {
		cmds := slices.DeleteFunc(l.s.Plan(l.sees()), func(c fsm.Command) bool { _, ok := c.(fsm.SettleResults); return !ok })
		if len(cmds) == 0 {
			return
		}
		l.do(cmds...)
	}
	l.tb.Fatal("results never settle")
}

// sees returns the observation of a leader on node1 while all members live.
func (l *log) sees() fsm.Observation {
	o := fsm.Observation{
		Term: l.term, Now: l.now, Node: "node1", Live: map[string]bool{}, LeaseExpired: map[string]bool{}, Limits: fsm.DefaultLimits(),
	}
	for svc := range l.s.Services() {
		o.Live[svc.Host] = true
	}
	return o
}

// volume creates a volume of dev at node1, and reports that the driver has created it.
func (l *log) volume(id string, replicated bool) {
	l.tb.Helper()
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Name: "vol-" + id, Size: 1, Host: n1, Replicated: replicated}})
	l.finishOps(n1)
}

func (l *log) snapshot(id, volume string) {
	l.tb.Helper()
	l.do(fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: id, VolumeID: volume}, Host: n1})
	l.finishOps(n1)
}

// finishOps reports success for every operation that a member owes.
func (l *log) finishOps(host string) {
	l.tb.Helper()
	for _, op := range l.s.Owed(host, 100) {
		l.do(l.end(op, ""))
	}
}

// equal fails the test if got differs from want.
func equal[T comparable](tb testing.TB, what string, got, want T) {
	tb.Helper()
	if got != want {
		tb.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func equalList[T comparable](tb testing.TB, what string, got []T, want ...T) {
	tb.Helper()
	if !slices.Equal(got, want) {
		tb.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// doTask does the task of a member whose driver has just started.
func (l *log) doTask(host string) {
	l.tb.Helper()
	task, _ := l.s.Todo(host, 0)
	switch task.Kind {
	case fsm.TaskDrain:
		l.do(fsm.MemberDrained{Failover: task.Failover, Attempt: task.Attempt, Host: host})
	case fsm.TaskPromote:
		if f := l.failover(task.Failover); f.ClaimIndex == 0 {
			l.claim(task.Failover)
		} else {
			l.do(l.completed(task.Failover, 0))
		}
	case fsm.TaskSwitch:
		l.do(l.switched(host, ""))
	case fsm.TaskFreeze, fsm.TaskThaw:
	}
}

// restored returns the state restored from a snapshot of s.
func restored(tb testing.TB, s *fsm.State) *fsm.State {
	tb.Helper()
	var snapshot bytes.Buffer
	if _, err := s.WriteTo(&snapshot); err != nil {
		tb.Fatal(err)
	}
	out, err := fsm.ReadState(&snapshot)
	if err != nil {
		tb.Fatal(err)
	}
	return out
}
