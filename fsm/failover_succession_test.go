package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// A committed switch does not hold up the next failover, whose request ends it.

func TestRequestEndsTheFailoverThatIsSwitching(t *testing.T) {
	t.Parallel()
	for name, next := range map[string]fsm.RequestFailover{
		"forced, to a third site": {Target: "site-c", Mode: fsm.Forced},
		"planned failback":        {Target: "default", Mode: fsm.Planned},
		"forced failback":         {Target: "default", Mode: fsm.Forced},
		"forced, of a group":      {Target: "site-c", Mode: fsm.Forced, Group: "g1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newDeployment(t)
			l.replicationGroup("g1", "v")
			l.committed("f1", "site-b")
			l.do(l.switched(n1, ""), l.switched(n2, "no route"))
			next.ID, next.Cluster = "f2", dev
			l.do(next)

			equal(t, "phase of the first failover", l.failover("f1").Phase, fsm.Done)
			equal(t, "end of the first failover", l.failover("f1").FinishedAt, l.now)
			equal(t, "a member that has reported", l.member(n1).State, fsm.MemberStateSwitched)
			equal(t, "a member whose driver refuses", explain.Refusal(l.member(n2).Error), "no route")
			equal(t, "a member that has not reported", l.member(n3).State, fsm.MemberStateError)
			equal(t, "error of a member that has not reported", explain.Refusal(l.member(n3).Error), "no answer before failover f2 was requested")

			f2 := l.failover("f2")
			equal(t, "phase of the next failover", f2.Phase, fsm.Draining)
			equal(t, "site that the next failover leaves", f2.From, "site-b")
			equal(t, "members to drain", len(f2.Members), 3)
			for _, host := range []string{n1, n2, n3} {
				task, _ := l.s.Todo(host, 2)
				equal(t, host+" owes", task.Kind, fsm.TaskDrain)
				equal(t, host+" admits", l.s.Admit(host, 2, fsm.CallVolume), error(fsm.ErrFailingOver))
			}
			l.refused(fsm.FinishFailover{Failover: "f1", Attempt: 1, Term: l.term}, fsm.ErrStale)
			l.finishes("f2")
			equal(t, "epoch", l.cluster(dev).Epoch, 3)
		})
	}
}

// finishes completes a failover that is draining.
func (l *log) finishes(id string) {
	l.tb.Helper()
	l.settle()
	l.drain(id)
	l.assign(id, n2)
	l.claim(id)
	l.do(l.completed(id, 0))
	l.tell()
	f := l.failover(id)
	l.do(fsm.FinishFailover{Failover: id, Attempt: f.Attempt, Term: l.term})
}

func TestLateReportOfTheEarlierSwitch(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.committed("f1", "site-b")
	late := l.switched(n3, "")
	l.ask("f2", "site-c")
	l.do(late) // it was on its way when f2 was requested
	equal(t, "site that the member reports", l.service(n3).Reported.ActiveBackendID, "site-b")
	equal(t, "state of the member in the next failover", fsm.MemberStateWaiting, l.failover("f2").Members[2].State)
	l.finishes("f2")
	l.refused(late, fsm.ErrStale)
}

func TestAbortOfTheNextFailoverKeepsTheCommittedSwitch(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.committed("f1", "site-b")
	l.do(l.switched(n1, ""))
	l.ask("f2", "site-c")
	l.drain("f2")
	l.do(fsm.AbortFailover{ID: "f2"})
	cl := l.cluster(dev)
	equal(t, "site", cl.ActiveBackendID, "site-b")
	equal(t, "status", cl.ReplicationStatus, fsm.ReplicationFailedOver)
	equal(t, "epoch", cl.Epoch, 2)
	for _, host := range []string{n2, n3} { // these two never learned of site-b
		task, _ := l.s.Todo(host, 1)
		equal(t, host+" is told", task.Kind, fsm.TaskSwitch)
		equal(t, host+"is told site", task.Target, "site-b")
		equal(t, host+" admits", l.s.Admit(host, 1, fsm.CallVolume), error(fsm.ErrBehind))
	}
}

