package fsm_test

import (
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

var bootOffer = fsm.Offer{Steps: []fsm.StepOffer{{Name: "boot", Kind: fsm.StepDrill}}}

func canDrill(host string) fsm.Command {
	return fsm.ReportAbilities{Host: host, Abilities: fsm.Abilities{Drill: true}}
}

func askDrill(id string, o fsm.DrillOptions) fsm.RequestDrill {
	return fsm.RequestDrill{ID: id, Cluster: dev, Target: "site-b", Options: o}
}

// drillable returns a log in which n1 and n2 can drill.
func drillable(t *testing.T) *log {
	t.Helper()
	l := newDeployment(t)
	l.tell()
	l.do(canDrill(n1), canDrill(n2))
	return l
}

func (l *log) lastDrill() fsm.Run { return slices.Collect(l.s.Drills(dev))[0] }

func (l *log) drillIs(state fsm.RunState, steps ...stepInState) {
	l.tb.Helper()
	l.checkRun(l.lastDrill(), state, steps)
}

// copiesFor runs the step that copies. The volume v has the given problem.
func (l *log) copiesFor(problem string) {
	l.tb.Helper()
	task := l.claimStep("copy")
	l.do(fsm.ReportDrill{Task: task, Chosen: 1, Volumes: []fsm.DrilledVolume{{ID: "v", Problem: problem}}}, fsm.EndStep{Task: task})
}

// endsDrill runs a drill that has no programs.
func (l *log) endsDrill(problem string) {
	l.tb.Helper()
	l.copiesFor(problem)
	l.runsStep("forecast")
	l.runsStep("clean")
}

// drills applies every command of drills and promises.
func (l *log) drills() {
	l.tell()
	l.do(canDrill(n1), canDrill(n2), canDrill(n3), fsm.SetPromise{Cluster: dev, Promise: fsm.Promise{MaxLoss: time.Minute, Every: time.Hour, Sample: 5, SetBy: "op"}})
	target := l.s.Standbys(new(l.cluster(dev)))[1]
	l.do(fsm.ScheduleDrill{Host: n1, ID: "d1", Target: target})
	l.endsDrill("its copy differs from it")
	l.do(fsm.ReportPromise{Host: n1, BackendID: target, Breach: fsm.BreachFailed, Broken: true, Reason: "d1 has failed"},
		fsm.RequestDrill{ID: "d2", Cluster: dev, Target: target, Options: fsm.DrillOptions{Keep: time.Hour}, RequestedBy: "op"})
	l.copiesFor("")
	l.do(fsm.ReportDrill{Task: l.claimStep("forecast"), StayingVolumes: fsm.Stragglers{Count: 2, Named: []fsm.Straggler{{ID: "w", Why: "not replicated"}}}})
	l.assignSteps(n1)
	l.do(fsm.CancelRun{ID: "d2", By: "op"}, fsm.AbandonDrill{ID: "d2", By: "op"})
}

func TestDrillTakesItsStepsInOrderAndClosesNoGate(t *testing.T) {
	t.Parallel()
	l := drillable(t)
	before := l.cluster(dev).Epoch
	l.do(fsm.AnnounceSteps{Host: n2, Offer: bootOffer}, askDrill("d", fsm.DrillOptions{Keep: time.Hour}), askDrill("d", fsm.DrillOptions{}))
	l.refused(askDrill("second", fsm.DrillOptions{}), fsm.ErrConflict)
	l.refused(fsm.BeginExport{}, fsm.ErrConflict)
	l.copiesFor("")
	l.volume("during", true)
	l.runsStep("forecast")
	equal(t, "passed before its program", new(l.lastDrill()).Passed(), false)
	l.runsStep("boot")
	keep := l.claimStep("keep")
	equal(t, "kept for", new(l.lastDrill()).KeptUntil().Sub(l.now).Round(time.Minute), time.Hour)
	l.do(fsm.EndStep{Task: keep})
	l.runsStep("clean")
	l.drillIs(fsm.RunDone)
	equal(t, "epoch", l.cluster(dev).Epoch, before)
	var told []string
	for e := range l.s.Events(0) {
		if e.Kind == fsm.KindDrill {
			told = append(told, e.What)
		}
	}
	fiveSteps := slices.Repeat([]string{fsm.EventStepDone}, 5)
	equalList(t, "events", told, slices.Concat([]string{"running"}, fiveSteps, []string{"done"})...)
}

func TestDrillIsRefused(t *testing.T) {
	t.Parallel()
	plain := askDrill("d", fsm.DrillOptions{})
	for want, c := range map[fsm.Reason]struct {
		before []fsm.Command
		ask    fsm.RequestDrill
	}{
		fsm.DrillUnsupported:   {[]fsm.Command{fsm.ReportAbilities{Host: n1}, fsm.ReportAbilities{Host: n2}}, plain},
		fsm.DrillTargetInvalid: {nil, fsm.RequestDrill{ID: "d", Cluster: dev, Target: "default"}},
		fsm.DrillWithoutTarget: {[]fsm.Command{fsm.RegisterService{Host: "node1@bare", Node: "node1"}}, fsm.RequestDrill{ID: "d", Cluster: "node1@bare"}},
		fsm.DrillGroupUnknown:  {nil, askDrill("d", fsm.DrillOptions{Group: "g"})},
		fsm.RuleInvalid:        {nil, askDrill("d", fsm.DrillOptions{Keep: fsm.MaxKeep + 1})},
		fsm.DrillOpen:          {[]fsm.Command{askDrill("first", fsm.DrillOptions{})}, plain},
		fsm.RunOpen:            {[]fsm.Command{fsm.AnnounceSteps{Host: n1, Offer: fullOffer}, withServers("f", "site-b", fsm.Planned)}, plain},
		fsm.DrillWhileFrozen:   {[]fsm.Command{fsm.SetFrozen{Cluster: dev, Frozen: true, Owner: n1}}, plain},
	} {
		l := drillable(t)
		l.do(c.before...)
		equal(t, "reason", facts(t, l.try(c.ask)).Reason, want)
	}
	l := drillable(t)
	l.ask("f", "site-b")
	l.refused(plain, fsm.ErrFailingOver)
	l = drillable(t)
	l.leavesSite(fsm.OldSiteUnreachable)
	equal(t, "reason", l.refusal(fsm.RequestDrill{ID: "d", Cluster: dev, Target: "default"}, fsm.ErrConflict).Reason, fsm.DrillOfAnOldSite)
}

func TestFailedDrillNamesTheVolumeAndKeepsTheCopies(t *testing.T) {
	t.Parallel()
	l := drillable(t)
	l.do(fsm.AnnounceSteps{Host: n1, Offer: bootOffer}, askDrill("d", fsm.DrillOptions{Keep: time.Hour}))
	l.copiesFor("its copy differs from it")
	l.runsStep("forecast")
	l.drillIs(fsm.RunRunning, stepIn("copy", fsm.StepFailed), stepIn("keep", fsm.StepDue))
	l.do(fsm.CancelRun{ID: "d"})
	l.runsStep("clean")
	l.drillIs(fsm.RunFailed, stepIn("copy", fsm.StepFailed))
	const (
		failedVolumes = "1"
		firstVolume   = "v"
		itsProblem    = "its copy differs from it"
	)
	equalList(t, "arguments of the error", l.lastDrill().Error.Args, failedVolumes, firstVolume, itsProblem)
}

func TestG19_CleanUpIsOwedUntilItSucceeds(t *testing.T) {
	t.Parallel()
	l := drillable(t)
	l.do(askDrill("d", fsm.DrillOptions{}))
	task := l.claimStep("copy")
	l.do(fsm.CancelRun{ID: "d"})
	l.assignSteps()
	l.drillIs(fsm.RunRunning, stepIn("copy", fsm.StepRunning)) // it may still make a copy
	l.refused(fsm.ReportDrill{Task: task}, fsm.ErrStale)
	l.refused(fsm.AbandonDrill{ID: "d"}, fsm.ErrConflict)
	l.do(fsm.EndStep{Task: task, Failed: true})
	for range 30 {
		l.failsStep("clean")
		l.assignSteps()
		l.drillIs(fsm.RunRunning, stepIn("clean", fsm.StepDue))
		l.now += 600 * second
	}
	equal(t, "why", new(l.lastDrill()).CleanUpError().Args[0], "exit status 1")
	l.refused(fsm.SkipStep{ID: "d"}, fsm.ErrConflict)
	l.now += 3600 * second
	l.assignSteps(n1, n2)
	l.drillIs(fsm.RunRunning, stepIn("clean", fsm.StepDue))
	l.runsStep("clean")
	l.drillIs(fsm.RunCancelled)
}

func TestOperatorCanGiveUpTheCleanUp(t *testing.T) {
	t.Parallel()
	l := drillable(t)
	l.do(askDrill("d", fsm.DrillOptions{}))
	l.copiesFor("")
	l.runsStep("forecast")
	l.failsStep("clean")
	l.do(fsm.AbandonDrill{ID: "d", By: "op"}, fsm.AbandonDrill{ID: "d"})
	l.drillIs(fsm.RunDone, stepIn("clean", fsm.StepSkipped))
	l.do(askDrill("next", fsm.DrillOptions{}))
}

func TestG19_FailoverEndsADrillAndDoesNotWait(t *testing.T) {
	t.Parallel()
	l := drillable(t)
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fullOffer}, askDrill("d", fsm.DrillOptions{Keep: time.Hour}))
	task := l.claimStep("copy")
	l.do(withServers("f", "site-b", fsm.Forced))
	equal(t, "outcome", l.lastDrill().Outcome, fsm.RunSuperseded)
	l.runIs(fsm.RunRunning, stepIn("failover", fsm.StepRunning), stepIn("power", fsm.StepDue), stepIn("list", fsm.StepDue))
	l.do(fsm.EndStep{Task: task, Interrupted: true})
	l.assignSteps()
	l.drillIs(fsm.RunRunning, stepIn("clean", fsm.StepDue)) // the gates are closed
	l.runSwitches()
	l.runsStep("clean")
	l.drillIs(fsm.RunSuperseded)
}

