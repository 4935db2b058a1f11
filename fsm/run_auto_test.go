package fsm_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// setsAPolicy applies every command of policies, and opens the run "auto".
func (l *log) setsAPolicy() {
	const host = "node1@auto"
	l.do(fsm.RegisterService{Host: host, Node: "node1", Targets: []string{"site-b"}},
		fsm.AnnounceSteps{Host: host, Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: "power", Kind: fsm.StepFence}}}},
		fsm.SetAuto{Name: "p", Terms: fsm.AutoTerms{Clusters: []string{host}, Target: "site-b", Mode: fsm.AutoOn, After: time.Minute}}, fsm.ArmAuto{Name: "p"})
	verdict := fsm.AutoVerdict{State: fsm.AutoActing, Checks: []fsm.AutoCheck{{Name: "silent", Passed: true}}, Version: l.index, Term: l.term, At: l.now}
	l.do(fsm.JudgeAuto{Name: "p", ID: "auto", Verdict: verdict, Epochs: l.s.AutoEpochs("p")})
}

func TestG22_AnOperatorDoesNotWaitForAPolicy(t *testing.T) {
	t.Parallel()
	l := settled(t)
	l.setsAPolicy()
	l.restart()
	equal(t, "the stage", l.s.AutoStage("p"), fsm.AutoOpened)
	l.do(fsm.RequestFailover{ID: "f", Cluster: "node1@auto", Mode: fsm.Forced})
	run, _ := l.s.Run("auto")
	equal(t, "the operator's failover", l.failover("f").Phase, fsm.Draining)
	equal(t, "the policy's run", run.State, fsm.RunSuperseded)
	equal(t, "the stage afterwards", l.s.AutoStage("p"), fsm.AutoIdle)
	p, _ := l.s.AutoPolicy("p")
	equal(t, "disarmed", p.Disarmed, true)
}
