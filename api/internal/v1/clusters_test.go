package v1_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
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
		"planned":                 {"/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "mode": "planned"}, 409, "default->site-b"},
		"of a host":               {"/v1/failovers", obj{"host": "solo@bb", "backend_id": "site-b", "mode": "planned"}, 409, "default->site-b"},
		"without a target":        {"/v1/failovers", obj{"host": "solo@bb", "mode": "planned"}, 409, "default->site-b"},
		"forced":                  {"/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}, 202, ""},
		"to the site in use":      {"/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "default"}, 202, ""},
		"to a site it has not":    {"/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-x", "mode": "planned"}, 400, ""},
		"Cinder's failover":       {cinder, obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}, 202, ""},
		"Cinder's, where it is":   {cinder, obj{"cluster": apitest.ClusterAA, "backend_id": "default"}, 202, ""},
		"a failback by Cinder":    {cinder, obj{"cluster": "away@aa", "backend_id": "default"}, 400, "site-b->default"},
		"a failback by Lockstep":  {"/v1/failovers", obj{"cluster": "away@aa", "backend_id": "default"}, 409, "site-b->default"},
		"a forced failback":       {"/v1/failovers", obj{"cluster": "away@aa", "backend_id": "default", "mode": "forced"}, 202, ""},
		"while one is unfinished": {"/v1/failovers", obj{"cluster": "busy@aa", "backend_id": "site-c", "mode": "planned"}, 409, "default->site-c"}, // the refusal has both reasons
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := apitest.NewNode(t)
			n.Do(t, fsm.RegisterService{Host: "far@aa", Node: "far", Cluster: "away@aa", Targets: []string{"site-b"}},
				fsm.RegisterService{Host: "full@aa", Node: "full", Cluster: "busy@aa", Targets: []string{"site-b", "site-c"}})
			n.Do(t, fsm.RequestFailover{ID: "f", Cluster: "away@aa", Target: "site-b", Mode: fsm.Forced}, fsm.MemberDrained{Failover: "f", Host: "far@aa"},
				fsm.Assign{Failover: "f", Executor: "far@aa", Term: 1}, fsm.Claim{Failover: "f", Attempt: 1, Host: "far@aa"})
			n.Do(t, fsm.FailoverCompleted{Failover: "f", Attempt: 1, ClaimIndex: n.Index}, fsm.MemberSwitched{Host: "far@aa", Epoch: 2, ActiveBackendID: "site-b"},
				fsm.FinishFailover{Failover: "f", Attempt: 1, Term: 1})
			n.Do(t, fsm.RequestFailover{ID: "busy", Cluster: "busy@aa", Target: "site-b", Mode: fsm.Forced})
			before := n.State.Index()
			var asked []string
			c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
				cfg.Reaches = func(_ context.Context, _, from, to string) error {
					if from != "" { // else the question is whether the site in use still works
						asked = append(asked, from+"->"+to)
					}
					return errors.New("far: no route to it")
				}
			}))
			method := http.MethodPost
			if tc.path == cinder {
				method = http.MethodPut
			}
			got := c.Do(method, tc.path, tc.body)
			if got.Status != tc.status || strings.Join(asked, " ") != tc.asked {
				t.Errorf("got %d %s, asked about %q", got.Status, got.Body, asked)
			}
			if tc.asked == "" {
				return
			}
			if !strings.Contains(string(got.Body), "far: no route to it") || strings.Contains(string(got.Body), "forced") {
				t.Errorf("the refusal does not say why, or advises what would fail: %s", got.Body)
			}
			if n.State.Index() != before && tc.body["cluster"] != "busy@aa" { // there, the log refuses
				t.Error("something was committed")
			}
		})
	}
}

// The site in use is the committed one, however long ago members have reported what they
// found; only of a storage that is ahead of the log is it what the storage says.
func TestSiteInUse(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	n.Do(t, fsm.ReportSites{Host: "vol1@aa", Sites: []fsm.SiteReport{
		{BackendID: "default", Identity: "A", Epoch: 1, InUse: true, Volumes: 2}, {BackendID: "site-b", Identity: "B"},
	}})
	shown := func(primary, target bool) {
		t.Helper()
		got := c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA, nil)
		if got.At(t, "sites", 0, "in_use") != primary || got.At(t, "sites", 1, "in_use") != target {
			t.Errorf("default in use: want %v, site-b: %v; got %s", primary, target, got.Body)
		}
		if got.At(t, "sites", 0, "seen_by") != "vol1@aa" || got.At(t, "sites", 0, "seen_at") == nil {
			t.Errorf("it is not said when the site was seen, and by whom: %s", got.Body)
		}
	}
	shown(true, false)
	c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
	n.Finish(t, "")
	shown(false, true)
	n.Do(t, fsm.ReportSites{Host: "vol1@aa", Sites: []fsm.SiteReport{
		{BackendID: "default", Identity: "A", Epoch: 9, Claim: 3, InUse: true, SinceEpoch: 9, SinceClaim: 3}, {BackendID: "site-b", Identity: "B"},
	}})
	shown(true, false)
}

