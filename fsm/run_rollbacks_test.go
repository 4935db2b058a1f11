package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// returningInRun returns a log whose run has switched, and has left the instances app, db and web to their rollbacks.
func returningInRun(t *testing.T, options fsm.RunOptions) *log {
	t.Helper()
	l := settled(t)
	l.do(takesPoints(n1), fsm.AnnounceSteps{Host: n1, Offer: fullOffer})
	var rollbacks []fsm.SetRollback
	for _, id := range []string{"app", "db", "web"} {
		volumes := []string{id + "1", id + "2"}
		for _, volume := range volumes {
			l.done(fsm.CreateVolume{Volume: fsm.Volume{ID: volume, Size: 1, Host: n1, Replicated: true}}, attachTo(id, volume))
		}
		l.do(fsm.BeginPoints{Host: n1, Epoch: 1, Points: []fsm.NewPoint{{Set: id, ID: "p", Volumes: volumes}}},
			fsm.ReportPoints{Host: n1, Epoch: 1, Reports: []fsm.PointReport{{Set: id, ID: "p", Sites: []string{"default", "site-b"}}}})
		rollbacks = append(rollbacks, fsm.SetRollback{Set: id, Point: "p", KeepAs: "kept-1", Volumes: volumes})
	}

	l.do(fsm.RequestFailover{ID: "f1", Cluster: dev, Target: "site-b", Mode: fsm.Forced, Run: &options})
	l.drain("f1")
	l.assign("f1", n1)
	l.claim("f1")
	f := l.failover("f1")
	l.do(fsm.BeginRollbacks{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Rollbacks: rollbacks})
	l.do(l.completed("f1", 0))
	l.tell()
	l.do(fsm.FinishFailover{Failover: f.ID, Attempt: f.Attempt, Term: l.term})
	l.runsStep("power")
	return l
}

func TestRollbacksFollowTheOrderOfTheRecovery(t *testing.T) {
	t.Parallel()
	l := returningInRun(t, fsm.RunOptions{Servers: true})
	equalList(t, "before the list", l.s.RollbacksInOrder(dev), "app", "db", "web")
	l.runsStep("list", fsm.RunServer{ID: "web", State: fsm.ServerWaiting}, fsm.RunServer{ID: "db", State: fsm.ServerWaiting})
	equalList(t, "after it", restored(t, l.s).RollbacksInOrder(dev), "web", "db", "app")

	// The hooks precede the instances, and so wait for no rollback. Later reports change no position.
	l.runsStep("dns")
	l.do(fsm.ReportServers{Task: l.claimStep("move"), Servers: []fsm.RunServer{{ID: "db"}, {ID: "web"}}})
	claim := l.claimBy(n1)
	claim.Sets = []string{"web"}
	failure := fsm.ReportRollback{Host: n1, Epoch: claim.Epoch, Lock: claim.Lock, Set: "web", KeepAs: "kept-1", Problem: "no space"}
	l.do(claim, failure)
	equalList(t, "after one failure", l.s.RollbacksInOrder(dev), "web", "db", "app")
	l.do(claim, failure)
	equalList(t, "after two", l.s.RollbacksInOrder(dev), "db", "app", "web")
}

func TestWithoutInstancesTheHooksAfterAFailoverWaitForItsRollbacks(t *testing.T) {
	t.Parallel()
	l := returningInRun(t, fsm.RunOptions{})
	claim := l.claimBy(n1)
	claim.Sets = []string{"app", "db", "web"}
	report := func(set, problem string) fsm.Command {
		return fsm.ReportRollback{
			Host: n1, Epoch: claim.Epoch, Lock: claim.Lock, Set: set, KeepAs: "kept-1", Volumes: []string{set + "1", set + "2"}, Problem: problem,
		}
	}
	l.do(claim, report("app", ""), report("db", ""))
	for range 3 {
		l.runIs(fsm.RunRunning)
		l.do(report("web", "no space"), claim)
	}
	l.runIs(fsm.RunRunning, stepIn("dns", fsm.StepDue))
}