func TestEarlierResultsAreSettledFirst(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.volume("v", true)
	l.committed("f1", "site-b", fsm.VolumeResult{VolumeID: "v", ProviderLocation: "/b/v"})
	l.ask("f2", "site-c")
	l.drain("f2")
	equal(t, "location, not settled yet", l.vol("v").ProviderLocation, "/b/v")
	l.refused(fsm.Assign{Failover: "f2", Executor: n1, Term: l.term}, fsm.ErrStale)
	l.settle()
	l.assign("f2", n1)
	l.claim("f2")
	l.do(l.completed("f2", 0))
	equal(t, "location after the first failover", l.vol("v").ProviderLocation, "/b/v")
}

func TestRequestForTheSiteInUseEndsNothing(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.committed("f1", "site-b")
	l.ask("f1", "site-b") // a repeated request with the same id
	equal(t, "after the same request", l.failover("f1").Phase, fsm.Switching)
	l.ask("f2", "site-b")
	equal(t, "the new failover", l.failover("f2").Phase, fsm.Done)
	equal(t, "the failover in progress", l.failover("f1").Phase, fsm.Switching)
	equal(t, "failover of the cluster", l.cluster(dev).Failover, "f1")
	r := l.refusal(fsm.RequestFailover{ID: "f3", Cluster: dev, Target: "site-x", Mode: fsm.Forced}, fsm.ErrInvalid)
	equal(t, "field of a refusal", r.Field, "backend_id")
	equal(t, "after a refusal", l.failover("f1").Phase, fsm.Switching)
}

func TestNextFailoverDoesNotWaitForAMissingReport(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.committed("f1", "site-b")
	l.do(l.switched(n1, ""))
	l.ask("f2", "default")
	l.do(fsm.MemberDrained{Failover: "f2", Host: n1}, fsm.MemberDrained{Failover: "f2", Host: n2})
	o := l.sees()
	equal(t, "plan while a member drains", len(l.s.Plan(o)), 0)
	o = gone(o, n3)
	cmds := l.s.Plan(o)
	if !slices.ContainsFunc(cmds, func(c fsm.Command) bool { a, ok := c.(fsm.Assign); return ok && a.Failover == "f2" }) {
		t.Fatalf("the leader plans %v", cmds)
	}
	l.do(cmds...)
	l.claim("f2")
	l.do(l.completed("f2", 0))
	l.do(l.switched(n1, ""), l.switched(n2, ""))
	cmds = l.s.Plan(after(gone(l.sees(), n3), time.Hour))
	l.do(cmds...)
	equal(t, "phase", l.failover("f2").Phase, fsm.Done)
	equal(t, "site", l.cluster(dev).ActiveBackendID, "default")
}

// The state accepts what its own refusals advise.
func TestRefusalsWhileFailingOverAdviseWhatIsPossible(t *testing.T) {
	t.Parallel()
	for name, given := range map[string]func(l *log){
		"draining":                         func(l *log) { l.ask("f1", "site-b") },
		"assigned":                         func(l *log) { l.ask("f1", "site-b"); l.drain("f1"); l.assign("f1", n1) },
		"claimed":                          func(l *log) { l.claimed("f1", "site-b") },
		"the first member could not begin": func(l *log) { l.ask("f1", "site-b"); l.drain("f1"); l.nothingBegun(n1) },
		"the first member could not begin, the second claimed": func(l *log) {
			l.ask("f1", "site-b")
			l.drain("f1")
			l.nothingBegun(n1)
			l.assign("f1", n2)
			l.claim("f1")
		},
		"an attempt has ended":         func(l *log) { l.claimed("f1", "site-b"); l.do(l.ended("f1")) },
		"assigned again after a claim": func(l *log) { l.claimed("f1", "site-b"); l.do(l.ended("f1")); l.assign("f1", n2) },
		"switching":                    func(l *log) { l.committed("f1", "site-b") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, refused := range []fsm.Command{
				fsm.RequestFailover{ID: "f2", Cluster: dev, Target: "site-c", Mode: fsm.Forced},
				fsm.DeleteService{Host: n1, Term: 1, Lost: true},
				fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: n1}},
			} {
				l := newDeployment(t)
				given(l)
				err := l.try(refused)
				if fsm.CodeOf(err) != fsm.ErrFailingOver {
					continue
				}
				advised := strings.Contains(explain.Error(err), "lockstep history failovers abort f1")
				if possible := l.try(fsm.AbortFailover{ID: "f1"}) == nil; advised != possible {
					t.Errorf("the state rejects %T with %q; an abort is possible: %t", refused, err, possible)
				}
			}
		})
	}
}

