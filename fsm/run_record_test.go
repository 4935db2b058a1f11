package fsm_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

var fullOffer = fsm.Offer{Nova: true, Steps: []fsm.StepOffer{
	{Name: "flush", Kind: fsm.StepBefore}, {Name: "power", Kind: fsm.StepFence}, {Name: "dns", Kind: fsm.StepAfter},
}}

func withServers(id, target string, mode fsm.Mode) fsm.RequestFailover {
	return fsm.RequestFailover{ID: id, Cluster: dev, Target: target, Mode: mode, Run: &fsm.RunOptions{Servers: true, Enable: true}}
}

// inRun returns a log in which the run f1 has just been opened. Only n1 and n2 can run steps.
func inRun(t *testing.T, mode fsm.Mode) *log {
	t.Helper()
	l := newDeployment(t)
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fullOffer}, fsm.AnnounceSteps{Host: n2, Offer: fullOffer}, withServers("f1", "site-b", mode))
	return l
}

// halted returns a log whose planned run has stopped the server a, and the unfinished step that did.
func halted(t *testing.T) (*log, fsm.StepTask) {
	t.Helper()
	l := inRun(t, fsm.Planned)
	l.runsStep("flush")
	l.runsStep("list", fsm.RunServer{ID: "a", State: fsm.ServerWaiting, Running: true})
	stop := l.claimStep("stop")
	l.do(fsm.ReportServers{Task: stop, Servers: []fsm.RunServer{{ID: "a", State: fsm.ServerStopped, Sent: "shelve"}}})
	return l, stop
}

func (l *log) lastRun() fsm.Run {
	r, _ := l.s.LastRun(dev)
	return r
}

type stepInState struct {
	name  string
	state fsm.StepState
}

func stepIn(name string, state fsm.StepState) stepInState {
	return stepInState{name: name, state: state}
}

// runIs checks the state of the last run, and all its steps that are not waiting, done or cancelled.
func (l *log) runIs(state fsm.RunState, steps ...stepInState) {
	l.tb.Helper()
	l.checkRun(l.lastRun(), state, steps)
}

func (l *log) checkRun(r fsm.Run, state fsm.RunState, steps []stepInState) {
	l.tb.Helper()
	var got []stepInState
	for _, st := range r.Steps {
		if st.State != fsm.StepWaiting && st.State != fsm.StepDone && st.State != fsm.StepCancelled {
			got = append(got, stepIn(st.Name, st.State))
		}
	}
	equal(l.tb, "state of the run", r.State, state)
	equalList(l.tb, "its steps", got, steps...)
}

// assignSteps commits the leader's decisions about steps while some members are gone.
func (l *log) assignSteps(gone ...string) {
	l.tb.Helper()
	for range 3 {
		o := l.sees()
		o.Now -= noon // a real leader counts from its boot
		for _, host := range gone {
			o.Live[host] = false
			o.LeaseExpired[host] = true
		}
		l.do(slices.DeleteFunc(l.s.Plan(o), func(c fsm.Command) bool {
			_, ok := c.(fsm.AssignStep)
			return !ok
		})...)
	}
}

func (l *log) claimStep(name string) fsm.StepTask {
	l.tb.Helper()
	l.assignSteps()
	for _, owed := range slices.Concat(l.s.StepsOf(n1), l.s.StepsOf(n2), l.s.StepsOf(n3)) {
		if owed.Task.Name == name {
			l.do(fsm.ClaimStep{Task: owed.Task})
			return owed.Task
		}
	}
	l.tb.Fatalf("no member owes %s: %+v", name, slices.Collect(l.s.Runs(0))[0])
	return fsm.StepTask{}
}

func (l *log) runsStep(name string, servers ...fsm.RunServer) {
	l.tb.Helper()
	task := l.claimStep(name)
	if len(servers) > 0 {
		l.do(fsm.ReportServers{Task: task, Servers: servers})
	}
	l.do(fsm.EndStep{Task: task, Fenced: []string{"by-" + name}})
}

func (l *log) failsStep(name string) {
	l.tb.Helper()
	l.do(fsm.EndStep{Task: l.claimStep(name), Failed: true, Message: "exit status 1", Fenced: []string{"by-failure"}})
}

// runSwitches completes the failover of the last run.
func (l *log) runSwitches() {
	l.tb.Helper()
	id := l.lastRun().Failover
	l.assign(id, n1)
	l.claim(id)
	l.do(l.completed(id, 0))
	l.tell()
	l.do(fsm.FinishFailover{Failover: id, Attempt: 1, Term: l.term})
	l.settle()
}

