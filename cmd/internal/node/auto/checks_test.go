package auto_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestG22_APolicyRefusesWithTheCause(t *testing.T) {
	t.Parallel()
	lose := func(cmds ...fsm.Command) func(*world) { return func(w *world) { w.do(cmds...); w.loseSite() } }
	for _, c := range []struct {
		state fsm.AutoState
		why   string
		story func(*world)
	}{
		{fsm.AutoDue, "", func(w *world) { w.set(func(t *fsm.AutoTerms) { t.Mode = fsm.AutoAdvise }); w.loseSite() }},
		{fsm.AutoPaused, "is paused", lose(fsm.ArmAuto{Name: policy, Pause: time.Hour})},
		{fsm.AutoRefused, "lockstep cluster thaw c@second", lose(fsm.SetFrozen{Cluster: second, Frozen: true})},
		{fsm.AutoRefused, "no RPO target", lose(fsm.SetPromise{Cluster: first})},
		{fsm.AutoRefused, "cannot stop its driver", lose(fsm.ReportStuck{Host: "a@second", Stuck: true})},
		{fsm.AutoRefused, "has no fence", lose(fsm.AnnounceSteps{Host: "a@second"}, fsm.AnnounceSteps{Host: "b@second"})},
		{fsm.AutoRefused, "can run the fence hook power", lose(fsm.AnnounceSteps{Host: "b@first"})},
		{fsm.AutoRefused, "lacks the capability", lose(fsm.ReportAbilities{Host: "b@first"})},
		{fsm.AutoRefused, "already", func(w *world) { w.set(func(t *fsm.AutoTerms) { t.Target = home }); w.loseSite() }},
		{fsm.AutoRefused, "c@second has answered", func(w *world) { w.lost[0] = true }},
		{fsm.AutoRefused, "has answered a@first", func(w *world) { w.elect(w.b); w.unlinked, w.b.noHome, w.b.cut[0] = true, true, true }},
		{fsm.AutoRefused, "has received a replication heartbeat", func(w *world) { w.a.noHome, w.b.noHome = true, true }},
		{fsm.AutoRefused, "reaches the storage", func(w *world) { w.b.noTarget = true; w.loseSite() }},
		{fsm.AutoRefused, "is full", func(w *world) {
			w.targetFull = true
			w.loseSite()
		}},
		{fsm.AutoRefused, "Nova", func(w *world) { w.noNova = true; w.loseSite() }},
		{fsm.AutoUnready, "Nova is unreachable from", func(w *world) { w.novaSilent = true }},
		{fsm.AutoUnready, "no drill", func(w *world) { w.do(fsm.SetPromise{Cluster: first, Promise: fsm.Promise{MaxLoss: time.Hour}}) }},
		{fsm.AutoReady, "", func(w *world) { w.refuses, w.unlinked = true, true }},
		{fsm.AutoRefused, "has answered a@first", func(w *world) { w.refuses, w.unlinked, w.b.noHome = true, true, true }},
		{fsm.AutoUnready, "three sites", func(w *world) { w.witness.site = target }},
		{fsm.AutoUnready, "too few voters are left", func(w *world) { w.witness.dead = true }},
		{fsm.AutoUnready, "has seen replication heartbeats", func(w *world) { w.unlinked = true; w.pass(11 * time.Minute) }},
		{fsm.AutoRefused, "exceeds the RPO target of 10m", func(w *world) {
			w.unlinked, w.b.noHome = true, true
			w.pass(11 * time.Minute)
			w.loseSite()
			w.b.restart()
			w.witness.restart()
		}},
		{fsm.AutoDisarmed, "restored", func(w *world) {
			w.state, _ = fsm.Recover(w.state, fsm.Recovery{Node: "a", Index: w.state.Index() + 1, At: fsm.TimeOf(w.now)}, fsm.Directory{})
		}},
	} {
		t.Run(c.why, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, first, second)
			c.story(w)
			w.pass(3 * timeout)
			if w.is(c.state, c.why); w.fences > 0 {
				t.Error("it has fenced")
			}
		})
	}
}

func TestAPolicyActsIfNovaIsLostWithTheSite(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first, second)
	w.novaSilent = true
	w.loseSite()
	w.pass(3 * timeout)
	run, _ := w.state.Run(w.policy().Run)
	if run.Failover == "" {
		t.Fatalf("it has not failed over: %+v", w.policy().Verdict)
	}
	if evidence := fmt.Sprint(*run.Auto); !strings.Contains(evidence, "Nova is unreachable too") {
		t.Errorf("the evidence does not say that Nova was unchecked: %s", evidence)
	}
}