// A volume whose creation failed is at no site. No failover promotes it, or fails because
// of it.
func TestVolumeThatWasNeverCreatedIsNotPromoted(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	promoted := func() (ids []string) {
		for v := range l.s.PromotedVolumes(dev, "") {
			ids = append(ids, v.ID)
		}
		return ids
	}
	l.volume("there", true)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "never", Size: 1, Host: n1, Replicated: true}})
	equal(t, "while it is being created", strings.Join(promoted(), " "), "there")
	l.do(l.end(l.s.Owed(n1, 1)[0], "no space"))
	equal(t, "its status", l.vol("never").Status, fsm.StatusError)
	equal(t, "after its creation has failed", strings.Join(promoted(), " "), "there")
	l.s = restored(t, l.s)
	equal(t, "after a snapshot", strings.Join(promoted(), " "), "there")
	l.failsOver("f1", "site-b", fsm.VolumeResult{VolumeID: "never", Failed: true}) // a driver may report on it anyway
	equal(t, "its status at the new site", l.vol("never").Status, fsm.StatusError)
	equal(t, "its replication status", l.vol("never").ReplicationStatus, "")

	l.do(fsm.ResetVolume{ID: "never", Status: fsm.StatusError})
	equal(t, "set to error by an administrator", strings.Join(promoted(), " "), "there")
	l.do(fsm.ResetVolume{ID: "never", Status: fsm.StatusAvailable})
	equal(t, "set to available by an administrator", strings.Join(promoted(), " "), "never there")
	l.do(fsm.DeleteVolume{ID: "never"})
	equal(t, "it is deleted as a volume", l.s.Owed(n1, 1)[0].Kind, fsm.OpDeleteVolume)
}

func TestVolumesThatFailedAreNamedWithReasons(t *testing.T) {
	t.Parallel()
	failed := func(id, reason string) fsm.VolumeResult {
		return fsm.VolumeResult{VolumeID: id, Failed: true, ReplicationExtendedStatus: reason}
	}
	l := newDeployment(t)
	l.claimed("f1", "site-b")
	l.stage("f1", failed("a", "no replica"), failed("b", strings.Repeat("é", 200)), failed("c", "busy"))
	l.stage("f1", fsm.VolumeResult{VolumeID: "a"}, failed("c", "gone")) // the last result counts
	var many []fsm.VolumeResult
	for i := range 100 {
		many = append(many, failed(fmt.Sprint("v", i), "late"))
	}
	l.stage("f1", many...)
	l.s = restored(t, l.s)
	l.do(l.completed("f1", 103))
	f := l.failover("f1")
	equal(t, "failed", f.FailedCount, 102)
	equal(t, "named", len(f.NamedFailed), 50)
	equal(t, "first", f.NamedFailed[0], fsm.FailedVolume{ID: "b", Reason: strings.Repeat("é", 100)})
	equal(t, "second", f.NamedFailed[1], fsm.FailedVolume{ID: "c", Reason: "gone"})
}