// follows applies every command of runs.
func (l *log) follows(format uint8) {
	l.settle()
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fullOffer}, fsm.FollowServers{ID: "r1", Cluster: dev, Options: fsm.RunOptions{LostHosts: []string{"c1"}}})
	l.failsStep("list")
	l.do(fsm.RetryRun{ID: "r1", By: "op"})
	l.runsStep("list", fsm.RunServer{ID: "a", State: fsm.ServerWaiting, Running: true})
	l.runsStep("move", fsm.RunServer{ID: "a", State: fsm.ServerFailed, Way: fsm.WayEvacuate, Sent: "evacuate"})
	l.do(fsm.SkipStep{ID: "r1", By: "op"})
	if format > 6 {
		l.conflict(withServers("r2", "site-c", fsm.Planned), fsm.MoveStrands)
		l.do(fsm.FollowServers{ID: "r2", Cluster: dev})
	} else {
		l.do(withServers("r2", "site-c", fsm.Planned))
	}
	l.do(fsm.CancelRun{ID: "r2", By: "op"})
}

func TestPlannedRunTakesItsStepsInOrder(t *testing.T) {
	t.Parallel()
	l, stop := halted(t)
	l.runIs(fsm.RunRunning, stepIn("stop", fsm.StepRunning))
	l.do(withServers("f1", "site-b", fsm.Planned)) // a repeat
	l.refused(withServers("f1", "site-c", fsm.Planned), fsm.ErrConflict)
	l.refused(withServers("f2", "site-b", fsm.Planned), fsm.ErrConflict)
	l.refused(fsm.FollowServers{ID: "r", Cluster: dev}, fsm.ErrConflict)
	l.refused(fsm.BeginExport{}, fsm.ErrConflict)
	l.refused(fsm.RetryRun{ID: "f1"}, fsm.ErrConflict)
	l.do(fsm.EndStep{Task: stop})
	l.refused(fsm.CancelRun{ID: "f1"}, fsm.ErrFailingOver)
	l.runSwitches()
	l.runsStep("dns")
	equal(t, "disabled", l.cluster(dev).Disabled, true)
	l.runsStep("move", fsm.RunServer{ID: "a", State: fsm.ServerFollowed})
	equal(t, "disabled at the end", l.cluster(dev).Disabled, false)
	var told []string
	for e := range l.s.Events(0) {
		if e.Kind == fsm.KindRun && e.What == fsm.EventStepDone {
			told = append(told, e.Run.Step.Name)
		} else if e.Kind == fsm.KindRun {
			told = append(told, e.What)
		}
	}
	equalList(t, "events", told, "running", "flush", "list", "stop", "failover", "dns", "move", "enable", "done")
}

func TestPlannedRunStopsBeforeItsFailover(t *testing.T) {
	t.Parallel()
	l := inRun(t, fsm.Planned)
	l.failsStep("flush")
	l.runIs(fsm.RunStopped, stepIn("flush", fsm.StepFailed))
	l.do(fsm.SkipStep{ID: "f1"})
	l.runsStep("list", fsm.RunServer{ID: "a", State: fsm.ServerBlocked})
	l.runIs(fsm.RunStopped, stepIn("flush", fsm.StepSkipped), stepIn("list", fsm.StepFailed))
	l.refused(fsm.SkipStep{ID: "f1"}, fsm.ErrConflict)
	l.do(fsm.AbortFailover{ID: "f1"})
	l.runIs(fsm.RunCancelled, stepIn("flush", fsm.StepSkipped), stepIn("list", fsm.StepFailed))
	equal(t, "failover", l.cluster(dev).Failover, "")
}

func TestServersStartWhereTheyWereWithoutASwitch(t *testing.T) {
	t.Parallel()
	l, stop := halted(t)
	l.do(fsm.CancelRun{ID: "f1"}, fsm.CancelRun{ID: "f1"})
	l.runIs(fsm.RunRunning, stepIn("stop", fsm.StepRunning))
	l.do(fsm.EndStep{Task: stop})
	l.runsStep("start")
	l.runIs(fsm.RunCancelled)

	l, stop = halted(t)
	l.replicationGroup("g1")
	l.do(askGroup("other", "g1", "site-b"), fsm.EndStep{Task: stop})
	l.runsStep("start")
	l.runIs(fsm.RunFailed, stepIn("failover", fsm.StepFailed))

	l, stop = halted(t)
	l.do(fsm.EndStep{Task: stop})
	l.do(l.giveUp("f1"))
	l.runIs(fsm.RunRunning, stepIn("failover", fsm.StepFailed), stepIn("start", fsm.StepDue))
}

