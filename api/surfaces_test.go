package api_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestServiceWithoutADriverIsAnErrorEverywhere(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	const problem = "open driver: no such directory"
	for _, host := range []string{"vol1@aa", "vol2@aa", "vol3@aa"} {
		n.Do(t, fsm.ReportServiceError{Host: host, Error: problem})
	}
	got := c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA, nil)
	if got.At(t, "members", 1, "state") != "error" || got.At(t, "members", 1, "error") != problem {
		t.Errorf("got %s", got.Body)
	}
	row := c.Do(http.MethodGet, "/v3/os-services?host=vol1@aa", nil)
	if row.At(t, "services", 0, "state") != "down" || row.At(t, "services", 0, "disabled_reason") != problem {
		t.Errorf("got %s", row.Body)
	}
	if cl := c.Do(http.MethodGet, "/v3/clusters/"+apitest.ClusterAA, nil); cl.At(t, "cluster", "num_down_hosts") != 3.0 {
		t.Errorf("got %s", cl.Body)
	}
	if pools := c.Do(http.MethodGet, "/v3/scheduler-stats/get_pools", nil); strings.Contains(string(pools.Body), apitest.ClusterAA) {
		t.Errorf("new volumes are made in a cluster without a driver: %s", pools.Body)
	}
	n.Do(t, fsm.ReportServiceError{Host: "vol2@aa"})
	if got := c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA, nil); got.At(t, "members", 1, "state") != "current" {
		t.Errorf("after it has healed: %s", got.Body)
	}
}

// TestNoServices is a deployment that is still empty.
func TestNoServices(t *testing.T) {
	t.Parallel()
	n := &apitest.Node{State: fsm.NewState(), Changed: make(chan struct{}), Up: map[string]api.Presence{}}
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	got := c.Do(http.MethodPost, "/v3/volumes", obj{"volume": obj{"size": 1}})
	apitest.WantStatus(t, got, http.StatusBadRequest)
	if !strings.Contains(got.Message(t), "there are no services") {
		t.Errorf("got %q", got.Message(t))
	}
	for _, path := range []string{"/v3/os-services", "/v3/clusters", "/v3/volumes", "/v3/snapshots/detail", "/v3/types", "/v1/clusters", "/v1/failovers", "/v1/status", "/metrics"} {
		apitest.WantStatus(t, c.Do(http.MethodGet, path, nil), http.StatusOK)
	}
}

func TestConsistency(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		c := apitest.NewClient(t, apitest.NewServer(t, n))
		n.LoseLeader()
		for _, path := range []string{"/v1/clusters", "/v1/clusters/" + apitest.ClusterAA, "/v1/failovers", "/v3/os-services", "/v3/clusters/detail", "/v3/volumes", "/v3/snapshots", "/v3/types"} {
			start := time.Now()
			got := c.Do(http.MethodGet, path, nil)
			apitest.WantStatus(t, got, http.StatusServiceUnavailable)
			if took := time.Since(start); took != 10*time.Second || got.Header.Get("Retry-After") == "" {
				t.Errorf("%s: took %s, headers %v", path, took, got.Header)
			}
			got = c.Do(http.MethodGet, path+"?consistency=stale", nil)
			apitest.WantStatus(t, got, http.StatusOK)
			if got.Header.Get("X-Lockstep-Applied-Index") == "" || got.Header.Get("X-Lockstep-Last-Contact") != "1s" {
				t.Errorf("%s: a stale read does not say how stale: %v", path, got.Header)
			}
			apitest.WantStatus(t, c.Do(http.MethodGet, path+"?consistency=strong", nil), http.StatusBadRequest)
		}
		if got := c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA+"?consistency=stale", nil); got.At(t, "members", 0, "up") != nil || got.At(t, "members", 0, "state") != "unknown" {
			t.Errorf("without a leader, no member is known to be up and current: got %s", got.Body)
		}
	})
}

func TestNoLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		c := apitest.NewClient(t, apitest.NewServer(t, n))
		n.LoseLeader()
		body := obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}
		got := c.Do(http.MethodPost, "/v1/failovers", body)
		apitest.WantStatus(t, got, http.StatusServiceUnavailable)
		if got.At(t, "code") != "no_leader" || got.Header.Get("Retry-After") != "1" {
			t.Errorf("got %s", got.Body)
		}
		got = c.Do(http.MethodPut, "/v3/os-services/failover", body)
		apitest.WantStatus(t, got, http.StatusServiceUnavailable)
		if got.At(t, "serviceUnavailable", "code") != 503.0 {
			t.Errorf("got %s", got.Body)
		}
		if got.Header.Get("X-Lockstep-Error-Cause") != "no_leader" || got.Header.Get("X-Lockstep-Error-Subject") != "unanswered" {
			t.Errorf("got the headers %v", got.Header)
		}
	})
}
