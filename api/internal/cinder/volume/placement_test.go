package volume_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// TestNothingCanServe is about creates that Cinder accepts and then puts in error.
func TestNothingCanServe(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		spoil func(t *testing.T, n *apitest.Node, c *apitest.Client)
		says  string
	}{
		"frozen": {func(t *testing.T, n *apitest.Node, _ *apitest.Client) {
			t.Helper()
			n.Do(t, fsm.SetFrozen{Cluster: apitest.ClusterAA, Frozen: true})
		}, apitest.ClusterAA + " is frozen"},
		"disabled": {func(t *testing.T, n *apitest.Node, _ *apitest.Client) {
			t.Helper()
			n.Do(t, fsm.SetClusterDisabled{Cluster: apitest.ClusterAA, Disabled: true, Reason: "repair"})
		}, "is disabled: repair"},
		"failing over": {func(t *testing.T, _ *apitest.Node, c *apitest.Client) {
			t.Helper()
			c.Do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
		}, "is failing over: failover "},
		"failed over": {func(t *testing.T, n *apitest.Node, c *apitest.Client) {
			t.Helper()
			c.Do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
			n.Finish(t, "")
		}, "is disabled: failed-over"},
		"down": {func(t *testing.T, n *apitest.Node, _ *apitest.Client) {
			t.Helper()
			for _, host := range []string{"vol1@aa", "vol2@aa", "vol3@aa"} {
				n.SetUp(host, false)
			}
		}, "has no service that is up and enabled"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := apitest.NewNode(t)
			c := apitest.NewClient(t, apitest.NewServer(t, n))
			apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{
				"name": "t", "extra_specs": obj{"replication_enabled": "<is> True", "volume_backend_name": "aa"},
			}}), http.StatusOK)
			tt.spoil(t, n, c)
			before := n.Count()
			got := c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1, "volume_type": "t"}})
			apitest.WantStatus(t, got, http.StatusBadRequest)
			if !strings.Contains(got.Message(t), tt.says) || !strings.Contains(got.Message(t), `solo@bb is not of backend "aa"`) {
				t.Errorf("got %q, want %q", got.Message(t), tt.says)
			}
			if cause := got.Header.Get(client.HeaderErrorCause); (cause == client.CodeNoService) != (name == "down") {
				t.Errorf("got the cause %q", cause)
			}
			if n.Count() != before {
				t.Error("something changed")
			}
		})
	}
}

func TestPlacement(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name  string
		spoil func(n *apitest.Node)
		specs obj
		want  string
	}{
		{name: "this node serves", specs: obj{}, want: "vol2@aa#aa"},
		{name: "this node's service is down", specs: obj{}, spoil: func(n *apitest.Node) { n.SetUp("vol2@aa", false) }, want: "vol1@aa#aa"},
		{name: "another backend", specs: obj{"volume_backend_name": "bb"}, want: "solo@bb#bb"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			n := apitest.NewNode(t)
			c := apitest.NewClient(t, apitest.NewServer(t, n))
			apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "t", "extra_specs": tt.specs}}), http.StatusOK)
			if tt.spoil != nil {
				tt.spoil(n)
			}
			id := apitest.CreateVolume(t, c, obj{"size": 1, "volume_type": "t"})
			if got := c.Do(http.MethodGet, "/v3/volumes/"+id, nil); got.At(t, "volume", "os-vol-host-attr:host") != tt.want {
				t.Errorf("got %s, want host %s", got.Body, tt.want)
			}
		})
	}
}
