package preflight_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestOutlookOfTheSites(t *testing.T) {
	t.Parallel()
	const cannotClose, away = `no member can close site "default" first:`, `no member reaches site "site-b":`
	for name, tc := range map[string]struct {
		spoil           func(*scene)
		states          string
		planned, forced string // a part of why a failover to the target cannot work
	}{
		"all is well":          {func(*scene) {}, "working following", "", ""},
		"one member fails":     {func(s *scene) { s.report(hosts[0], "no route") }, "working following", "", ""},
		"the link is down":     {func(s *scene) { s.target.Healthy = false }, "working behind", "", ""},
		"the target is away":   {func(s *scene) { s.target.Reachable = false }, "working away", away, away},
		"an old measurement":   {func(s *scene) { s.Now = s.Now.Add(time.Hour) }, "working unknown", "", ""},
		"the site is lost":     {(*scene).lose, "lost standby", cannotClose, ""},
		"the site is full":     {func(s *scene) { s.lose(); s.target.SourceAnswers = true }, "failing behind", "", ""},
		"both are lost":        {func(s *scene) { s.lose(); s.target.Reachable = false }, "lost away", away, away},
		"no member is up":      {func(s *scene) { clear(s.Live) }, "unknown following", "no live member", "no live member"},
		"no leader":            {func(s *scene) { s.Live = nil }, "working following", "no leader", "no leader"},
		"lost with the leader": {func(s *scene) { s.loseUnreported(); s.Live = nil }, "lost standby", "no leader", "no leader"},
		"lost with a member": {
			func(s *scene) { s.loseUnreported(); s.report(hosts[0], "no route"); s.Live[hosts[1]] = false },
			"lost standby", cannotClose, "",
		},
		"a member is stuck": {
			func(s *scene) { s.do(fsm.ReportStuck{Host: hosts[0], Stuck: true}) },
			"working following", "power off", "power off",
		},
		"a failover is under way": {
			func(s *scene) { s.do(fsm.RequestFailover{ID: "f17", Cluster: cluster, Mode: fsm.Forced}) },
			"working following", "f17", "f17",
		},
	} {
		s := newScene(t)
		tc.spoil(s)
		primary, target := s.survey()
		if got := fmt.Sprint(primary.State, " ", target.State); got != tc.states {
			t.Errorf("%s: got %s, want %s", name, got, tc.states)
		}
		if !says(target.Planned, tc.planned) || !says(target.Forced, tc.forced) {
			t.Errorf("%s: got %q and %q, want %q and %q", name, explain.Error(target.Planned), explain.Error(target.Forced), tc.planned, tc.forced)
		}
		if primary.Planned == nil || primary.Forced == nil {
			t.Errorf("%s: the site in use is offered as a target", name)
		}
	}
}

func says(err error, part string) bool {
	return (err == nil) == (part == "") && strings.Contains(explain.Error(err), part)
}

func TestLossOfAForcedFailover(t *testing.T) {
	t.Parallel()
	const plain = ", and access to 1 unreplicated volume"
	for want, spoil := range map[string]func(*scene){
		"the writes of the last 1s" + plain: func(*scene) {},
		"the writes of the last 1s before contact was lost, and any since" + plain + ", and up to 1 volume created since the last sync": (*scene).lose,
		"an unknown amount of writes" + plain: func(s *scene) { s.Now = s.Now.Add(time.Hour) },
	} {
		s := newScene(t)
		s.create(fsm.Volume{ID: "plain"})
		s.create(fsm.Volume{ID: "new", Replicated: true})
		spoil(s)
		_, target := s.survey()
		if got := explain.Loss(target.Loss(), explain.IDs{}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAPausedDeploymentIsNeitherLostNorReady(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.do(fsm.FinalizeFormat{Format: fsm.Format})
	s.lose()
	s.do(fsm.BeginExport{})
	s.do(fsm.EndExport{})
	primary, target := s.survey()
	if primary.State != preflight.SiteUnknown || fsm.CodeOf(target.Forced) != fsm.ErrMoving {
		t.Errorf("the site in use is %s, and a failover meets %v", primary.State, target.Forced)
	}
	if err := preflight.Unready(s.state, cluster, "site-b", s.Evidence); fsm.CodeOf(err) != fsm.ErrMoving {
		t.Errorf("the target is not ready because of %v", err)
	}
	cl, _ := s.state.Cluster(cluster)
	svc, _ := s.state.Service(hosts[0])
	if got := preflight.StatusOf(s.state, &cl, &svc, s.Live); got != preflight.Current {
		t.Errorf("a resting member is %s", got)
	}
}
