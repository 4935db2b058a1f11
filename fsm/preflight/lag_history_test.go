package preflight_test

import (
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestTheLagHistoryAndTheRPOAlertAgree(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for name, tc := range map[string]struct {
		measured preflight.Measurement
		state    preflight.LagState
		peak     time.Duration
		alerts   bool
	}{
		"within":                   {preflight.Measurement{Reachable: true, Healthy: true, Lag: s}, preflight.LagOK, s, false},
		"over":                     {preflight.Measurement{Reachable: true, Healthy: true, Lag: 11 * s}, preflight.LagOver, 11 * s, true},
		"unreachable":              {preflight.Measurement{Lag: -1}, preflight.LagInterrupted, -1, true},
		"unreachable, with a lag":  {preflight.Measurement{Lag: s}, preflight.LagInterrupted, -1, true},
		"a driver that cannot say": {preflight.Measurement{Reachable: true, Untold: true, Lag: -1}, preflight.LagUnmeasured, -1, false},
		"the active site is lost":  {preflight.Measurement{Reachable: true, Lag: time.Hour, Contact: fsm.Contact{At: 1, Down: true}}, preflight.LagSourceDown, -1, true},
	} {
		scene := newScene(t)
		if tc.measured.Contact.Down {
			scene.lose()
		}
		cl, _ := scene.state.Cluster(cluster)
		cl.Promise.MaxLoss = 10 * s
		tc.measured.BackendID = "site-b"
		tc.measured.At = scene.Now
		scene.Measured = []preflight.Measurement{tc.measured}

		want := preflight.LagStep{State: tc.state, Peak: tc.peak, MaxLoss: 10 * s}
		if got := preflight.SampleLags(scene.state, &cl, scene.Evidence)["site-b"]; got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
		breaches := preflight.CheckCompliance(scene.state, &cl, scene.Evidence)[0].Breaches
		if slices.Contains(breaches, fsm.BreachLoss) != tc.alerts {
			t.Errorf("%s: got the breaches %v", name, breaches)
		}

		scene.Now = scene.Now.Add(time.Minute)
		if got, sampled := preflight.SampleLags(scene.state, &cl, scene.Evidence)["site-b"]; sampled {
			t.Errorf("%s: an old measurement counts as %+v", name, got)
		}
	}
}

func TestOneMembersBrokenLinkIsNoOutageOfTheSite(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		arrange func(*scene)
		isDown  bool
	}{
		"the other member works":     {func(*scene) {}, false},
		"the other member fails too": {func(s *scene) { s.report(hosts[1], "timeout") }, true},
		"the other member is lost":   {func(s *scene) { s.Live[hosts[1]] = false }, true},
		"no member can report":       {func(s *scene) { s.Live = nil }, true},
	} {
		s := newScene(t)
		s.target.Host = hosts[0]
		s.loseUnreported()
		tc.arrange(s)
		cl, _ := s.state.Cluster(cluster)
		got, sampled := preflight.SampleLags(s.state, &cl, s.Evidence)["site-b"]
		if sampled != tc.isDown || (sampled && got.State != preflight.LagSourceDown) {
			t.Errorf("%s: got %+v, sampled: %t", name, got, sampled)
		}
	}
}