func TestServersStayOffWhileTheSiteIsInDoubt(t *testing.T) {
	t.Parallel()
	l, stop := halted(t)
	l.do(fsm.EndStep{Task: stop})
	l.assign("f1", n1)
	l.claim("f1")
	l.do(l.giveUp("f1"))
	l.runIs(fsm.RunStopped, stepIn("failover", fsm.StepFailed), stepIn("start", fsm.StepFailed))
	l.ask("f2", "default")
	l.runIs(fsm.RunRunning, stepIn("failover", fsm.StepRunning), stepIn("list", fsm.StepDue)) // no fence, because that site is the target
}

func TestG18_ForcedFailoverBeginsAtOnceAndItsStepsWaitForTheOldRun(t *testing.T) {
	t.Parallel()
	l, stop := halted(t)
	l.ask("f2", "site-b")
	equal(t, "phase", l.failover("f2").Phase, fsm.Draining)
	l.runSwitches()
	l.runIs(fsm.RunRunning)
	equal(t, "unwanted", l.s.StepsOf(stop.Host)[0].Unwanted, true)
	l.refused(fsm.ReportServers{Task: stop}, fsm.ErrStale)
	l.assignSteps(stop.Host)
	old, _ := l.s.Run("f1")
	equal(t, "old run", old.State, fsm.RunSuperseded)
	l.runsStep("list", fsm.RunServer{ID: "a", State: fsm.ServerWaiting})
	equal(t, "server", l.lastRun().Servers[0], fsm.RunServer{ID: "a", State: fsm.ServerWaiting, Running: true, Sent: "shelve", Position: 1})
}

func TestG18_OnlyASuccessfulFenceNamesDeadHosts(t *testing.T) {
	t.Parallel()
	for wait, inherited := range map[fsm.Time][]string{0: {"by-power"}, 3600 * second: nil} {
		l := inRun(t, fsm.Forced)
		l.runIs(fsm.RunRunning, stepIn("failover", fsm.StepRunning), stepIn("power", fsm.StepDue), stepIn("list", fsm.StepDue))
		l.failsStep("power")
		l.runsStep("list", fsm.RunServer{ID: "a", State: fsm.ServerWaiting})
		l.runSwitches()
		l.ask("again", "site-b") // it changes nothing
		l.runsStep("dns")
		l.runsStep("move", fsm.RunServer{ID: "a", State: fsm.ServerBlocked})
		l.runIs(fsm.RunStopped, stepIn("power", fsm.StepFailed), stepIn("move", fsm.StepFailed))
		equal(t, "disabled", l.cluster(dev).Disabled, false)
		l.do(fsm.RetryRun{ID: "f1"})
		l.runIs(fsm.RunRunning, stepIn("power", fsm.StepDue))
		equal(t, "server", l.lastRun().Servers[0].State, fsm.ServerWaiting)
		l.runsStep("power")
		equalList(t, "dead", new(l.lastRun()).DeadHosts(), "by-power")
		l.runsStep("move")
		l.now += wait
		l.do(fsm.FollowServers{ID: "r", Cluster: dev})
		equalList(t, "dead in the next run", new(l.lastRun()).DeadHosts(), inherited...)
		l.failsStep("list")
		l.do(withServers("repeated", "site-b", fsm.Forced))
		equalList(t, "dead after a repeated request", new(l.lastRun()).DeadHosts(), inherited...)
	}
}

func TestG18_StepHasOneMemberAtATime(t *testing.T) {
	t.Parallel()
	l := inRun(t, fsm.Planned)
	l.do(fsm.RegisterNode{Node: fsm.Node{ID: "node2", Site: "site-b"}})
	first := l.claimStep("flush")
	equal(t, "member at the target", first.Host, n2)
	l.refused(fsm.ClaimStep{Task: first}, fsm.ErrStale)
	l.refused(fsm.AssignStep{Task: first, State: fsm.StepAssigned, Term: l.term, To: n1}, fsm.ErrStale)
	l.refused(fsm.AssignStep{Task: first, State: fsm.StepRunning, Term: l.term - 1, To: n1}, fsm.ErrStale)
	l.now += 3600 * second
	silent := l.sees()
	silent.Live[n2] = false
	equal(t, "decisions while its lease may last", len(l.s.Plan(silent)), 0)
	l.assignSteps(n2)
	equal(t, "next member", l.claimStep("flush").Host, n1)
	l.refused(fsm.EndStep{Task: first}, fsm.ErrStale)
}

