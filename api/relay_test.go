package api_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The leader does not believe a demoted node when it says what users want. So such a node
// must pass the changes of its users on, with what proves who they are.
func TestDemotedNodePassesChangesOn(t *testing.T) {
	t.Parallel()
	users := apitest.People{"t": {User: "u", Project: apitest.Project, Roles: []string{auth.RoleOperator}}}
	decisions := make(chan api.Decision, 8)
	leader := apitest.NewNode(t)
	url, stop := apitest.Listen(t, apitest.NewServer(t, leader, func(c *api.Config) {
		c.Authenticator, c.Audit = users, func(d api.Decision) { decisions <- d }
	}))
	n := apitest.NewNode(t)
	n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "vol1", API: url}}, fsm.RegisterNode{Node: fsm.Node{ID: "vol9"}})
	s := apitest.NewServer(t, n, func(c *api.Config) {
		c.Peers = api.NewPeerClient(apitest.Deployment, "vol9", nil)
		c.Authenticator = apitest.People{"t": users["t"], "known here alone": users["t"]}
	})
	c := apitest.NewClient(t, s).With("X-Auth-Token", "t")
	const path = "/v3/" + apitest.Project + "/os-services/freeze"
	// freeze returns the status, and how many commands either node has committed.
	freeze := func(c *apitest.Client) (status, here, there int) {
		here, there = n.Count(), leader.Count()
		status = c.Do(http.MethodPut, path, map[string]any{"cluster": apitest.ClusterAA}).Status
		return status, n.Count() - here, leader.Count() - there
	}

	if status, here, there := freeze(c); status != http.StatusOK || here != 1 || there != 0 {
		t.Fatalf("before the demotion: %d, %d commands here, %d at the leader", status, here, there)
	}
	n.Do(t, fsm.SetVote{Node: "vol9", Vote: fsm.VoteNever})
	if status, here, there := freeze(c); status != http.StatusOK || here != 0 || there != 1 {
		t.Fatalf("after it: %d, %d commands here, %d at the leader", status, here, there)
	}
	if d := <-decisions; d.User != "u" || d.Path != path || d.Asked["cluster"] != apitest.ClusterAA {
		t.Errorf("the leader's record is %+v", d)
	}
	if got := c.Do(http.MethodPost, "/v1/failovers", map[string]any{"cluster": apitest.ClusterAA, "backend_id": "site-b"}); got.Status != http.StatusAccepted || got.Header.Get("X-Lockstep-Failover-Id") == "" {
		t.Errorf("a failover: %d %s", got.Status, got.Body)
	}
	if got := c.Do(http.MethodGet, "/v1/failovers", nil); got.Status != http.StatusOK || got.At(t, "failovers", 0) != nil {
		t.Errorf("a read does not come from this node: %d %s", got.Status, got.Body)
	}
	for why, got := range map[string]struct {
		c    *apitest.Client
		want int
	}{
		"the leader knows no such token":     {apitest.NewClient(t, s).With("X-Auth-Token", "known here alone"), http.StatusUnauthorized},
		"neither node takes the other one's": {apitest.NewClient(t, s).With("X-Auth-Token", "t").With("X-Lockstep-Relayed", "vol8"), http.StatusServiceUnavailable},
	} {
		if status, here, there := freeze(got.c); status != got.want || here+there != 0 {
			t.Errorf("%s: %d, want %d; %d commands", why, status, got.want, here+there)
		}
	}
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	if status, here, _ := freeze(c); status != http.StatusServiceUnavailable || here != 0 {
		t.Errorf("the leader is gone: %d, %d commands here", status, here)
	}
}

// A recovery can make a demoted node the only one. Its users could not even promote it if it
// still passed their changes on.
func TestDemotedNodeThatLeadsCarriesChangesOut(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	s := apitest.NewServer(t, n, func(c *api.Config) { c.Peers = api.NewPeerClient(apitest.Deployment, "vol1", nil) })
	url, _ := apitest.Listen(t, s)
	n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "vol1", API: url}}, fsm.SetVote{Node: "vol1", Vote: fsm.VoteNever})
	apitest.WantStatus(t, apitest.NewClient(t, s).Do(http.MethodPost, "/v1/peers/vol1/promote", nil), http.StatusNoContent)
}

