package api_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The server rejects a planned failover before draining if no member can reach the
// target. Other requests skip the check. The refusal does not advise a forced failover,
// which would fail as well.
func TestPlannedFailoverToASiteThatIsOutOfReach(t *testing.T) {
	t.Parallel()
	const cinder = "/v3/os-services/failover"
	for name, tc := range map[string]struct {
		path   string
		body   obj
		status int
		asked  string // the sites that the members are asked about
	}{
		"planned":                 {"/v1/failovers", obj{"cluster": clusterAA, "backend_id": "site-b", "mode": "planned"}, 409, "default->site-b"},
		"of a host":               {"/v1/failovers", obj{"host": "solo@bb", "backend_id": "site-b", "mode": "planned"}, 409, "default->site-b"},
		"without a target":        {"/v1/failovers", obj{"host": "solo@bb", "mode": "planned"}, 409, "default->site-b"},
		"forced":                  {"/v1/failovers", obj{"cluster": clusterAA, "backend_id": "site-b"}, 202, ""},
		"to the site in use":      {"/v1/failovers", obj{"cluster": clusterAA, "backend_id": "default"}, 202, ""},
		"to a site it has not":    {"/v1/failovers", obj{"cluster": clusterAA, "backend_id": "site-x", "mode": "planned"}, 400, ""},
		"Cinder's failover":       {cinder, obj{"cluster": clusterAA, "backend_id": "site-b"}, 202, ""},
		"Cinder's, where it is":   {cinder, obj{"cluster": clusterAA, "backend_id": "default"}, 202, ""},
		"a failback by Cinder":    {cinder, obj{"cluster": "away@aa", "backend_id": "default"}, 400, "site-b->default"},
		"a failback by Lockstep":  {"/v1/failovers", obj{"cluster": "away@aa", "backend_id": "default"}, 409, "site-b->default"},
		"a forced failback":       {"/v1/failovers", obj{"cluster": "away@aa", "backend_id": "default", "mode": "forced"}, 202, ""},
		"while one is unfinished": {"/v1/failovers", obj{"cluster": "busy@aa", "backend_id": "site-c", "mode": "planned"}, 409, "default->site-c"}, // the refusal has both reasons
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newNode(t)
			n.do(t, fsm.RegisterService{Host: "far@aa", Node: "far", Cluster: "away@aa", Targets: []string{"site-b"}},
				fsm.RegisterService{Host: "full@aa", Node: "full", Cluster: "busy@aa", Targets: []string{"site-b", "site-c"}})
			n.do(t, fsm.RequestFailover{ID: "f", Cluster: "away@aa", Target: "site-b", Mode: fsm.Forced}, fsm.MemberDrained{Failover: "f", Host: "far@aa"},
				fsm.Assign{Failover: "f", Executor: "far@aa", Term: 1}, fsm.Claim{Failover: "f", Attempt: 1, Host: "far@aa"})
			n.do(t, fsm.FailoverCompleted{Failover: "f", Attempt: 1, ClaimIndex: n.index}, fsm.MemberSwitched{Host: "far@aa", Epoch: 2, ActiveBackendID: "site-b"},
				fsm.FinishFailover{Failover: "f", Attempt: 1, Term: 1})
			n.do(t, fsm.RequestFailover{ID: "busy", Cluster: "busy@aa", Target: "site-b", Mode: fsm.Forced})
			before := n.state.Index()
			var asked []string
			c := newClient(t, newServer(t, n, func(cfg *api.Config) {
				cfg.Reaches = func(_ context.Context, _, from, to string) error {
					asked = append(asked, from+"->"+to)
					return errors.New("far: no route to it")
				}
			}))
			method := http.MethodPost
			if tc.path == cinder {
				method = http.MethodPut
			}
			got := c.do(method, tc.path, tc.body)
			if got.status != tc.status || strings.Join(asked, " ") != tc.asked {
				t.Errorf("got %d %s, asked about %q", got.status, got.body, asked)
			}
			if tc.asked == "" {
				return
			}
			if !strings.Contains(string(got.body), "far: no route to it") || strings.Contains(string(got.body), "forced") {
				t.Errorf("the refusal does not say why, or advises what would fail: %s", got.body)
			}
			if n.state.Index() != before && tc.body["cluster"] != "busy@aa" { // there, the log refuses
				t.Error("something was committed")
			}
		})
	}
}

