package fsm_test

import (
	"fmt"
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
	id := "auto"
	if p.Run != "" {
		id = fmt.Sprint("auto-", l.index)
	}
	l.do(fsm.JudgeAuto{
		Name: "p", ID: id, Stage: l.s.AutoStage("p"), Epochs: l.s.AutoEpochs("p"), Release: dev,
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
			l.runIs(fsm.RunRunning, stepIn(hook, fsm.StepFailed))
			l.waitSeconds(1)
			equal(t, "the waiting step", l.waitingStep(), hook)
			l.runIs(fsm.RunRunning, stepIn(hook, fsm.StepDue))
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
	l.runIs(fsm.RunStopped, stepIn("power", fsm.StepFailed))
}

func TestG18_ASkipWaitsForTheEndOfARunningRetry(t *testing.T) {
	t.Parallel()
	l := newUnattended(t, fsm.Format)
	l.failsStep("power")
	l.do(fsm.RetryRun{ID: "auto", By: "op"})
	task := l.claimStep("power")
	l.do(fsm.SkipStep{ID: "auto", By: "op"})
	l.runIs(fsm.RunRunning, stepIn("power", fsm.StepRunning))
	equal(t, "unwanted", l.s.StepsOf(n1)[0].Unwanted, true)
	l.do(fsm.EndStep{Task: task, Interrupted: true})
	l.confirmOutage()
	l.runIs(fsm.RunRunning, stepIn("power", fsm.StepSkipped), stepIn("failover", fsm.StepRunning), stepIn("list", fsm.StepDue))
}

func TestG22_TheAgeOfAFenceComparesNoTwoClocks(t *testing.T) {
	t.Parallel()
	const hour = 3600 * second
	for _, skew := range []fsm.Time{-hour, 0, hour} {
		for age, want := range map[fsm.Time][]stepInState{
			0:    {stepIn("failover", fsm.StepRunning), stepIn("list", fsm.StepDue)},
			hour: {stepIn("power", fsm.StepDue)},
		} {
			l := newUnattended(t, fsm.Format)
			l.runsStep("power")
			l.term++
			l.skew = skew
			l.now += age + skew
			l.confirmOutage()
			l.runIs(fsm.RunRunning, want...)
			if age > 0 {
				l.confirmOutage()
				l.beginFailover()
				l.runIs(fsm.RunRunning, stepIn("failover", fsm.StepRunning))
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
	l.runIs(fsm.RunDone)
}

func TestG22_TheRetriesOfAPromotionEnd(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*unattended){
		"cancel": func(l *unattended) { l.do(fsm.CancelRun{ID: "auto", By: "op"}) },
		"abort": func(l *unattended) {
			l.waitSeconds(2)
			l.do(fsm.AbortFailover{ID: l.lastRun().Failover})
		},
		"old fence of a paused policy": func(l *unattended) {
			l.do(fsm.ArmAuto{Name: "p", Pause: time.Hour})
			l.waitSeconds(31 * 60)
			equal(t, "the stage", l.s.AutoStage("p"), fsm.AutoIdle)
		},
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

func TestG22_APromotionIsRetriedForHoursBehindNewFences(t *testing.T) {
	t.Parallel()
	l := newUnattended(t, fsm.Format)
	l.beginFailover()
	for range 20 { // more runs than the history keeps
		l.failPromotion()
		l.waitSeconds(31 * 60)
		equal(t, "the old run", l.lastRun().State, fsm.RunSuperseded)
		equal(t, "held by the policy", l.s.HeldByPolicy(dev), true)
		l.restart()
		l.confirmOutage()
		l.waitSeconds(1)
		l.runIs(fsm.RunRunning, stepIn("power", fsm.StepDue))
		equal(t, "the waiting step", l.waitingStep(), "power")
		l.confirmOutage()
		l.beginFailover()
	}
	l.runSwitches()
	l.runsStep("move")
	l.runIs(fsm.RunDone)
}

func TestG22_ANewLeaderChecksTheFenceBeforeItRetriesAPromotion(t *testing.T) {
	t.Parallel()
	for age, want := range map[fsm.Time][]stepInState{
		2:    {stepIn("failover", fsm.StepRunning), stepIn("list", fsm.StepDue)},
		3600: {stepIn("power", fsm.StepDue)},
	} {
		l := newUnattended(t, fsm.Format)
		l.beginFailover()
		l.failPromotion()
		l.term++
		l.waitSeconds(age)
		l.confirmOutage()
		l.runIs(fsm.RunRunning, want...)
	}
}

func TestG18_FencedHostsAreNotInheritedAfterAnElection(t *testing.T) {
	t.Parallel()
	for elections, want := range []int{1, 0} {
		l := newUnattended(t, fsm.Format)
		l.beginFailover()
		l.runSwitches()
		l.runsStep("move", fsm.RunServer{ID: "a", State: fsm.ServerBlocked})
		l.term += uint64(elections)
		l.do(fsm.FollowServers{ID: "r", Cluster: dev})
		equal(t, "fenced hosts", len(l.lastRun().Fenced), want)
	}
}

func TestInheritedServersExpireWhateverTheClockOfANewLeader(t *testing.T) {
	t.Parallel()
	const hour = 3600 * second
	for _, skew := range []fsm.Time{-48 * hour, 48 * hour} {
		for perTerm, want := range map[fsm.Time]int{11 * hour: 1, 13 * hour: 0} {
			l, stop := halted(t)
			l.do(fsm.EndStep{Task: stop})
			l.runSwitches()
			l.do(fsm.CancelRun{ID: "f1"})
			l.now += perTerm
			l.do(fsm.RecordRequest{})
			l.restart()
			l.term++
			l.now += skew
			l.do(fsm.RecordRequest{})
			l.now += perTerm
			l.do(withServers("f2", "default", fsm.Planned))
			equal(t, "inherited servers", len(l.lastRun().Servers), want)
		}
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
	l.runIs(fsm.RunStopped, stepIn("mail", fsm.StepFailed))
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
	l.runIs(fsm.RunStopped, stepIn("move", fsm.StepFailed))
	equal(t, "the waiting step", l.waitingStep(), "")
}