// A site that no live member reaches may be the one in use. An operator who adopts the
// storage must know that.
func TestSitesThatNoLiveMemberHasFound(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	for _, tc := range []struct {
		host  string
		sites []fsm.SiteReport
		want  string
	}{
		{"vol1@aa", []fsm.SiteReport{{BackendID: "default", Identity: "A"}}, `"unreached":[]`}, // nothing to adopt
		{"vol1@aa", []fsm.SiteReport{{BackendID: "default", Identity: "A", Epoch: 9, Claim: 3, InUse: true}}, `"unreached":["site-b","site-c"]`},
		{"vol2@aa", []fsm.SiteReport{{BackendID: "site-b", Identity: "B"}}, `"unreached":["site-c"]`},
	} {
		n.Do(t, fsm.ReportSites{Host: tc.host, Sites: tc.sites})
		if got := c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA, nil); !strings.Contains(string(got.Body), tc.want) {
			t.Errorf("after a report of %s: %s, want %s", tc.host, got.Body, tc.want)
		}
	}
}

// A cluster shows what the node's own member last measured of each target.
func TestReplicationOfACluster(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) {
		cfg.Replication = func(cluster string) []api.Replication {
			if cluster != apitest.ClusterAA {
				return nil
			}
			return []api.Replication{
				{BackendID: "site-b", Host: "vol1@aa", At: time.Now(), Reachable: true, Healthy: true, Lag: 1234 * time.Millisecond},
				{BackendID: "site-c", Host: "vol1@aa", At: time.Now(), Lag: -1, Error: "no route"},
			}
		}
	}))
	got := c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA, nil)
	for i, want := range []obj{
		{"backend_id": "site-b", "reachable": true, "healthy": true, "lag": "1.2s", "error": "", "seen_by": "vol1@aa"},
		{"backend_id": "site-c", "reachable": false, "healthy": false, "lag": "", "error": "no route", "seen_by": "vol1@aa"},
	} {
		for field, value := range want {
			if is := got.At(t, "replication", i, field); is != value {
				t.Errorf("%s %s is %v, want %v", want["backend_id"], field, is, value)
			}
		}
	}
}

func TestClusterTruth(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
	f, _ := n.Failover()
	n.Claim(t)
	n.Do(t, fsm.FailoverCompleted{Failover: f.ID, Attempt: 1, ClaimIndex: n.Index})
	n.Switched(t, "vol1@aa", "")
	n.Switched(t, "vol2@aa", "no route to the array")
	got := c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA, nil)
	apitest.WantStatus(t, got, http.StatusOK)
	for i, want := range []string{"current", "error", "behind"} {
		if state := got.At(t, "members", i, "state"); state != want {
			t.Errorf("member %d: got state %v, want %s", i, state, want)
		}
	}
	if got.At(t, "failover") != f.ID || got.At(t, "epoch") != 2.0 || got.At(t, "targets", 0) != "site-b" ||
		got.At(t, "members", 1, "reported", "error") != "no route to the array" || got.At(t, "members", 2, "committed", "active_backend_id") != "site-b" ||
		got.At(t, "members", 2, "reported", "epoch") != 1.0 || got.At(t, "members", 0, "age") == "" {
		t.Errorf("got %s", got.Body)
	}
	n.SetUp("vol3@aa", false)
	if got := c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA, nil); got.At(t, "members", 2, "state") != "down" {
		t.Errorf("a member without a lease: got %s", got.Body)
	}
	if got := c.Do(http.MethodGet, "/v1/clusters/solo@bb", nil); got.At(t, "single") != true {
		t.Errorf("a service outside clusters: got %s", got.Body)
	}
	if got := c.Do(http.MethodGet, "/v1/clusters", nil); got.At(t, "clusters", 1, "name") != "solo@bb" {
		t.Errorf("list: got %s", got.Body)
	}
	apitest.WantStatus(t, c.Do(http.MethodGet, "/v1/clusters/nope", nil), http.StatusNotFound)
	// Cinder's API shows the member whose driver refuses.
	rows := c.Do(http.MethodGet, "/v3/os-services?host=vol2@aa", nil)
	if rows.At(t, "services", 0, "replication_status") != "error" || rows.At(t, "services", 0, "status") != "disabled" ||
		rows.At(t, "services", 0, "disabled_reason") != "no route to the array" {
		t.Errorf("got %s", rows.Body)
	}
}

func TestLeavingAWorkingSiteByForceNeedsConsent(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		unreached error
		consents  bool
		status    int
	}{
		"it works":                         {status: http.StatusConflict},
		"with consent":                     {consents: true, status: http.StatusAccepted},
		"it is lost since the last report": {unreached: errors.New("no route"), status: http.StatusAccepted},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) {
				cfg.Reaches = func(context.Context, string, string, string) error { return tc.unreached }
			}))
			got := c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "allow_working_site": tc.consents})
			apitest.WantStatus(t, got, tc.status)
			if tc.status == http.StatusConflict {
				wantPhrases(t, string(got.Body), `"field":"allow_working_site"`, "lockstep switchover "+apitest.ClusterAA+" site-b", "--allow-working-site")
			}
		})
	}
}