func (w *world) reach(stage fsm.AutoStage) {
	w.Helper()
	for end := w.now.Add(time.Hour); w.state.AutoStage(policy) != stage; w.pass(tick) {
		if w.now.After(end) {
			w.Fatalf("it does not get to %q: %+v", stage, w.policy())
		}
	}
}

func (w *world) failFenceOnce() {
	w.Helper()
	w.noFence = true
	w.reach(fsm.AutoFencing)
	w.noFence = false
}

func TestG22_APolicyEvaluatesAgainBeforeEachStep(t *testing.T) {
	t.Parallel()
	const nothing, fenced, all = "0 []", "1 []", "1 [c@first c@second]"
	stick := func(w *world) { w.do(fsm.ReportStuck{Host: "a@second", Stuck: true}) }
	withoutQuorum := func(w *world) { w.witness.dead = true; w.pass(time.Hour); w.heal() }
	for name, c := range map[string]struct {
		at    fsm.AutoStage
		event func(*world)
		want  string
	}{
		"the site stays lost":                  {fsm.AutoOpened, func(*world) {}, all},
		"it returns before the fence":          {fsm.AutoOpened, (*world).heal, nothing},
		"it returns after the fence":           {fsm.AutoFenced, (*world).heal, all},
		"an operator cancels":                  {fsm.AutoOpened, func(w *world) { w.do(fsm.CancelRun{ID: w.policy().Run, By: "operator"}) }, nothing},
		"the fence fails":                      {fsm.AutoOpened, func(w *world) { w.failFenceOnce() }, "2 [c@first c@second]"},
		"it returns after a failed fence":      {fsm.AutoOpened, func(w *world) { w.failFenceOnce(); w.heal() }, fenced},
		"the target is lost":                   {fsm.AutoFenced, func(w *world) { w.b.noTarget = true }, fenced},
		"a member gets stuck before the fence": {fsm.AutoOpened, stick, nothing},
		"a member gets stuck after the fence":  {fsm.AutoFenced, stick, "1 [c@first]"},
		"the fence gets old":                   {fsm.AutoFenced, withoutQuorum, fenced},
		"the fence gets old for one cluster": {fsm.AutoFenced, func(w *world) {
			stick(w)
			w.pass(31 * time.Minute)
			w.do(fsm.ReportStuck{Host: "a@second"})
		}, "2 [c@first c@second]"},
		"the other cluster is back by then": {fsm.AutoFenced, func(w *world) {
			stick(w)
			w.pass(31 * time.Minute)
			w.lost[0] = false
			w.unlinked = true
			w.do(fsm.ReportStuck{Host: "a@second"})
		}, "1 [c@first]"},
		"the verdict gets old":   {fsm.AutoOpened, func(w *world) { w.pass(tick); withoutQuorum(w) }, nothing},
		"the claim commits late": {fsm.AutoOpened, func(w *world) { w.pass(tick); w.disk = tick; w.pass(tick); withoutQuorum(w) }, nothing},
		"an operator pauses":     {fsm.AutoOpened, func(w *world) { w.pass(tick); w.do(fsm.ArmAuto{Name: policy, Pause: time.Hour}) }, nothing},
		"a pause overtakes the verdict": {fsm.AutoIdle, func(w *world) {
			w.pass(timeout)
			w.disk = 2 * tick
			w.pass(tick)
			w.disk = 0
			w.do(fsm.ArmAuto{Name: policy, Pause: time.Hour})
			if w.pass(timeout); w.policy().Run != "" {
				w.Error("a run was opened")
			}
		}, nothing},
		"a retry comes after its return": {fsm.AutoOpened, func(w *world) {
			w.failFenceOnce()
			w.heal()
			w.pass(timeout)
			w.do(fsm.RetryRun{ID: w.policy().Run, By: "operator"})
		}, fenced},
		"a pause comes between the clusters": {fsm.AutoFenced, func(w *world) { w.pass(tick); w.do(fsm.ArmAuto{Name: policy, Pause: time.Hour}) }, "1 [c@first]"},
		"only the witness hears the target":  {fsm.AutoIdle, func(w *world) { w.a.dead, w.a.cut[1], w.b.cut[0] = false, true, true }, all},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, first, second)
			w.loseSite()
			w.reach(c.at)
			c.event(w)
			if w.pass(5 * timeout); fmt.Sprint(w.fences, w.failovers) != c.want {
				t.Errorf("got %d fences and %v: %+v", w.fences, w.failovers, w.policy().Verdict)
			}
		})
	}
}

