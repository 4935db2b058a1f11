package preflight_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestOutlookOfTheSites(t *testing.T) {
	t.Parallel()
	cannotClose := &preflight.ReachError{Gap: preflight.CannotClose, Site: "default"}
	away := &preflight.ReachError{Gap: preflight.CannotOpen, Site: "site-b"}
	underWay := &fsm.Refusal{Reason: fsm.FailoverAbortable, Args: []string{"f17"}}
	for name, tc := range map[string]struct {
		spoil           func(*scene)
		states          string
		planned, forced error // why a failover to the target cannot work
	}{
		"all is well":        {func(*scene) {}, "working following", nil, nil},
		"one member fails":   {func(s *scene) { s.report(hosts[0], "no route") }, "working following", nil, nil},
		"the link is down":   {func(s *scene) { s.target.Healthy = false }, "working behind", nil, nil},
		"the target is away": {func(s *scene) { s.target.Reachable = false }, "working away", away, away},
		"an old measurement": {func(s *scene) { s.Now = s.Now.Add(time.Hour) }, "working unknown", nil, nil},
		"the site is lost":   {(*scene).lose, "lost standby", cannotClose, nil},
		"the site is full": {func(s *scene) {
			s.lose()
			s.target.SourceAnswers = true
		}, "failing behind", nil, nil},
		"both are lost":   {func(s *scene) { s.lose(); s.target.Reachable = false }, "lost away", away, away},
		"no member is up": {func(s *scene) { clear(s.Live) }, "unknown following", preflight.ErrNoLiveMember, preflight.ErrNoLiveMember},
		"no leader":       {func(s *scene) { s.Live = nil }, "working following", preflight.ErrNoLeader, preflight.ErrNoLeader},
		"lost with the leader": {func(s *scene) {
			s.loseUnreported()
			s.Live = nil
		}, "lost standby", preflight.ErrNoLeader, preflight.ErrNoLeader},
		"lost with a member": {
			func(s *scene) { s.loseUnreported(); s.report(hosts[0], "no route"); s.Live[hosts[1]] = false },
			"lost standby", cannotClose, nil,
		},
		"a member is stuck": {
			func(s *scene) { s.do(fsm.ReportStuck{Host: hosts[0], Stuck: true}) },
			"working following", preflight.ErrStuckMember, preflight.ErrStuckMember,
		},
		"a failover is under way": {
			func(s *scene) { s.do(fsm.RequestFailover{ID: "f17", Cluster: cluster, Mode: fsm.Forced}) },
			"working following", underWay, underWay,
		},
	} {
		s := newScene(t)
		tc.spoil(s)
		primary, target := s.survey()
		if got := fmt.Sprint(primary.State, " ", target.State); got != tc.states {
			t.Errorf("%s: got %s, want %s", name, got, tc.states)
		}
		if !isObstacle(target.Planned, tc.planned) || !isObstacle(target.Forced, tc.forced) {
			t.Errorf("%s: got %v and %v, want %v and %v", name, target.Planned, target.Forced, tc.planned, tc.forced)
		}
		if primary.Planned == nil || primary.Forced == nil {
			t.Errorf("%s: the site in use is offered as a target", name)
		}
	}
}

// isObstacle is like errors.Is, but compares the facts of a site out of reach, and a refusal's reason and first arguments.
func isObstacle(err, want error) bool {
	if gap, ok := errors.AsType[*preflight.ReachError](want); ok {
		got, ok := errors.AsType[*preflight.ReachError](err)
		return ok && got.Gap == gap.Gap && got.Site == gap.Site
	}
	if refusal, ok := errors.AsType[*fsm.Refusal](want); ok {
		got, ok := errors.AsType[*fsm.Refusal](err)
		return ok && got.Reason == refusal.Reason && slices.Equal(got.Args[:min(len(got.Args), len(refusal.Args))], refusal.Args)
	}
	return errors.Is(err, want)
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