// The site in use is the committed one, however long ago members have reported what they
// found; only of a storage that is ahead of the log is it what the storage says.
func TestSiteInUse(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	c := newClient(t, newServer(t, n))
	n.do(t, fsm.ReportSites{Host: "vol1@aa", Sites: []fsm.SiteReport{
		{BackendID: "default", Identity: "A", Epoch: 1, InUse: true, Volumes: 2}, {BackendID: "site-b", Identity: "B"},
	}})
	shown := func(primary, target bool) {
		t.Helper()
		got := c.do(http.MethodGet, "/v1/clusters/"+clusterAA, nil)
		if got.at(t, "sites", 0, "in_use") != primary || got.at(t, "sites", 1, "in_use") != target {
			t.Errorf("default in use: want %v, site-b: %v; got %s", primary, target, got.body)
		}
		if got.at(t, "sites", 0, "seen_by") != "vol1@aa" || got.at(t, "sites", 0, "seen_at") == nil {
			t.Errorf("it is not said when the site was seen, and by whom: %s", got.body)
		}
	}
	shown(true, false)
	c.do(http.MethodPost, "/v1/failovers", obj{"cluster": clusterAA, "backend_id": "site-b"})
	n.finish(t, "")
	shown(false, true)
	n.do(t, fsm.ReportSites{Host: "vol1@aa", Sites: []fsm.SiteReport{
		{BackendID: "default", Identity: "A", Epoch: 9, Claim: 3, InUse: true, SinceEpoch: 9, SinceClaim: 3}, {BackendID: "site-b", Identity: "B"},
	}})
	shown(true, false)
}

// A site that no live member reaches may be the one in use. An operator who adopts the
// storage must know that.
func TestSitesThatNoLiveMemberHasFound(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	c := newClient(t, newServer(t, n))
	for _, tc := range []struct {
		host  string
		sites []fsm.SiteReport
		want  string
	}{
		{"vol1@aa", []fsm.SiteReport{{BackendID: "default", Identity: "A"}}, `"unreached":[]`}, // nothing to adopt
		{"vol1@aa", []fsm.SiteReport{{BackendID: "default", Identity: "A", Epoch: 9, Claim: 3, InUse: true}}, `"unreached":["site-b","site-c"]`},
		{"vol2@aa", []fsm.SiteReport{{BackendID: "site-b", Identity: "B"}}, `"unreached":["site-c"]`},
	} {
		n.do(t, fsm.ReportSites{Host: tc.host, Sites: tc.sites})
		if got := c.do(http.MethodGet, "/v1/clusters/"+clusterAA, nil); !strings.Contains(string(got.body), tc.want) {
			t.Errorf("after a report of %s: %s, want %s", tc.host, got.body, tc.want)
		}
	}
}

// A cluster shows what the node's own member last measured of each target.
func TestReplicationOfACluster(t *testing.T) {
	t.Parallel()
	c := newClient(t, newServer(t, newNode(t), func(cfg *api.Config) {
		cfg.Replication = func(cluster string) []api.Replication {
			if cluster != clusterAA {
				return nil
			}
			return []api.Replication{
				{BackendID: "site-b", Host: "vol1@aa", At: time.Now(), Reachable: true, Healthy: true, Lag: 1234 * time.Millisecond},
				{BackendID: "site-c", Host: "vol1@aa", At: time.Now(), Lag: -1, Error: "no route"},
			}
		}
	}))
	got := c.do(http.MethodGet, "/v1/clusters/"+clusterAA, nil)
	for i, want := range []obj{
		{"backend_id": "site-b", "reachable": true, "healthy": true, "lag": "1.2s", "error": "", "seen_by": "vol1@aa"},
		{"backend_id": "site-c", "reachable": false, "healthy": false, "lag": "", "error": "no route", "seen_by": "vol1@aa"},
	} {
		for field, value := range want {
			if is := got.at(t, "replication", i, field); is != value {
				t.Errorf("%s %s is %v, want %v", want["backend_id"], field, is, value)
			}
		}
	}
}

func TestClusterTruth(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	c := newClient(t, newServer(t, n))
	c.do(http.MethodPost, "/v1/failovers", obj{"cluster": clusterAA, "backend_id": "site-b"})
	f, _ := n.failover()
	n.claim(t)
	n.do(t, fsm.FailoverCompleted{Failover: f.ID, Attempt: 1, ClaimIndex: n.index})
	n.switched(t, "vol1@aa", "")
	n.switched(t, "vol2@aa", "no route to the array")
	got := c.do(http.MethodGet, "/v1/clusters/"+clusterAA, nil)
	wantStatus(t, got, http.StatusOK)
	for i, want := range []string{"current", "error", "behind"} {
		if state := got.at(t, "members", i, "state"); state != want {
			t.Errorf("member %d: got state %v, want %s", i, state, want)
		}
	}
	if got.at(t, "failover") != f.ID || got.at(t, "epoch") != 2.0 || got.at(t, "targets", 0) != "site-b" ||
		got.at(t, "members", 1, "reported", "error") != "no route to the array" || got.at(t, "members", 2, "committed", "active_backend_id") != "site-b" ||
		got.at(t, "members", 2, "reported", "epoch") != 1.0 || got.at(t, "members", 0, "age") == "" {
		t.Errorf("got %s", got.body)
	}
	n.setUp("vol3@aa", false)
	if got := c.do(http.MethodGet, "/v1/clusters/"+clusterAA, nil); got.at(t, "members", 2, "state") != "down" {
		t.Errorf("a member without a lease: got %s", got.body)
	}
	if got := c.do(http.MethodGet, "/v1/clusters/solo@bb", nil); got.at(t, "single") != true {
		t.Errorf("a service outside clusters: got %s", got.body)
	}
	if got := c.do(http.MethodGet, "/v1/clusters", nil); got.at(t, "clusters", 1, "name") != "solo@bb" {
		t.Errorf("list: got %s", got.body)
	}
	wantStatus(t, c.do(http.MethodGet, "/v1/clusters/nope", nil), http.StatusNotFound)
	// Cinder's API shows the member whose driver refuses.
	rows := c.do(http.MethodGet, "/v3/os-services?host=vol2@aa", nil)
	if rows.at(t, "services", 0, "replication_status") != "error" || rows.at(t, "services", 0, "status") != "disabled" ||
		rows.at(t, "services", 0, "disabled_reason") != "no route to the array" {
		t.Errorf("got %s", rows.body)
	}
}

