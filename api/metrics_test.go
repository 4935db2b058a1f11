package api_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A target is ready only if nothing that this node knows would stop a failover to it.
func TestTargetIsReadyOnlyIfAFailoverCouldBegin(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		spoil func(t *testing.T, n *apitest.Node, r *api.Replication)
		ready string
	}{
		"nothing is wrong": {func(*testing.T, *apitest.Node, *api.Replication) {}, "1"},
		"unreachable":      {func(_ *testing.T, _ *apitest.Node, r *api.Replication) { r.Reachable = false }, "0"},
		"does not follow":  {func(_ *testing.T, _ *apitest.Node, r *api.Replication) { r.Healthy = false }, "0"},
		"old measurement":  {func(_ *testing.T, _ *apitest.Node, r *api.Replication) { r.At = r.At.Add(-time.Minute) }, "0"},
		"one member is left": {func(_ *testing.T, n *apitest.Node, _ *api.Replication) {
			n.SetUp("vol1@aa", false)
			n.SetUp("vol2@aa", false)
		}, "1"},
		"no member is live": {func(_ *testing.T, n *apitest.Node, _ *api.Replication) {
			for _, host := range []string{"vol1@aa", "vol2@aa", "vol3@aa"} {
				n.SetUp(host, false)
			}
		}, "0"},
		"no driver works": {func(t *testing.T, n *apitest.Node, _ *api.Replication) {
			t.Helper()
			for _, host := range []string{"vol1@aa", "vol2@aa", "vol3@aa"} {
				n.Do(t, fsm.ReportServiceError{Host: host, Error: "no such file"})
			}
		}, "0"},
		"storage is ahead": {func(t *testing.T, n *apitest.Node, _ *api.Replication) {
			t.Helper()
			n.Do(t, fsm.ReportSites{Host: "vol1@aa", Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "b", Epoch: 7, Claim: 70}}})
		}, "0"},
		"cluster is held": {func(t *testing.T, n *apitest.Node, _ *api.Replication) {
			t.Helper()
			n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
			n.Claim(t)
			f, _ := n.Failover()
			n.Do(t, fsm.AttemptEnded{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Error: "timeout"},
				fsm.GiveUp{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Term: 1})
		}, "0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := apitest.NewNode(t)
			r := api.Replication{BackendID: "site-b", Host: "vol1@aa", At: time.Now(), Reachable: true, Healthy: true}
			tt.spoil(t, n, &r)
			s := apitest.NewServer(t, n, func(cfg *api.Config) {
				cfg.Replication = func(cluster string) []api.Replication {
					if cluster != apitest.ClusterAA {
						return nil
					}
					return []api.Replication{r}
				}
			})
			hasMetric(t, apitest.NewClient(t, s), `lockstep_replication_target_ready{backend_id="site-b",cluster="`+apitest.ClusterAA+`",host="vol1@aa"} `+tt.ready)
		})
	}
}

// Two monitors that read the metrics do not count a failover twice. One that ended before
// the process began is not counted at all: the earlier process has done that.
func TestPhasesOfAFailoverAreCountedOnce(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.RequestFailover{ID: "earlier", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	n.Finish(t, fsm.OldSiteClosed)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-c", Mode: fsm.Forced})
	n.Finish(t, fsm.OldSiteClosed)
	for range 2 {
		for _, phase := range []string{"draining", "promoting", "switching"} {
			hasMetric(t, c, `lockstep_failover_phase_duration_seconds_count{cluster="`+apitest.ClusterAA+`",mode="forced",phase="`+phase+`"} 1`)
		}
	}
}

func hasMetric(t *testing.T, c *apitest.Client, want string) {
	t.Helper()
	got := c.Do(http.MethodGet, "/metrics", nil)
	if !strings.Contains(string(got.Body), want+"\n") {
		t.Errorf("no %s in\n%s", want, got.Body)
	}
}

func TestAFencedGuardIsFaultyOnlyWhileItReportsAProblem(t *testing.T) {
	t.Parallel()
	const member = "vol1@files"
	n := apitest.NewNode(t)
	n.Upgraded(t)
	n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "vol1", Site: "default"}}, fsm.RegisterNode{Node: fsm.Node{ID: "vol2", Site: "far"}},
		fsm.RegisterService{Host: member, Node: "vol1", Targets: []string{"far"}})
	hosts := []string{"off", "on-fence-fails", "healthy"}
	for _, host := range hosts {
		n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: host, Size: 1, Host: member, Replicated: true}})
		n.Do(t, fsm.EndOperation{Operation: n.Known().Index(), Host: member, Epoch: 1},
			fsm.CreateAttachment{Attachment: fsm.Attachment{ID: host, VolumeID: host, HostName: host, Status: fsm.AttachAttached}},
			fsm.AddGuard{Host: host, Site: "default", TokenHash: host}, fsm.SetGuardMode{Host: host, Enforce: true})
		n.Do(t, fsm.ReportGuard{Host: host, Version: n.Known().Index(), Enforcing: true})
	}
	task := fsm.StepTask{Run: "f", Step: 1, Kind: fsm.StepFence, Name: fsm.GuardFence}
	n.Do(t, fsm.RequestFailover{ID: "f", Cluster: member, Mode: fsm.Forced}, fsm.AssignStep{Task: task, State: fsm.StepDue, Term: 1, To: member})
	task = n.Known().StepsOf(member)[0].Task
	n.Do(t, fsm.ClaimStep{Task: task}, fsm.RevokeGuards{Task: task})
	n.Do(t, fsm.ReportGuard{Host: "on-fence-fails", Version: n.Known().Index(), Enforcing: true, Problem: "on_fence has failed"})

	s := apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.GuardIsDown = func(host string) bool { return host == "off" }
	})
	hasMetric(t, apitest.NewClient(t, s), "lockstep_guards_faulty 1")
}

func TestASilentGuardIsCountedAsFaulty(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "vol1", Site: "north"}})
	n.Do(t, fsm.AddGuard{Host: "silent", Site: "north", TokenHash: "1"}, fsm.AddGuard{Host: "healthy", Site: "north", TokenHash: "2"})
	s := apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.GuardIsDown = func(host string) bool { return host == "silent" }
	})
	hasMetric(t, apitest.NewClient(t, s), "lockstep_guards_faulty 1")
}
