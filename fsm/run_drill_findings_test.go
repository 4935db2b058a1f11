package fsm_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// damaged returns a log in which a drill has found the replica of v at site-b faulty.
func damaged(t *testing.T) *log {
	t.Helper()
	l := drillable(t)
	l.volume("v", true)
	l.do(askDrill("d", fsm.DrillOptions{}))
	l.endsDrill("it differs")
	return l
}

func TestG17_FindingStaysUntilTheReplicaPasses(t *testing.T) {
	t.Parallel()
	l := damaged(t)
	planned := fsm.RequestFailover{ID: "planned", Cluster: dev, Target: "site-b", Mode: fsm.Planned}
	l.failsOver("f", "site-c")
	l.s = restored(t, l.s)
	l.conflict(planned, fsm.ReplicaSuspect)
	equal(t, "the failed drill", l.s.Standing(new(l.cluster(dev)), "site-b").Failed, "d")
	l.do(askDrill("again", fsm.DrillOptions{}))
	l.endsDrill("")
	l.do(planned)
}

func TestOnlyAPlannedFailoverMendsAFinding(t *testing.T) {
	t.Parallel()
	for mode, left := range map[fsm.Mode]int{fsm.Planned: 0, fsm.Forced: 1} {
		l := damaged(t)
		mends := fsm.Abilities{Ancestry: true}
		l.do(fsm.ReportAbilities{Host: n1, Abilities: mends}, fsm.ReportAbilities{Host: n2, Abilities: mends},
			fsm.RequestFailover{ID: "f", Cluster: dev, Target: "site-b", Mode: mode})
		l.drain("f")
		l.assign("f", n1)
		l.claim("f")
		l.do(l.completed("f", 0))
		equal(t, fmt.Sprint("findings after a failover that was ", mode), len(l.s.SuspectsOf("v")), left)
	}
}

func TestDrillFromBeforeTwoFailoversDoesNotCount(t *testing.T) {
	t.Parallel()
	for _, moves := range []func(l *log, id, site string){func(l *log, id, site string) { l.failsOver(id, site) }, (*log).groupFailsOver} {
		l := promised(t)
		l.replicationGroup("g1", "v")
		l.do(askDrill("d", fsm.DrillOptions{}))
		l.endsDrill("")
		equal(t, "passed", l.standing().Passed, "d")
		moves(l, "there", "site-b")
		moves(l, "back", "default")
		equal(t, "passed", l.standing().Passed, "")
		l.do(fsm.ScheduleDrill{Host: n1, ID: "next", Target: "site-b"})
	}
}

func TestGroupAtAnotherSiteIsDrilledAtTheSiteInUse(t *testing.T) {
	t.Parallel()
	l := promised(t)
	l.volume("stays", true)
	l.replicationGroup("g1", "v")
	l.groupFailsOver("f", "site-b")
	l.refused(askDrill("d", fsm.DrillOptions{Group: "g1"}), fsm.ErrInvalid)
	l.do(fsm.ScheduleDrill{Host: n1, ID: "d", Target: "default"})
	volumes, _ := l.s.DrillScope(dev, "default", fsm.DrillOptions{})
	equalList(t, "volumes", volumes, "v")
	l.endsDrill("it differs")
	l.do(fsm.ReportPromise{Host: n1, BackendID: "default", Breach: fsm.BreachFailed, Broken: true})
	equal(t, "failed", l.standing().Failed, "d")
}

func TestG19_DrillThatCannotCleanUpTakesTurnsWithOthers(t *testing.T) {
	t.Parallel()
	l := drillable(t)
	type owedStep struct{ drill, step string }
	owed := func() (steps []owedStep) {
		l.assignSteps()
		l.now += hour / 6 // longer than any pause
		l.assignSteps()
		for _, s := range slices.Concat(l.s.StepsOf(n1), l.s.StepsOf(n2)) {
			steps = append(steps, owedStep{drill: s.Task.Run, step: s.Task.Name})
		}
		return steps
	}
	l.do(askDrill("lost", fsm.DrillOptions{}))
	l.copiesFor("the site is absent")
	l.runsStep("forecast")
	l.do(fsm.EndStep{Task: l.claimStep("clean"), Failed: true})
	l.conflict(askDrill("again", fsm.DrillOptions{}), fsm.DrillOpen)
	owed()
	cleaning := l.claimStep("clean")
	l.do(fsm.RequestDrill{ID: "other", Cluster: dev, Target: "site-c"})
	equalList(t, "beside a running clean-up", owed(), owedStep{drill: "lost", step: "clean"})
	l.do(fsm.EndStep{Task: cleaning, Failed: true})
	equalList(t, "after it", owed(), owedStep{drill: "other", step: "copy"})
	l.copiesFor("")
	l.runsStep("forecast")
	for range 2 {
		owed()
		l.runsStep("clean")
	}
	equal(t, "open drills", len(l.s.OpenDrills(dev)), 0)
}