func TestG19_RestoredDrillCleansUp(t *testing.T) {
	t.Parallel()
	l := drillable(t)
	l.do(askDrill("d", fsm.DrillOptions{Keep: time.Hour}))
	l.copiesFor("")
	l.index++
	l.s, _ = fsm.Recover(restored(t, l.s), fsm.Recovery{Node: "node1", Index: l.index, At: l.now}, fsm.Directory{})
	l.drillIs(fsm.RunRunning, stepIn("clean", fsm.StepDue))
}

func TestDrillWithoutAMemberFailsAndStillCleansUp(t *testing.T) {
	t.Parallel()
	l := drillable(t)
	l.do(askDrill("d", fsm.DrillOptions{}))
	l.assignSteps(n1, n2)
	l.now += 180 * second
	l.assignSteps(n1, n2)
	equal(t, "reason", l.lastDrill().Error.Reason, fsm.DrillWithoutMember)
	l.runsStep("forecast")
	l.assignSteps(n1, n2)
	l.drillIs(fsm.RunRunning, stepIn("copy", fsm.StepFailed), stepIn("clean", fsm.StepDue)) // n3 cannot drill
}

func TestDrillScope(t *testing.T) {
	t.Parallel()
	l := drillable(t)
	l.replicationGroup("g", "grouped")
	l.volume("mirrored", true)
	l.volume("plain", false)
	l.volume("going", true)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "theirs", ProjectID: "q", Size: 1, Host: n1, Replicated: true}})
	l.finishOps(n1)
	l.do(fsm.DeleteVolume{ID: "going", Host: n1}, fsm.CreateVolume{Volume: fsm.Volume{ID: "coming", Size: 1, Host: n1, Replicated: true}})
	for _, tc := range []struct {
		options             fsm.DrillOptions
		replicated, staying []string
	}{
		{replicated: []string{"grouped", "mirrored", "theirs"}, staying: []string{"plain"}},
		{options: fsm.DrillOptions{Project: "q"}, replicated: []string{"theirs"}},
		{options: fsm.DrillOptions{Group: "g"}, replicated: []string{"grouped"}},
	} {
		replicated, staying := l.s.DrillScope(dev, "site-b", tc.options)
		slices.Sort(replicated)
		if !slices.Equal(replicated, tc.replicated) || !slices.Equal(staying, tc.staying) {
			t.Errorf("got replicated %v and staying %v, want %+v", replicated, staying, tc)
		}
	}
}
