package api_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

// TestNothingCanServe is about creates that Cinder accepts and then puts in error.
func TestNothingCanServe(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		spoil func(t *testing.T, n *fakeNode, c *client)
		says  string
	}{
		"frozen": {func(t *testing.T, n *fakeNode, _ *client) {
			t.Helper()
			n.do(t, fsm.SetFrozen{Cluster: clusterAA, Frozen: true})
		}, clusterAA + " is frozen"},
		"disabled": {func(t *testing.T, n *fakeNode, _ *client) {
			t.Helper()
			n.do(t, fsm.SetClusterDisabled{Cluster: clusterAA, Disabled: true, Reason: "repair"})
		}, "is disabled: repair"},
		"failing over": {func(t *testing.T, _ *fakeNode, c *client) {
			t.Helper()
			c.do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": clusterAA, "backend_id": "site-b"})
		}, "is failing over: failover "},
		"failed over": {func(t *testing.T, n *fakeNode, c *client) {
			t.Helper()
			c.do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": clusterAA, "backend_id": "site-b"})
			n.finish(t, "")
		}, "is disabled: failed-over"},
		"down": {func(t *testing.T, n *fakeNode, _ *client) {
			t.Helper()
			for _, host := range []string{"vol1@aa", "vol2@aa", "vol3@aa"} {
				n.setUp(host, false)
			}
		}, "has no service that is up and enabled"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newNode(t)
			c := newClient(t, newServer(t, n))
			wantStatus(t, c.do(http.MethodPost, "/v3/types", obj{"volume_type": obj{
				"name": "t", "extra_specs": obj{"replication_enabled": "<is> True", "volume_backend_name": "aa"},
			}}), http.StatusOK)
			tt.spoil(t, n, c)
			before := n.count()
			got := c.do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1, "volume_type": "t"}})
			wantStatus(t, got, http.StatusBadRequest)
			if !strings.Contains(got.message(t), tt.says) || !strings.Contains(got.message(t), `solo@bb is not of backend "aa"`) {
				t.Errorf("got %q, want %q", got.message(t), tt.says)
			}
			if n.count() != before {
				t.Error("something changed")
			}
		})
	}
}

func TestPlacement(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name  string
		spoil func(n *fakeNode)
		specs obj
		want  string
	}{
		{name: "this node serves", specs: obj{}, want: "vol2@aa#aa"},
		{name: "this node's service is down", specs: obj{}, spoil: func(n *fakeNode) { n.setUp("vol2@aa", false) }, want: "vol1@aa#aa"},
		{name: "another backend", specs: obj{"volume_backend_name": "bb"}, want: "solo@bb#bb"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			n := newNode(t)
			c := newClient(t, newServer(t, n))
			wantStatus(t, c.do(http.MethodPost, "/v3/types", obj{"volume_type": obj{"name": "t", "extra_specs": tt.specs}}), http.StatusOK)
			if tt.spoil != nil {
				tt.spoil(n)
			}
			id := createVolume(t, c, obj{"size": 1, "volume_type": "t"})
			if got := c.do(http.MethodGet, "/v3/volumes/"+id, nil); got.at(t, "volume", "os-vol-host-attr:host") != tt.want {
				t.Errorf("got %s, want host %s", got.body, tt.want)
			}
		})
	}
}

// TestNoServices is a deployment that is still empty.
func TestNoServices(t *testing.T) {
	t.Parallel()
	n := &fakeNode{state: fsm.NewState(), changed: make(chan struct{}), up: map[string]api.Presence{}}
	c := newClient(t, newServer(t, n))
	got := c.do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}})
	wantStatus(t, got, http.StatusBadRequest)
	if !strings.Contains(got.message(t), "there are no services") {
		t.Errorf("got %q", got.message(t))
	}
	for _, path := range []string{"/v3/os-services", "/v3/clusters", "/v3/volumes", "/v3/snapshots/detail", "/v3/types", "/v1/clusters", "/v1/failovers", "/v1/status", "/metrics"} {
		wantStatus(t, c.do(http.MethodGet, path, nil), http.StatusOK)
	}
}