// The client asked this node, so the links in the answer must lead back here and not to the
// leader. A client behind a proxy may send the whole URL.
func TestRelayKeepsTheAddressOfTheRequest(t *testing.T) {
	t.Parallel()
	url, _ := apitest.Listen(t, apitest.NewServer(t, apitest.NewNode(t)))
	n := apitest.NewNode(t)
	n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "vol1", API: url}}, fsm.RegisterNode{Node: fsm.Node{ID: "vol9"}}, fsm.SetVote{Node: "vol9", Vote: fsm.VoteNever})
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(c *api.Config) { c.Peers = api.NewPeerClient(apitest.Deployment, "vol9", nil) }))
	for _, at := range []string{"", "http://example.com"} {
		got := c.Do(http.MethodPost, at+"/v3/"+apitest.Project+"/volumes", obj{"volume": obj{"size": 1}})
		apitest.WantStatus(t, got, http.StatusAccepted)
		if link, _ := got.At(t, "volume", "links", 0, "href").(string); !strings.HasPrefix(link, "http://example.com/v3/") {
			t.Errorf("%q: the answer links to %s", at, link)
		}
	}
}

// To show an attachment, a driver may have to connect the server. Other nodes do not let their
// drivers do that for a demoted node.
func TestDemotedNodeLetsTheLeaderConnectServers(t *testing.T) {
	t.Parallel()
	leader, n := apitest.NewNode(t), apitest.NewNode(t)
	url, _ := apitest.Listen(t, apitest.NewServer(t, leader))
	n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "vol1", API: url}}, fsm.RegisterNode{Node: fsm.Node{ID: "vol9"}}, fsm.SetVote{Node: "vol9", Vote: fsm.VoteNever})
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(c *api.Config) { c.Peers = api.NewPeerClient(apitest.Deployment, "vol9", nil) }))
	volume, _ := c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}}).At(t, "volume", "id").(string)
	leader.Work(t)
	attached := c.Do(http.MethodPost, "/v3/attachments", obj{"attachment": obj{"volume_uuid": volume, "instance_uuid": "1e5b6a3c-93bb-4f9f-8d1c-0c1f4f6a8d11"}})
	apitest.WantStatus(t, attached, http.StatusOK)
	id, _ := attached.At(t, "attachment", "id").(string)
	apitest.WantStatus(t, c.Do(http.MethodGet, "/v3/attachments/"+id, nil), http.StatusOK) // only the leader knows it
}

// demotedMeanwhile is a node whose vote an operator takes while it forwards a change.
type demotedMeanwhile struct{ *apitest.Node }

func (n demotedMeanwhile) Propose(ctx context.Context, _ string, _ fsm.Command) (uint64, error) {
	if _, err := n.Node.Propose(ctx, "", fsm.SetVote{Node: "vol9", Vote: fsm.VoteNever}); err != nil {
		return 0, err
	}
	return 0, &fsm.Refusal{Code: fsm.ErrConflict, Reason: fsm.DemotedForwards, Field: "node", Value: "vol9"}
}

func TestDemotionDuringAChange(t *testing.T) {
	t.Parallel()
	leader, n := apitest.NewNode(t), apitest.NewNode(t)
	url, _ := apitest.Listen(t, apitest.NewServer(t, leader))
	n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "vol1", API: url}}, fsm.RegisterNode{Node: fsm.Node{ID: "vol9"}})
	s := apitest.NewServer(t, n, func(c *api.Config) {
		c.Node, c.Peers = demotedMeanwhile{n}, api.NewPeerClient(apitest.Deployment, "vol9", nil)
	})
	before := leader.Count()
	apitest.WantStatus(t, apitest.NewClient(t, s).Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}}), http.StatusAccepted)
	if got := leader.Count() - before; got != 1 {
		t.Errorf("the leader has committed %d commands", got)
	}
}
