package preflight_test

import (
	"errors"
	"slices"
	"strings"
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

func (s *scene) forcedPlanSays(group, target, want string) {
	s.t.Helper()
	r := preflight.Try(s.state, fsm.RequestFailover{Cluster: cluster, Group: group, Target: target, Mode: fsm.Forced})
	if got := linesOf(s.t, preflight.NewPlan(s.state, r, s.Evidence)); !strings.Contains(got, want) {
		s.t.Errorf("got\n%swant %q", got, want)
	}
}

func TestPlanNamesItsDoubtsAboutTheCopies(t *testing.T) {
	t.Parallel()
	for want, spoil := range map[string]func(*scene){
		"copies ok": func(s *scene) { s.target.Lag = time.Minute }, // it is only waiting for its turn
		"copies warning: site-c has data that are 59s newer": func(s *scene) { s.target.Lag, s.target.Healthy = time.Minute, false },
		"copies warning: site-c may have newer data":         func(s *scene) { *s.target = preflight.Measurement{BackendID: "site-b", At: s.Now, Lag: -1} },
		"copies warning: the storage cannot tell":            func(s *scene) { s.do(fsm.ReportAbilities{Host: hosts[1]}) },
		"copies warning: someone has switched 1 volume": func(s *scene) {
			s.create(fsm.Volume{ID: "v", Replicated: true})
			s.target.Strays = []preflight.Stray{{VolumeID: "v", Site: "default"}, {VolumeID: "deleted", Site: "default"}}
		},
	} {
		s := threeSites(t)
		spoil(s)
		s.forcedPlanSays("", "site-b", want)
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
	s.forcedPlanSays("g", "default", "replication warning: group g at site-b: the driver cannot tell")
	s.target.Groups = []preflight.GroupMeasurement{
		{Group: "g", BackendID: "default", Lag: -1, Error: "the daemon is down"}, {Group: "g", BackendID: "site-c", Healthy: true, Lag: time.Hour},
	}
	s.forcedPlanSays("g", "default", "replication warning: group g at site-b: the target is not replicating: the daemon is down")
	s.forcedPlanSays("", "site-c", "replication warning: group g at site-b: the target is replicating, but is 1h0m0s behind")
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
