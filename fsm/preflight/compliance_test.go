package preflight_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestPlanWarnsOfABrokenPromise(t *testing.T) {
	t.Parallel()
	kept := checkWith("promise", preflight.Passed, func(c preflight.Compliance) bool { return len(c.Breaches) == 0 && c.Passed == "" })
	broken := func(breach fsm.Breach, lag time.Duration) expectation {
		return checkWith("promise", preflight.Warning, func(c preflight.Compliance) bool {
			return c.Target == "site-b" && slices.Equal(c.Breaches, []fsm.Breach{breach}) && c.Lag == lag && c.BrokenReplicas == 0 && c.Passed == ""
		})
	}
	for _, tc := range []struct {
		want  expectation
		spoil func(*scene)
	}{
		{kept, func(*scene) {}},
		{broken(fsm.BreachLoss, 2*time.Minute), func(s *scene) { s.target.Lag = 2 * time.Minute }},
		{broken(fsm.BreachLoss, -1), func(s *scene) {
			s.target.Lag = -1
			s.target.Healthy = false
		}},
		{broken(fsm.BreachOverdue, time.Second), func(s *scene) {
			s.create(fsm.Volume{ID: "v", Replicated: true})
			s.aMinuteLater()
		}},
		{kept, (*scene).aMinuteLater}, // there is nothing to drill
	} {
		s := newScene(t)
		s.do(fsm.FinalizeFormat{Format: fsm.Format})
		if got := linesOf(t, s.plan(fsm.Forced)); strings.Contains(got, "promise") {
			t.Errorf("without a promise: got\n%s", got)
		}
		s.do(fsm.ReportAbilities{Host: hosts[0], Abilities: fsm.Abilities{Drill: true}})
		s.do(fsm.SetPromise{Cluster: cluster, Promise: fsm.Promise{MaxLoss: time.Minute, Every: time.Minute}})
		tc.spoil(s)
		p := s.plan(fsm.Forced)
		wantIn(t, p, tc.want)
		if !p.Possible {
			t.Errorf("the plan is impossible, with\n%s", linesOf(t, p))
		}
	}
}

func TestAfterASwitchThePromiseAwaitsASiteUntilItFollows(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change  func(*scene)
		awaited bool
	}{
		"follows":          {func(*scene) {}, false},
		"cannot tell":      {func(s *scene) { s.target.Healthy, s.target.Untold = false, true }, false},
		"not measured yet": {func(s *scene) { s.Measured = nil }, true},
		"never measured":   {func(s *scene) { s.Measured = nil; s.aMinuteLater() }, false},
		"lost":             {func(s *scene) { s.target.Reachable = false; s.aMinuteLater() }, true},
		"still copies":     {func(s *scene) { s.target.Healthy = false; s.aMinuteLater() }, true},
	} {
		s := newScene(t)
		cl, _ := s.state.Cluster(cluster)
		cl.SwitchedAt, cl.Promise.Every = fsm.TimeOf(s.Now), time.Minute
		c.change(s)
		if got := preflight.CheckCompliance(s.state, &cl, s.Evidence)[0].Awaited; got != c.awaited {
			t.Errorf("%s: awaited: %v", name, got)
		}
	}
}
