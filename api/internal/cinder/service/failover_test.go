package service_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// TestFailoverActions is about what differs from Cinder on purpose; what does not
// is in TestContract.
func TestFailoverActions(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name, version, action string
		body                  obj
		status                int
		says                  string
	}{
		{name: "cluster", version: "3.26", action: "failover", body: obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}, status: 202},
		{name: "failover_host takes a cluster", version: "3.26", action: "failover_host", body: obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}, status: 202},
		{name: "failover_host refuses both", version: "3.26", action: "failover_host", body: obj{"host": "vol1@aa", "cluster": apitest.ClusterAA}, status: 400, says: "One and only one of cluster and host must be set."},
		{name: "failover_host refuses neither", version: "3.26", action: "failover_host", body: obj{"cluster": ""}, status: 400, says: "Host field is missing."},
		{name: "failover_host ignores a cluster below 3.26", version: "3.25", action: "failover_host", body: obj{"host": "vol1@aa", "cluster": "nope", "backend_id": "site-b"}, status: 202},
		{name: "node", version: "3.26", action: "failover", body: obj{"host": "vol1", "backend_id": "site-b"}, status: 202},
		{name: "service outside clusters has one target", version: "3.0", action: "failover_host", body: obj{"host": "solo@bb"}, status: 202},
		{name: "unknown target", version: "3.26", action: "failover", body: obj{"cluster": apitest.ClusterAA, "backend_id": "nope"}, status: 400, says: `it has "default", "site-b", "site-c"`},
		{name: "target left open", version: "3.26", action: "failover", body: obj{"cluster": apitest.ClusterAA}, status: 202},
		{name: "service outside clusters is no cluster", version: "3.26", action: "failover", body: obj{"cluster": "solo@bb"}, status: 400, says: "No service found with cluster=solo@bb"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			n := apitest.NewNode(t)
			c := apitest.NewClient(t, apitest.NewServer(t, n)).With("OpenStack-API-Version", "volume "+tt.version)
			got := c.Do(http.MethodPut, "/v3/os-services/"+tt.action, tt.body)
			apitest.WantStatus(t, got, tt.status)
			if tt.status == http.StatusAccepted {
				id := got.Header.Get("X-Lockstep-Failover-Id")
				if len(got.Body) != 0 || id == "" || got.Header.Get("Location") != "/v1/failovers/"+id {
					t.Errorf("got %q, headers %v", got.Body, got.Header)
				}
				return
			}
			if !strings.Contains(got.Message(t), tt.says) {
				t.Errorf("got %q, want %q", got.Message(t), tt.says)
			}
			if _, ok := n.Failover(); ok {
				t.Error("a failover was started")
			}
		})
	}
}

func TestSecondFailoverNamesTheFirst(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	first := c.Do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
	apitest.WantStatus(t, first, http.StatusAccepted)
	second := c.Do(http.MethodPut, "/v3/os-services/failover", obj{"host": "vol3@aa", "backend_id": "site-b"})
	apitest.WantStatus(t, second, http.StatusBadRequest)
	if !strings.Contains(second.Message(t), first.Header.Get("X-Lockstep-Failover-Id")) {
		t.Errorf("got %q", second.Message(t))
	}
}

func TestFailbackIsPlanned(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	for _, step := range []struct {
		site string
		mode fsm.Mode
	}{{"site-b", fsm.Forced}, {"default", fsm.Planned}} {
		apitest.WantStatus(t, c.Do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": apitest.ClusterAA, "backend_id": step.site}), http.StatusAccepted)
		f, _ := n.Failover()
		if f.Mode != step.mode {
			t.Errorf("to %s: got mode %q, want %q", step.site, f.Mode, step.mode)
		}
		n.Finish(t, "")
	}
}

// TestFreezeIsOneChange is D5: no row stays behind.
func TestFreezeIsOneChange(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	for _, step := range []struct {
		action, status string
		frozen         bool
	}{{"freeze", "disabled", true}, {"thaw", "enabled", false}} {
		apitest.WantStatus(t, c.Do(http.MethodPut, "/v3/os-services/"+step.action, obj{"host": "vol1@aa"}), http.StatusOK)
		rows := c.Do(http.MethodGet, "/v3/os-services", nil)
		for i := 1; i <= 3; i++ { // after solo@bb
			if rows.At(t, "services", i, "frozen") != step.frozen || rows.At(t, "services", i, "status") != step.status {
				t.Errorf("%s: row %d of %s", step.action, i, rows.Body)
			}
		}
		hit := c.Do(http.MethodGet, fmt.Sprintf("/v3/clusters?frozen=%t", step.frozen), nil)
		if hit.At(t, "clusters", 0, "name") != apitest.ClusterAA {
			t.Errorf("%s: the filter finds %s", step.action, hit.Body)
		}
	}
}

// TestHostOfSeveralClustersIsRefused: a host without its backend must not freeze, thaw or
// fail over what was not named.
func TestHostOfSeveralClustersIsRefused(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t,
		fsm.RegisterService{Host: "vol1@gold", Node: "vol1", Cluster: "dev@gold", Targets: []string{"site-b"}},
		fsm.RegisterService{Host: "vol2@lone", Node: "vol2", Targets: []string{"site-b"}},
		fsm.SetFrozen{Cluster: apitest.ClusterAA, Frozen: true},
	)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	before := n.Count()
	for _, host := range []string{"vol1", "vol2"} { // of two clusters; of a cluster and of none
		for action, body := range map[string]obj{
			"freeze": {"host": host}, "thaw": {"host": host},
			"failover": {"host": host, "backend_id": "site-b"}, "failover_host": {"host": host, "backend_id": "site-b"},
		} {
			got := c.Do(http.MethodPut, "/v3/os-services/"+action, body)
			apitest.WantStatus(t, got, http.StatusBadRequest)
			if got.Message(t) != "Services from different clusters found." {
				t.Errorf("%s of %s: got %q", action, host, got.Message(t))
			}
		}
	}
	if after := n.Count(); after != before {
		t.Errorf("%d commands were committed", after-before)
	}
	apitest.WantStatus(t, c.Do(http.MethodPut, "/v3/os-services/freeze", obj{"host": "vol3"}), http.StatusBadRequest) // frozen already: it means one cluster
	apitest.WantStatus(t, c.Do(http.MethodPut, "/v3/os-services/failover", obj{"host": "vol3", "backend_id": "site-b"}), http.StatusAccepted)
}