func TestG22_APolicyActsAgainOnceItIsArmed(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first, second)
	for round := 1; round <= 2; round++ {
		w.loseSite()
		if w.pass(5 * timeout); w.fences != round || len(w.failovers) != 2*round {
			t.Fatalf("loss %d: got %d fences and %v: %+v", round, w.fences, w.failovers, w.policy().Verdict)
		}
		w.heal()
		w.pass(timeout)
		w.is(fsm.AutoDisarmed, "has acted")
		w.do(fsm.ArmAuto{Name: policy})
		w.pass(timeout)
		w.is(fsm.AutoReady, "")
	}
}

func TestAPolicySaysThatItsSiteIsBackAfterAFailedFence(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first, second)
	w.noFence = true
	w.loseSite()
	w.pass(3 * timeout)
	w.is(fsm.AutoActing, "")
	failed := w.policy().Verdict
	w.heal()
	w.pass(timeout)
	w.is(fsm.AutoRefused, "answers again")
	if back := w.policy().Verdict; failed.StoppedAtFence() || failed.Fails("silent") || !back.StoppedAtFence() || !back.Fails("silent") {
		t.Errorf("no screen can tell these apart: %+v and %+v", failed, back)
	}
	w.do(fsm.RetryRun{ID: w.policy().Run, By: "operator"})
	w.pass(timeout)
	w.is(fsm.AutoRefused, "lockstep history runs cancel "+w.policy().Run)
}

func TestTheFailoverOfAPolicyKnowsTheLastContactBeforeItsFence(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first)
	w.noFence = true
	w.loseSite()
	w.pass(3 * timeout)
	w.heal()
	w.pass(timeout)
	lostAgain := w.now
	w.loseSite()
	w.do(fsm.RetryRun{ID: w.policy().Run, By: "operator"})
	w.pass(3 * timeout)
	if f, _ := w.state.Failover(w.policy().Run); f.Contact.At.Time().Sub(lostAgain).Abs() > tick {
		t.Errorf("the site was lost again at %v, but the last contact is %v", lostAgain, f.Contact.At.Time())
	}
}

func TestG22_APolicyPromotesNoReplicaThatWasKnownToBeFaulty(t *testing.T) {
	t.Parallel()
	for before, fences := range map[time.Duration]int{timeout: 0, 0: 1} {
		w := newWorld(t, first)
		w.faultyReplica()
		if w.pass(before); before > 0 {
			w.is(fsm.AutoUnready, "faulty replica")
			unheard := w.inputs(w.a)
			unheard.Reports = nil
			if why := preflight.ArmingFailures(w.state, w.policy(), unheard); len(why) != 1 || why[0].Fault != preflight.FaultyReplica {
				t.Errorf("arming is refused for %+v", why)
			}
		}
		w.loseSite()
		if w.pass(5 * timeout); w.fences != fences {
			t.Errorf("a drill %v before the loss: got %d fences: %+v", before, w.fences, w.policy().Verdict)
		}
	}
}

// faultyReplica creates a volume, and begins a drill that will find fault with it.
func (w *world) faultyReplica() {
	w.Helper()
	w.finding = "its data differ"
	host := w.a.host(first)
	w.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Host: host, Size: 1, Replicated: true}})
	w.do(fsm.EndOperation{Operation: w.state.Owed(host, 1)[0].ID, Host: host, Epoch: 1},
		fsm.RequestDrill{ID: "again", Cluster: first, Target: target, Options: fsm.DrillOptions{Sample: 1}})
}

func TestArmingNamesTheCausesOfEveryCluster(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first, second)
	w.do(fsm.SetPromise{Cluster: first}, fsm.SetPromise{Cluster: second})
	var unpromised []string
	for _, r := range preflight.ArmingFailures(w.state, w.policy(), w.inputs(w.a)) {
		if r.Fault == preflight.NoPromise {
			unpromised = append(unpromised, r.Cluster)
		}
	}
	if fmt.Sprint(unpromised) != "[c@first c@second]" {
		t.Errorf("got %v", unpromised)
	}
}

