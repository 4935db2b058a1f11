package v1_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestTwoGuardsCannotShareAToken(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "berlin1", Site: "berlin"}})
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	register := func(host, digit string, want int) {
		t.Helper()
		body := obj{"site": "berlin", "token_sha256": strings.Repeat(digit, 64)}
		apitest.WantStatus(t, c.Do(http.MethodPut, "/v1/guards/"+host, body), want)
	}
	register("c1", "1", http.StatusNoContent)
	register("c1", "1", http.StatusNoContent)
	register("c2", "1", http.StatusConflict)
	register("c2", "2", http.StatusNoContent)
}

func TestAHostWithAHarmfulQueueIsReadmittedOnlyOnceThatIsEmpty(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	recoverFromFencedHost(t, n, fsm.RunServer{ID: "web", Host: "c1", State: fsm.ServerFollowed, Tasks: "unheard_of"})
	c := goClient(t, apitest.NewServer(t, n))
	if got := must(c.Guards(t.Context())).HarmfulQueues; !slices.Equal(got, []string{"c1"}) {
		t.Errorf("harmful queues: got %q", got)
	}
	if err := c.ReadmitGuard(t.Context(), "c1"); err == nil || !strings.Contains(err.Error(), "purge_queue compute.c1") {
		t.Errorf("without the caller's word: got %v", err)
	}
	if err := c.ReadmitGuardWithEmptyQueue(t.Context(), "c1"); err != nil {
		t.Errorf("with an empty queue: got %v", err)
	}
}

// recoverFromFencedHost runs a forced failover that fences the host of a server, and reports that server.
func recoverFromFencedHost(t *testing.T, n *apitest.Node, server fsm.RunServer) {
	t.Helper()
	obey := func() {
		g, _ := n.Known().Guard(server.Host)
		n.Do(t, fsm.ReportGuard{Host: g.Host, Version: g.Version, Enforcing: true})
	}
	n.Offer(t)
	n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "vol1", Site: "default"}}, fsm.RegisterNode{Node: fsm.Node{ID: "vol2", Site: "site-b"}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: "vol1@aa", Replicated: true}})
	n.Locate(t)
	n.Do(t, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "v", HostName: server.Host, Status: fsm.AttachAttached}},
		fsm.AddGuard{Host: server.Host, Site: "default", TokenHash: "hash"}, fsm.SetGuardMode{Host: server.Host, Enforce: true})
	obey()

	n.Do(t, fsm.RequestFailover{ID: "f", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced, Run: &fsm.RunOptions{Servers: true}})
	for r, _ := n.Known().Run("f"); r.State == fsm.RunRunning; r, _ = n.Known().Run("f") {
		task := n.ClaimStep(t)
		if task.Kind == fsm.StepFence {
			n.Do(t, fsm.RevokeGuards{Task: task})
			obey()
		}
		if task.Kind == fsm.StepList {
			n.Do(t, fsm.ReportServers{Task: task, Servers: []fsm.RunServer{server}})
		}
		n.Do(t, fsm.EndStep{Task: task})
		n.Finish(t, fsm.OldSiteClosed)
	}
}