func TestStepDoesNotWaitForEver(t *testing.T) {
	t.Parallel()
	l := inRun(t, fsm.Planned)
	l.assignSteps(n1, n2)
	l.runIs(fsm.RunRunning, stepIn("flush", fsm.StepDue))
	l.now += 180 * second
	l.term++ // a new leader waits anew
	l.assignSteps(n1, n2)
	l.runIs(fsm.RunRunning, stepIn("flush", fsm.StepDue))
	l.now += 180 * second
	l.assignSteps(n1, n2)
	l.runIs(fsm.RunStopped, stepIn("flush", fsm.StepFailed))
	for range 2 {
		l.do(fsm.RetryRun{ID: "f1"})
		for range 16 {
			l.do(fsm.EndStep{Task: l.claimStep("flush"), Interrupted: true})
		}
		l.assignSteps()
		l.runIs(fsm.RunStopped, stepIn("flush", fsm.StepFailed))
	}
	equal(t, "attempts kept", len(l.lastRun().Steps[0].Attempts), 16)
}

func TestG18_NoStepGoesOnFromAnOutdatedState(t *testing.T) {
	t.Parallel()
	for _, outdate := range []func(*log){
		func(l *log) { l.do(l.upload(backup(t, l.s))) },
		func(l *log) {
			l.index++
			l.s, _ = fsm.Recover(l.s, fsm.Recovery{Node: "node1", Index: l.index, At: l.now}, fsm.Directory{})
		},
		func(l *log) {
			l.do(fsm.ReportSites{Host: n1, Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "B", Epoch: 9, Claim: 9, InUse: true}}})
			l.adoptsWhatIsShown()
		},
	} {
		l, stop := halted(t)
		outdate(l)
		l.do(fsm.EndStep{Task: stop})
		l.runIs(fsm.RunCancelled)
	}
}

func TestLaterFailoverDoesNotStartServersOfLongAgo(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		hours     fsm.Time
		next      fsm.Command
		inherited int
	}{
		{hours: 1, next: withServers("f2", "default", fsm.Planned), inherited: 1},
		{hours: 25, next: withServers("f2", "default", fsm.Planned), inherited: 0},
		{hours: 25, next: fsm.FollowServers{ID: "r", Cluster: dev}, inherited: 1},
	} {
		l, stop := halted(t)
		l.do(fsm.EndStep{Task: stop})
		l.runSwitches()
		l.do(fsm.CancelRun{ID: "f1"})
		l.now += tc.hours * 3600 * second
		l.do(tc.next)
		equal(t, fmt.Sprintf("servers of %T after %d hours", tc.next, tc.hours), len(l.lastRun().Servers), tc.inherited)
	}
}

func TestRunsAreOpenedOnlyIfNeededAndFewAreKept(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.refused(fsm.FollowServers{ID: "r", Cluster: dev}, fsm.ErrConflict)
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fsm.Offer{Nova: true}})
	l.failsOver("f1", "site-b")
	equal(t, "run of a plain failover", l.lastRun().ID, "")
	for i := range 20 {
		l.do(fsm.FollowServers{ID: fmt.Sprint(i), Cluster: dev}, fsm.CancelRun{ID: fmt.Sprint(i)})
	}
	equal(t, "runs", len(slices.Collect(l.s.Runs(0))), 16)
}

func TestStepThatOnlySomeMembersHaveKeepsItsPlace(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	more := fsm.Offer{Steps: slices.Concat([]fsm.StepOffer{{Name: "warn", Kind: fsm.StepBefore}}, fullOffer.Steps)}
	l.do(fsm.AnnounceSteps{Host: n1, Offer: fullOffer}, fsm.AnnounceSteps{Host: n2, Offer: more}, withServers("f1", "site-b", fsm.Planned))
	equal(t, "member", l.claimStep("warn").Host, n2)
}

func TestDemotedNodeIsTheLastChoiceForServers(t *testing.T) {
	t.Parallel()
	l := inRun(t, fsm.Forced)
	l.do(fsm.RegisterNode{Node: fsm.Node{ID: "node1", Site: "site-b"}}, fsm.SetVote{Node: "node1", Vote: fsm.VoteNever})
	equal(t, "member", l.claimStep("list").Host, n2)
}

func TestMemberHasTimeToClaimItsStep(t *testing.T) {
	t.Parallel()
	l := inRun(t, fsm.Planned)
	l.assignSteps()
	l.now += 179 * second
	l.assignSteps()
	equal(t, "attempt", l.lastRun().Steps[0].Attempt, 1)
	l.now += second
	equal(t, "next member", l.claimStep("flush").Host, n2)
}