func TestG22_APolicyLeavesAClusterToItsOperator(t *testing.T) {
	t.Parallel()
	byHand := fsm.RequestFailover{ID: "by-hand", Cluster: first, Target: target, Mode: fsm.Forced}
	planned := byHand
	planned.Mode, planned.Run = fsm.Planned, &fsm.RunOptions{Servers: true}
	for says, story := range map[string]func(*world){
		"c@first is failing over":            func(w *world) { w.do(byHand) },
		"lockstep history runs show by-hand": func(w *world) { w.do(planned) },
		"c@first is held": func(w *world) {
			w.do(byHand, fsm.Assign{Failover: byHand.ID, Executor: "b@first", Term: w.term}, fsm.Claim{Failover: byHand.ID, Attempt: 1, Host: "b@first"})
			w.do(fsm.GiveUp{Failover: byHand.ID, Attempt: 1, ClaimIndex: w.state.Index(), Term: w.term})
		},
	} {
		w := newWorld(t, first)
		story(w)
		if got := explain.PolicyCheck(w.policy(), preflight.EvaluatePolicy(w.state, w.policy(), w.inputs(w.a)).Results[0], explain.IDs{}); !strings.Contains(got, says) {
			t.Errorf("want %q, got %q", says, got)
		}
	}
}

func TestG22_AStallOrAMinorityTriggersNoFence(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first)
	w.loseSite()
	w.pass(tick)
	w.b.stalled = true
	w.pass(5 * timeout)
	w.b.stalled = false
	if w.pass(tick); w.policy().Run != "" {
		t.Fatal("it acts after two probes")
	}
	var longest time.Duration
	for _, report := range w.inputs(w.b).Reports {
		longest = max(longest, report.UnreachableFor)
	}
	if longest == 0 || longest >= timeout {
		t.Errorf("two probes count as %v without a response, want a part of %v", longest, timeout)
	}
	w.witness.dead = true
	w.pass(timeout)
	if d := preflight.EvaluatePolicy(w.state, w.policy(), w.inputs(w.b)); d.Results[2].Fault != preflight.NoQuorum {
		t.Errorf("got %+v", d)
	}
}

// A refusal is an answer, but no contact that the member has on its disk.
func TestG22_APolicyRemembersAnAnswerThatItsMemberForgets(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first)
	w.refuses, w.unlinked, w.a.noHome = true, true, true
	w.pass(2 * timeout)
	w.b.noHome = true
	w.b.restart()
	w.pass(timeout - tick)
	w.is(fsm.AutoRefused, "has answered b@first")
	if w.pass(timeout); len(w.failovers) != 1 {
		t.Errorf("the failovers after the timeout are %v", w.failovers)
	}
}

func TestAPolicyReportsNoRefusalDuringItsOwnFailover(t *testing.T) {
	t.Parallel()
	w := newWorld(t, first)
	w.slowFailover = true
	w.loseSite()
	w.pass(5 * timeout)
	w.is(fsm.AutoActing, "")

	w.do(fsm.AbortFailover{ID: w.policy().Run})
	w.pass(timeout)
	w.is(fsm.AutoRefused, "has acted")
}

func TestG22_ConsentReplacesOnlyADrillThatTheDriverCannotRun(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		canDrill bool
		consent  []string
		refusal  string
	}{
		"no consent":                  {false, nil, "--accept-no-drill"},
		"consent for another cluster": {false, []string{first}, "--accept-no-drill"},
		"a driver that can drill":     {true, []string{second}, "lockstep drill"},
		"consent":                     {false, []string{second}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, first, second)
			abilities := fsm.Abilities{Testify: true, Drill: c.canDrill}
			w.do(
				fsm.SetPromise{Cluster: second, Promise: fsm.Promise{MaxLoss: time.Hour}}, // the sampled drill no longer counts
				fsm.ReportAbilities{Host: "a@second", Abilities: abilities},
				fsm.ReportAbilities{Host: "b@second", Abilities: abilities},
			)
			w.set(func(t *fsm.AutoTerms) { t.UndrilledClusters = c.consent })
			w.pass(timeout)
			acts := c.refusal == ""
			for _, check := range w.policy().Verdict.Checks {
				if check.Name == "drill" && (check.Passed || check.Unchecked != acts) {
					t.Errorf("the check is %+v", check)
				}
			}

			w.loseSite()
			w.pass(3 * timeout)
			if !acts {
				w.is(fsm.AutoRefused, c.refusal)
			}
			if acted := w.fences == 1 && len(w.failovers) == 2; acted != acts {
				t.Errorf("%d fences, and the failovers %v", w.fences, w.failovers)
			}
		})
	}
}