func TestServiceWithoutADriverIsAnErrorEverywhere(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	c := newClient(t, newServer(t, n))
	const problem = "open driver: no such directory"
	for _, host := range []string{"vol1@aa", "vol2@aa", "vol3@aa"} {
		n.do(t, fsm.ReportServiceError{Host: host, Error: problem})
	}
	got := c.do(http.MethodGet, "/v1/clusters/"+clusterAA, nil)
	if got.at(t, "members", 1, "state") != "error" || got.at(t, "members", 1, "error") != problem {
		t.Errorf("got %s", got.body)
	}
	row := c.do(http.MethodGet, "/v3/os-services?host=vol1@aa", nil)
	if row.at(t, "services", 0, "state") != "down" || row.at(t, "services", 0, "disabled_reason") != problem {
		t.Errorf("got %s", row.body)
	}
	if cl := c.do(http.MethodGet, "/v3/clusters/"+clusterAA, nil); cl.at(t, "cluster", "num_down_hosts") != 3.0 {
		t.Errorf("got %s", cl.body)
	}
	if pools := c.do(http.MethodGet, "/v3/scheduler-stats/get_pools", nil); strings.Contains(string(pools.body), clusterAA) {
		t.Errorf("new volumes are made in a cluster without a driver: %s", pools.body)
	}
	n.do(t, fsm.ReportServiceError{Host: "vol2@aa"})
	if got := c.do(http.MethodGet, "/v1/clusters/"+clusterAA, nil); got.at(t, "members", 1, "state") != "current" {
		t.Errorf("after it has healed: %s", got.body)
	}
}

// Schedulers and exporters read the space of a pool as a number, or as "unknown".
func TestPoolsShowTheSpaceThatTheNodeHasMeasured(t *testing.T) {
	t.Parallel()
	for want, space := range map[any]float64{"unknown": -1, 0.0: 0, 99.5: 99.504} {
		s := newServer(t, newNode(t), func(cfg *api.Config) {
			cfg.Space = func(string) (total, free float64) { return 200, space }
		})
		c := newClient(t, s)
		got := c.do(http.MethodGet, "/v3/scheduler-stats/get_pools?detail=true", nil)
		if got.at(t, "pools", 0, "capabilities", "free_capacity_gb") != want || got.at(t, "pools", 0, "capabilities", "total_capacity_gb") != 200.0 {
			t.Errorf("%v GiB: got %s", space, got.body)
		}
	}
}

// A node asks the leader before it disables a service only if it has to resolve the name.
// The answers are the same either way.
func TestDisablingAKnownServiceNeedsNoRead(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		host    string
		removed bool // after the node has looked
		reads   int64
		status  int
	}{
		"known":             {host: "vol3@aa", status: http.StatusOK},
		"without a backend": {host: "vol3", reads: 1, status: http.StatusOK},
		"unknown":           {host: "vol4@aa", reads: 1, status: http.StatusNotFound},
		"just removed":      {host: "vol3@aa", removed: true, status: http.StatusNotFound},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newNode(t)
			if tt.removed {
				svc, _ := n.Known().Service(tt.host)
				n.beforePropose = func() { n.do(t, fsm.DeleteService{Host: tt.host, Term: 1, Registered: svc.Registered}) }
			}
			got := newClient(t, newServer(t, n)).do(http.MethodPut, "/v3/os-services/disable", obj{"host": tt.host, "binary": fsm.Binary})
			wantStatus(t, got, tt.status)
			if want := "Service cinder-volume could not be found on host " + tt.host + "."; tt.status == http.StatusNotFound && got.message(t) != want {
				t.Errorf("got %q, want %q", got.message(t), want)
			}
			if reads := n.linearized.Load(); reads != tt.reads {
				t.Errorf("%d linearizable reads, want %d", reads, tt.reads)
			}
		})
	}
}
