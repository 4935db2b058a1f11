package preflight_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestPlanWarnsOfABrokenPromise(t *testing.T) {
	t.Parallel()
	for want, spoil := range map[string]func(*scene){
		"promise ok: neither the RPO target":                               func(*scene) {},
		"promise warning: site-b is 2m0s behind, more than the RPO target": func(s *scene) { s.target.Lag = 2 * time.Minute },
		"promise warning: site-b is not replicating":                       func(s *scene) { s.target.Lag, s.target.Healthy = -1, false },
		"promise warning: no drill of site-b has passed, although": func(s *scene) {
			s.create(fsm.Volume{ID: "v", Replicated: true})
			s.aMinuteLater()
		},
		"promise ok: neither the RPO": (*scene).aMinuteLater, // there is nothing to drill
	} {
		s := newScene(t)
		s.do(fsm.FinalizeFormat{Format: fsm.Format})
		if got := linesOf(t, s.plan(fsm.Forced)); strings.Contains(got, "promise") {
			t.Errorf("without a promise: got\n%s", got)
		}
		s.do(fsm.ReportAbilities{Host: hosts[0], Abilities: fsm.Abilities{Drill: true}})
		s.do(fsm.SetPromise{Cluster: cluster, Promise: fsm.Promise{MaxLoss: time.Minute, Every: time.Minute}})
		spoil(s)
		if p := s.plan(fsm.Forced); !p.Possible || !strings.Contains(linesOf(t, p), want) {
			t.Errorf("possible: %v, with\n%swant %q", p.Possible, linesOf(t, p), want)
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
