package preflight_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// threeSites returns a scene with site-c, and a driver that knows the ancestry of its copies.
func threeSites(t *testing.T) *scene {
	t.Helper()
	s := newScene(t)
	s.do(fsm.FinalizeFormat{Format: fsm.Format})
	for _, host := range hosts {
		s.do(fsm.RegisterService{Host: host, Node: host[:2], Cluster: cluster, Targets: []string{"site-b", "site-c"}})
		s.report(host, "")
	}
	s.do(fsm.ReportAbilities{Host: hosts[0], Abilities: fsm.Abilities{Ancestry: true}})
	s.Measured = append(s.Measured, *s.target)
	s.target, s.Measured[1].BackendID = &s.Measured[0], "site-c"
	return s
}

func (s *scene) wantInForcedPlan(group, target string, want expectation) {
	s.t.Helper()
	r := preflight.Try(s.state, fsm.RequestFailover{Cluster: cluster, Group: group, Target: target, Mode: fsm.Forced})
	wantIn(s.t, preflight.NewPlan(s.state, r, s.Evidence), want)
}

func TestPlanNamesItsDoubtsAboutTheCopies(t *testing.T) {
	t.Parallel()
	doubts := func(holds func(preflight.Copies) bool) expectation {
		return checkWith("copies", preflight.Warning, holds)
	}
	for _, tc := range []struct {
		want  expectation
		spoil func(*scene)
	}{
		{check("copies", preflight.Passed), func(s *scene) { s.target.Lag = time.Minute }}, // it is only waiting for its turn
		{
			doubts(func(c preflight.Copies) bool { return c.Newer == "site-c" && c.NewerBy == 59*time.Second }),
			func(s *scene) {
				s.target.Lag = time.Minute
				s.target.Healthy = false
			},
		},
		{
			doubts(func(c preflight.Copies) bool { return c.Newer == "site-c" && c.NewerBy < 0 }),
			func(s *scene) { *s.target = preflight.Measurement{BackendID: "site-b", At: s.Now, Lag: -1} },
		},
		{
			doubts(func(c preflight.Copies) bool { return !c.Ancestry && c.Newer == "" && c.Strays == 0 }),
			func(s *scene) { s.do(fsm.ReportAbilities{Host: hosts[1]}) },
		},
		{
			doubts(func(c preflight.Copies) bool { return c.Strays == 1 && c.Newer == "" }),
			func(s *scene) {
				s.create(fsm.Volume{ID: "v", Replicated: true})
				s.target.Strays = []preflight.Stray{{VolumeID: "v", Site: "default"}, {VolumeID: "deleted", Site: "default"}}
			},
		},
	} {
		s := threeSites(t)
		tc.spoil(s)
		s.wantInForcedPlan("", "site-b", tc.want)
	}
}

// groupAtSiteB returns three sites, a promise of a minute, and a group g with the volume v.
func groupAtSiteB(t *testing.T) *scene {
	t.Helper()
	s := threeSites(t)
	s.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "t", ExtraSpecs: []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}}})
	s.do(fsm.CreateGroupType{Type: fsm.GroupType{ID: "t", Name: "t", Specs: []fsm.KeyValue{{Key: "group_replication_enabled", Value: "<is> True"}}}})
	s.do(fsm.CreateGroup{Group: fsm.Group{ID: "g", GroupType: "t", VolumeTypes: []string{"t"}, Cluster: cluster}})
	s.create(fsm.Volume{ID: "v", Replicated: true, GroupID: "g"})
	s.do(fsm.SetGroupReplication{ID: "g", Enabled: true})
	s.do(fsm.SetPromise{Cluster: cluster, Promise: fsm.Promise{MaxLoss: time.Minute}})
	s.do(fsm.RequestFailover{ID: "f", Cluster: cluster, Group: "g", Target: "site-b", Mode: fsm.Forced})
	s.do(fsm.Assign{Failover: "f", Executor: hosts[0]})
	s.do(fsm.Claim{Failover: "f", Attempt: 1, Host: hosts[0]})
	s.do(fsm.FailoverCompleted{Failover: "f", Attempt: 1, ClaimIndex: s.state.Index()})
	return s
}

func TestGroupAtAnotherSiteCountsForPlanAndPromise(t *testing.T) {
	t.Parallel()
	s := groupAtSiteB(t)
	ofGroup := func(health preflight.Health, lag time.Duration, problem string) expectation {
		return checkWith("replication", preflight.Warning, func(r preflight.Replication) bool {
			return r.Group.ID == "g" && r.Group.Site == "site-b" && r.Health == health && r.Lag == lag && r.Error == problem
		})
	}
	s.wantInForcedPlan("g", "default", ofGroup(preflight.Untold, -1, ""))
	s.target.Groups = []preflight.GroupMeasurement{
		{Group: "g", BackendID: "default", Lag: -1, Error: "the daemon is down"}, {Group: "g", BackendID: "site-c", Healthy: true, Lag: time.Hour},
	}
	s.wantInForcedPlan("g", "default", ofGroup(preflight.Broken, -1, "the daemon is down"))
	s.wantInForcedPlan("", "site-c", ofGroup(preflight.Follows, time.Hour, ""))
	cl, _ := s.state.Cluster(cluster)
	var broken []string
	for _, p := range preflight.CheckCompliance(s.state, &cl, s.Evidence) {
		if slices.Contains(p.Breaches, fsm.BreachLoss) {
			broken = append(broken, p.Target)
		}
	}
	if !slices.Equal(broken, []string{"default", "site-c"}) {
		t.Errorf("the promise is broken at %v", broken)
	}
}

func TestStrayPreventsOnlyAPlannedFailover(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.create(fsm.Volume{ID: "v", Replicated: true})
	s.target.Strays = []preflight.Stray{{VolumeID: "v", Site: "default", OpenAt: "site-b", Twice: true}}
	if _, target := s.survey(); !errors.Is(target.Planned, preflight.ErrSwitched) || target.Forced != nil || s.plan(fsm.Planned).Possible {
		t.Errorf("planned: %v, forced: %v", target.Planned, target.Forced)
	}
}
