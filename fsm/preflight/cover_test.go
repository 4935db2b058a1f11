package preflight_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// wantCover compares the cause of a volume, its site and its words with the start of a text.
func (s *scene) wantCover(id, want string) {
	s.t.Helper()
	cl, _ := s.state.Cluster(cluster)
	v, _ := s.state.Volume(id)
	e := preflight.NewCover(s.state, s.state, &cl, s.Evidence).Best(&v)
	words, detail := explain.Exposure(e, explain.IDs{})
	if got := "(" + string(e.Cause) + ") " + e.Site + ": " + words + ": " + detail; !strings.HasPrefix(got, want) || (words == "") != (e.Cause == "") {
		s.t.Errorf("got %q, want %q", got, want)
	}
}

// force commits a forced failover to site-b, in which some volumes fail.
func (s *scene) force(failed ...fsm.VolumeResult) {
	s.do(fsm.RequestFailover{ID: "f", Cluster: cluster, Mode: fsm.Forced})
	s.do(fsm.Assign{Failover: "f", Executor: hosts[0]})
	s.do(fsm.Claim{Failover: "f", Attempt: 1, Host: hosts[0]})
	claim := s.state.Index()
	s.do(fsm.StageResults{Failover: "f", Attempt: 1, ClaimIndex: claim, Results: failed})
	s.do(fsm.FailoverCompleted{Failover: "f", Attempt: 1, ClaimIndex: claim, Results: uint64(len(failed)), OldSite: fsm.OldSiteClosed})
}

func TestCoverNamesWhyAVolumeIsNotProtected(t *testing.T) {
	t.Parallel()
	promise := func(loss, lag time.Duration) func(*scene) {
		return func(s *scene) {
			s.do(fsm.SetPromise{Cluster: cluster, Promise: fsm.Promise{MaxLoss: loss}})
			s.target.Lag = lag
		}
	}
	for _, tt := range []struct {
		want  string
		spoil func(*scene)
	}{
		{"() site-b", func(*scene) {}},
		{"() site-b", promise(10*time.Minute, 10*time.Minute)},
		{"(lag) site-b: site-b is further behind than the RPO target of 2s: a forced failover loses the writes of the last 3s", promise(2*time.Second, 3*time.Second)},
		{"(lag) site-b: site-b is further behind than 5m", promise(0, 6*time.Minute)},
		{"(target_lost)", func(s *scene) { s.target.Reachable = false }},
		{"(not_following)", func(s *scene) { s.target.Healthy = false }},
		{"(replica_error)", func(s *scene) {
			s.target.Healthy, s.target.Unhealthy, s.target.Error = false, 1, "volume-v1: split-brain"
		}},
		{"(some_replicas)", func(s *scene) {
			s.target.Healthy, s.target.Unhealthy, s.target.Error = false, 1, "volume-v2: split-brain"
		}},
		{"(switched)", func(s *scene) { s.target.Strays = []preflight.Stray{{VolumeID: "v1", Site: "default"}} }},
		{"(source_lost)", (*scene).lose},
		{"(source_lost_unsure)", func(s *scene) { s.lose(); s.target.Lag = -1 }},
		{"(replicas_missing)", func(s *scene) { s.target.Counted = 1 }},
		{"() site-b", func(s *scene) { s.create(fsm.Volume{ID: "new", Replicated: true}) }},
		{"(never_copied)", func(s *scene) { s.lose(); s.target.Lag = 2 * time.Hour }},
		{"(no_failover) site-b: a failover to site-b cannot work now: no live member", func(s *scene) { clear(s.Live) }},
		{"(no_leader)", func(s *scene) { s.Live = nil }},
		{"(not_measured)", func(s *scene) { s.Measured = nil }},
		{"(not_measured)", func(s *scene) { s.Now = s.Now.Add(time.Minute) }},
		{"(driver_silent)", func(s *scene) { s.target.Untold = true }},
		{"(driver_silent)", func(s *scene) { s.target.Lag = -1 }},
		{"(not_reprotected) default", func(s *scene) { s.force() }},
		{"(left_behind) default", func(s *scene) { s.force(fsm.VolumeResult{VolumeID: "v1", Failed: true}) }},
	} {
		s := newScene(t)
		s.do(fsm.FinalizeFormat{Format: fsm.Format})
		s.create(fsm.Volume{ID: "v1", Replicated: true})
		s.create(fsm.Volume{ID: "v2", Replicated: true})
		s.create(fsm.Volume{ID: "plain"})
		s.target.Counted = 2
		s.Now = s.Now.Add(time.Hour)
		s.aMinuteLater()
		tt.spoil(s)
		s.wantCover("v1", tt.want)
	}
}

func TestARetypedVolumeIsProtectedOnlyAfterASync(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.do(fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "t", ExtraSpecs: []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}}}})
	s.create(fsm.Volume{ID: "v"})
	s.aMinuteLater()
	s.wantCover("v", "(unreplicated)")
	s.do(fsm.RetypeVolume{ID: "v", Type: "t"})
	s.do(fsm.EndOperation{Operation: s.state.Owed(hosts[0], 1)[0].ID, Host: hosts[0], Epoch: 1})
	s.wantCover("v", "(unsynced)")
	s.aMinuteLater()
	s.wantCover("v", "(unsynced)")
	s.do(fsm.ConfirmReplicas{Host: hosts[0], Epoch: 1, Site: "site-b", BeganIn: s.state.Index(), Volumes: []string{"v"}})
	s.wantCover("v", "() site-b")
}

func TestAGroupElsewhereIsCoveredByItsOwnBestTarget(t *testing.T) {
	t.Parallel()
	s := groupAtSiteB(t)
	s.aMinuteLater()
	s.Measured[1].At = s.Now
	s.wantCover("v", "(driver_silent)")
	s.target.Groups = []preflight.GroupMeasurement{{Group: "g", BackendID: "default"}, {Group: "g", BackendID: "site-c"}}
	s.wantCover("v", "(group_elsewhere) default")
	s.target.Groups[1].Healthy = true
	s.wantCover("v", "() site-c")
	s.target.Groups[0].Healthy = true
	s.wantCover("v", "() default")
}
