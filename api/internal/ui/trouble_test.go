package ui_test

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestNoHeadlineIsGreenWhileAClusterIsHeld(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	n.Claim(t)
	f, _ := n.Failover()
	n.Do(t, fsm.GiveUp{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Term: 1})
	b := newBrowser(t, apitest.NewServer(t, n).Handler())
	for _, path := range []string{"/ui", "/ui/failovers", "/ui/attachments"} {
		wantText(t, b.open(path, nil), `class="say bad"`, "split brain")
	}
}

func TestNoPageIsGreenWithoutALeader(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	n.Finish(t, fsm.OldSiteClosed)
	n.LoseLeader()
	b := newBrowser(t, apitest.NewServer(t, n).Handler())
	for _, path := range []string{"/ui", "/ui/failovers", "/ui/failovers/f1", "/ui/nodes", "/ui/auto", "/ui/attachments", "/ui/protection"} {
		wantText(t, b.open(path, nil), `tabindex="-1" class="old"`)
	}
	wantNoText(t, b.open("/ui/attachments", nil), "Every instance is connected")
}

func TestEveryPageCanSayThatItIsNotLive(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.PeerList = []api.Peer{{ID: "vol1", Voter: true, Leader: true, Alive: true}, {ID: "vol2", API: "192.0.2.2:9776", Alive: true}}
	b := newBrowser(t, apitest.NewServer(t, n).Handler())
	for path, remedy := range map[string]string{
		"/ui":         "It continues when that node answers.",
		"/ui/volumes": "Reload it",
	} {
		wantText(t, b.open(path, nil), "This page is not live. It shows what vol1 knew at", remedy, `<a href="http://192.0.2.2:9776/ui">vol2</a>`)
		wantNoText(t, b.open(path, nil), "data-form")
	}
	form := b.open("/ui/clusters/"+apitest.ClusterAA+"/failover", nil)
	wantText(t, form, `id="live" data-form`, "This form is not live. It began with what vol1 knew at")
	wantNoText(t, form, "Reload it")
}

func TestWithoutTheWitnessNoVolumeIsProtected(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	n.PeerList = []api.Peer{
		{ID: "vol1", Site: "default", Voter: true, Alive: true, Leader: true},
		{ID: "vol2", Site: "site-b", Voter: true, Alive: true},
		{ID: "judge", Site: "bonn", Voter: true},
	}
	for _, p := range n.PeerList {
		n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: p.ID, Site: p.Site}})
	}
	n.Do(t, fsm.CreateVolume{Volume: fsm.Volume{ID: "v1", Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true}})
	n.Locate(t)
	b := newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) {
		c.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-b", Host: "vol1@aa", At: time.Now(), Reachable: true, Healthy: true}}
		}
	}).Handler())
	wantText(t, b.open("/ui/clusters/"+apitest.ClusterAA, nil), `class="say warn"`, "but 1 volume is not protected.", `"ready site-b">at risk<`,
		"would leave no quorum: 1 of 3 voters would be up, and a leader needs 2", "Start the agent of judge")
	n.PeerList[2].Alive = true
	wantText(t, b.open("/ui/clusters/"+apitest.ClusterAA, nil), `"volumes">1 of 1 protected<`, `"ready site-b">ready<`)
}
