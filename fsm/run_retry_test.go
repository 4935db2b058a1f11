package fsm_test

import (
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// unattended is a log in which a policy has opened the run "auto".
type unattended struct {
	*log

	skew fsm.Time // by how much the leader's clock is ahead of the members' clocks
}

func newUnattended(t *testing.T, format uint8, hooks ...fsm.StepOffer) *unattended {
	t.Helper()
	l := &unattended{log: deploymentIn(t, format)}
	hooks = slices.Insert(hooks, 0, fsm.StepOffer{Name: "power", Kind: fsm.StepFence})
	terms := fsm.AutoTerms{Clusters: []string{dev}, Target: "site-b", Mode: fsm.AutoOn, After: time.Minute, Servers: true}
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fsm.Offer{Nova: true, Steps: hooks}}, fsm.SetAuto{Name: "p", Terms: terms})
	l.confirmOutage()
	return l
}

// confirmOutage commits an evaluation that approves the fence, or releases the cluster after it.
func (l *unattended) confirmOutage() {
	l.tb.Helper()
	p, _ := l.s.AutoPolicy("p")
	l.do(fsm.JudgeAuto{
		Name: "p", ID: "auto", Stage: l.s.AutoStage("p"), Epochs: l.s.AutoEpochs("p"), Release: dev,
		Verdict: fsm.AutoVerdict{
			State: fsm.AutoActing, Checks: []fsm.AutoCheck{{Name: "silent", Passed: true}},
			Version: p.Version, Term: l.term, At: l.now, Clocks: []fsm.ClockReading{{Host: n1, At: l.now - l.skew}},
		},
	})
}

func (l *unattended) beginFailover() {
	l.tb.Helper()
	l.runsStep("power")
	l.confirmOutage()
	l.runsStep("list")
}

func (l *unattended) waitSeconds(n fsm.Time) {
	l.tb.Helper()
	l.assignSteps()
	l.now += n * second
	l.assignSteps()
}

func (l *unattended) failPromotion() {
	l.tb.Helper()
	id := l.lastRun().Failover
	l.assign(id, n1)
	l.claim(id)
	l.do(l.giveUp(id))
}

func (l *unattended) waitingStep() string {
	r := l.lastRun()
	st, _ := r.WaitingStep()
	return st.Name
}

func TestG22_EachRetryOfAFenceNeedsANewEvaluation(t *testing.T) {
	t.Parallel()
	l := newUnattended(t, fsm.Format, fsm.StepOffer{Name: "switch", Kind: fsm.StepFence})
	for _, hook := range []string{"power", "switch"} {
		for _, backoff := range []fsm.Time{2, 4, 8, 16, 30, 30} {
			l.failsStep(hook)
			l.restart()
			l.waitSeconds(backoff - 1)
			l.runIs("running, " + hook + " failed")
			l.waitSeconds(1)
			equal(t, "the waiting step", l.waitingStep(), hook)
			l.runIs("running, " + hook + " due")
			l.confirmOutage()
		}
		l.runsStep(hook)
	}
	equal(t, "the stage", l.s.AutoStage("p"), fsm.AutoFenced)
	equal(t, "the waiting step", l.waitingStep(), "")
}

func TestFormat4RetriesNoStep(t *testing.T) {
	t.Parallel()
	l := newUnattended(t, 4)
	l.failsStep("power")
	l.waitSeconds(60)
	l.runIs("stopped, power failed")
}

func TestG18_ASkipWaitsForTheEndOfARunningRetry(t *testing.T) {
	t.Parallel()
	l := newUnattended(t, fsm.Format)
	l.failsStep("power")
	l.do(fsm.RetryRun{ID: "auto", By: "op"})
	task := l.claimStep("power")
	l.do(fsm.SkipStep{ID: "auto", By: "op"})
	l.runIs("running, power running")
	equal(t, "unwanted", l.s.StepsOf(n1)[0].Unwanted, true)
	l.do(fsm.EndStep{Task: task, Interrupted: true})
	l.confirmOutage()
	l.runIs("running, power skipped, failover running, list due")
}

func TestG22_TheAgeOfAFenceComparesNoTwoClocks(t *testing.T) {
	t.Parallel()
	const hour = 3600 * second
	for _, skew := range []fsm.Time{-hour, 0, hour} {
		for age, want := range map[fsm.Time]string{0: "running, failover running, list due", hour: "running, power due"} {
			l := newUnattended(t, fsm.Format)
			l.runsStep("power")
			l.term++
			l.skew = skew
			l.now += age + skew
			l.confirmOutage()
			l.runIs(want)
			if age > 0 {
				l.confirmOutage()
				l.beginFailover()
				l.runIs("running, failover running")
			}
		}
	}
}

func TestAPolicyRetriesAFailedPromotion(t *testing.T) {
	t.Parallel()
	l := newUnattended(t, fsm.Format)
	l.beginFailover()
	l.failPromotion()
	l.refused(fsm.SkipStep{ID: "auto", By: "op"}, fsm.ErrConflict)
	l.waitSeconds(2)
	l.refused(fsm.CancelRun{ID: "auto", By: "op"}, fsm.ErrFailingOver)
	owner, _ := l.s.RunOfFailover(l.lastRun().Failover)
	equal(t, "the failover's run", owner.ID, "auto")
	l.runSwitches()
	l.runsStep("move")
	l.runIs("done")
}

func TestG22_TheRetriesOfAPromotionEnd(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*unattended){
		"cancel":    func(l *unattended) { l.do(fsm.CancelRun{ID: "auto", By: "op"}) },
		"abort":     func(l *unattended) { l.waitSeconds(2); l.do(fsm.AbortFailover{ID: l.lastRun().Failover}) },
		"old fence": func(l *unattended) { l.waitSeconds(31 * 60); l.failPromotion() },
	} {
		l := newUnattended(t, fsm.Format)
		l.beginFailover()
		l.failPromotion()
		end(l)
		l.waitSeconds(60)
		_, failingOver := l.s.Unfinished(dev)
		equal(t, "ended by "+name, l.lastRun().State.Terminal() && !failingOver, true)
		equal(t, "the waiting step", l.waitingStep(), "")
	}
}

func TestOnlyARepeatableHookIsRetried(t *testing.T) {
	t.Parallel()
	l := newUnattended(t, fsm.Format,
		fsm.StepOffer{Name: "dns", Kind: fsm.StepAfter, Repeatable: true}, fsm.StepOffer{Name: "mail", Kind: fsm.StepAfter})
	l.beginFailover()
	l.runSwitches()
	l.failsStep("dns")
	l.waitSeconds(2)
	l.runsStep("dns")
	l.failsStep("mail")
	l.waitSeconds(60)
	l.runIs("stopped, mail failed")
}

func TestAPolicyRetriesFailedServersAndStopsForBlockedOnes(t *testing.T) {
	t.Parallel()
	l := newUnattended(t, fsm.Format)
	l.beginFailover()
	l.runSwitches()
	l.runsStep("move", fsm.RunServer{ID: "a", State: fsm.ServerFailed}, fsm.RunServer{ID: "b", State: fsm.ServerBlocked})
	l.waitSeconds(2)
	equal(t, "the failed server", l.lastRun().Servers[0].State, fsm.ServerWaiting)
	l.runsStep("move", fsm.RunServer{ID: "a", State: fsm.ServerFollowed})
	l.runIs("stopped, move failed")
	equal(t, "the waiting step", l.waitingStep(), "")
}
