package v1_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A plan says everything that is wrong at once, and changes nothing.
func TestPlanOfAFailover(t *testing.T) {
	t.Parallel()
	follows := api.Replication{BackendID: "site-b", Reachable: true, Healthy: true, Lag: 1200 * time.Millisecond}
	for name, tc := range map[string]struct {
		ask         obj
		unreachable error
		target      api.Replication
		age         time.Duration // of the measurement of the target
		possible    bool
		says        map[string]string // by check: its result and a part of its message
	}{
		"a planned one": {
			ask: obj{"backend_id": "site-b", "mode": "planned"}, target: follows, possible: true,
			says: map[string]string{"request": "ok", "reach": "ok", "replication": "ok: a switchover copies that first", "volumes": "ok: 0 fail over", "attachments": "ok"},
		},
		"a forced one": {
			ask: obj{"backend_id": "site-b", "mode": "forced"}, target: follows, possible: true,
			says: map[string]string{"replication": "ok: the writes of the last 1.2s may be lost"},
		},
		"a forced one with a lag that rounds to nothing": {
			ask: obj{"backend_id": "site-b", "mode": "forced"}, possible: true,
			target: api.Replication{BackendID: "site-b", Reachable: true, Healthy: true, Lag: 20 * time.Millisecond},
			says:   map[string]string{"replication": "ok: the writes of the last 100ms may be lost"},
		},
		"with a driver that cannot tell": {
			ask: obj{"backend_id": "site-b", "mode": "forced"}, possible: true,
			target: api.Replication{BackendID: "site-b", Reachable: true, Untold: true, Lag: -1},
			says:   map[string]string{"replication": "warning: cannot tell whether the target is replicating"},
		},
		"with an unknown lag": {
			ask: obj{"backend_id": "site-b", "mode": "forced"}, possible: true,
			target: api.Replication{BackendID: "site-b", Reachable: true, Healthy: true, Lag: -1},
			says:   map[string]string{"replication": "warning: does not know how far"},
		},
		"planned, to a site out of reach that does not follow": {
			ask: obj{"backend_id": "site-b", "mode": "planned"}, unreachable: errors.New("far: no route"),
			target: api.Replication{BackendID: "site-b", Lag: -1, Error: "link down"},
			says:   map[string]string{"reach": "failed: far: no route", "replication": "warning: link down"},
		},
		"forced, from a site that is lost": {
			ask: obj{"backend_id": "site-b", "mode": "forced"}, possible: true,
			target: api.Replication{BackendID: "site-b", Reachable: true, Lag: 1400 * time.Millisecond, Error: "default: no such file"},
			says:   map[string]string{"replication": "warning: the target is not replicating, and is 1.4s behind: default: no such file"},
		},
		"forced, to a site out of reach": {
			ask: obj{"backend_id": "site-b", "mode": "forced"}, unreachable: errors.New("far: no route"), target: follows, possible: true,
			says: map[string]string{"reach": "warning: far: no route"},
		},
		"after a measurement that is old": {
			ask: obj{"backend_id": "site-b", "mode": "forced"}, possible: true,
			target: follows, age: 6 * time.Hour,
			says: map[string]string{"replication": "warning: unknown what would be lost"},
		},
		"to a site that is far behind": {
			ask: obj{"backend_id": "site-b", "mode": "forced"}, possible: true,
			target: api.Replication{BackendID: "site-b", Reachable: true, Healthy: true, Lag: time.Hour},
			says:   map[string]string{"replication": "warning: a forced failover loses that"},
		},
		"to the site in use": {
			ask: obj{"backend_id": "default", "mode": "forced"}, target: follows, possible: true,
			says: map[string]string{"request": "ok: nothing would change"},
		},
		"to a site that it does not have": {
			ask: obj{"backend_id": "site-x", "mode": "forced"}, target: follows,
			says: map[string]string{"request": "failed: site-x", "members": ""},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := apitest.NewNode(t)
			c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
				cfg.Reaches = func(context.Context, string, string, string) error { return tc.unreachable }
				cfg.Replication = func(string) []api.Replication {
					measured := tc.target
					measured.At = time.Now().Add(-tc.age)
					return []api.Replication{measured}
				}
			}))
			before := n.State.Index()
			tc.ask["cluster"] = apitest.ClusterAA
			got := c.Do(http.MethodPost, "/v1/failovers?dry_run=true", tc.ask)
			if got.Status != http.StatusOK || got.At(t, "possible") != tc.possible || n.State.Index() != before {
				t.Fatalf("got %d %s, and the state went from %d to %d", got.Status, got.Body, before, n.State.Index())
			}
			var plan struct{ Checks []any }
			if err := json.Unmarshal(got.Body, &plan); err != nil {
				t.Fatal(err)
			}
			for i := range plan.Checks {
				check, _ := got.At(t, "checks", i, "name").(string)
				result, part, _ := strings.Cut(tc.says[check], ": ")
				message, _ := got.At(t, "checks", i, "message").(string)
				if result != "" && (got.At(t, "checks", i, "result") != result || !strings.Contains(message, part)) {
					t.Errorf("%s: %s, want %s", check, got.Body, tc.says[check])
				}
				if got.At(t, "checks", i, "value") == "" || got.At(t, "checks", i, "threshold") == "" {
					t.Errorf("%s lacks its value or its threshold: %s", check, got.Body)
				}
				delete(tc.says, check)
			}
			if len(tc.says) > 0 {
				t.Errorf("no check named %v", tc.says)
			}
		})
	}
}

// When the storage of a site is lost, its members are in error. They follow all the same, unless
// their driver cannot be opened.
func TestMembersOfALostSiteFollow(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	for _, host := range []string{"vol1@aa", "vol2@aa"} {
		n.Do(t, fsm.MemberSwitched{Host: host, Epoch: 1, ActiveBackendID: fsm.DefaultBackendID, Error: "the site is gone"})
	}
	n.Do(t, fsm.ReportServiceError{Host: "vol2@aa", Error: "no such driver"})
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	got := c.Do(http.MethodPost, "/v1/failovers?dry_run=true", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
	if want := "2 of 3 switch, without vol2@aa (error)"; !strings.Contains(string(got.Body), want) {
		t.Errorf("got %s, want %q", got.Body, want)
	}
}

// Neither a forced failover nor the state of the cluster suggests a site that no member may
// promote.
func TestMembersOnOtherStorageFailOverNothing(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.RegisterService{Host: "new@cc", Node: "new", Cluster: "misnamed@cc", Targets: []string{"site-b"}})
	for _, host := range []string{"vol1@aa", "new@cc"} {
		n.Do(t, fsm.ReportSites{Host: host, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A"}, {BackendID: "site-b", Identity: "B"}}})
	}
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	got := c.Do(http.MethodPost, "/v1/failovers?dry_run=true", obj{"cluster": "misnamed@cc", "backend_id": "site-b", "mode": "forced"})
	if got.At(t, "possible") != false || !strings.Contains(string(got.Body), "correct the cluster") {
		t.Errorf("got %s", got.Body)
	}
	if got := c.Do(http.MethodGet, "/v1/clusters/misnamed@cc", nil); got.At(t, "not_ready", 0) != "site-b" {
		t.Errorf("got %s", got.Body)
	}
	before := n.State.Index()
	got = c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": "misnamed@cc", "backend_id": "site-b", "mode": "forced"})
	if got.Status != http.StatusConflict || !strings.Contains(string(got.Body), "correct the cluster") || n.State.Index() != before {
		t.Errorf("a request that must fail was not refused: %d %s", got.Status, got.Body)
	}
}

// A request that names the version of a plan is refused once a check has another result.
func TestOnlyThePlanThatWasSeenIsCarriedOut(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	ask := obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}
	plan := func() any { return c.Do(http.MethodPost, "/v1/failovers?dry_run=true", ask).At(t, "version") }
	seen := plan()
	if again := plan(); again != seen {
		t.Errorf("the version is %v, then %v, although nothing has changed", seen, again)
	}
	n.Do(t, fsm.RegisterService{Host: "new@aa", Node: "new", Cluster: apitest.ClusterAA, Targets: []string{"site-b"}})
	c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "mode": "forced"})
	n.Finish(t, "")
	ask["plan_version"] = seen
	if got := c.Do(http.MethodPost, "/v1/failovers", ask); got.Status != http.StatusConflict ||
		got.At(t, "code") != client.CodeStale || got.At(t, "field") != "plan_version" || got.At(t, "value") != seen {
		t.Errorf("with an old plan: %d %s", got.Status, got.Body)
	}
	ask = obj{"cluster": apitest.ClusterAA, "backend_id": "default", "mode": "forced"}
	ask["plan_version"] = plan()
	if got := c.Do(http.MethodPost, "/v1/failovers", ask); got.Status != http.StatusAccepted {
		t.Errorf("with the present plan: %d %s", got.Status, got.Body)
	}
}

// The operator has confirmed a loss. A plan with a greater one has another version.
func TestPlanVersionCoversWhatIsLost(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	target := api.Replication{BackendID: "site-b", Reachable: true, Healthy: true}
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.Replication = func(string) []api.Replication {
			target.At = time.Now()
			return []api.Replication{target}
		}
	}))
	volume := func() {
		apitest.CreateVolume(t, c, obj{"size": 1})
		n.Work(t)
	}
	var before any
	for _, step := range []struct {
		name    string
		do      func()
		changes bool
	}{
		{"a volume that stays", volume, true},
		{"a second one", volume, true},
		{"a member that is down", func() { n.SetUp("vol2@aa", false) }, true},
		{"a second one", func() { n.SetUp("vol3@aa", false) }, true},
		{"a second of lag", func() { target.Lag = time.Second }, false},
		{"a target that no longer follows", func() { target.Healthy = false }, true},
	} {
		step.do()
		version := c.Do(http.MethodPost, "/v1/failovers?dry_run=true", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"}).At(t, "version")
		if changed := version != before; changed != step.changes {
			t.Errorf("%s: the version has changed: %v", step.name, changed)
		}
		before = version
	}
}

// The nodes of the lost site are down already, so no other site counts as lost, too.
func TestPlanKnowsWhichNodesAreLost(t *testing.T) {
	t.Parallel()
	for lost, want := range map[string]string{"default": "ok", "elsewhere": "warning"} {
		n := apitest.NewNode(t)
		n.PeerList = []api.Peer{
			{ID: "a", Site: lost, Voter: true}, {ID: "b", Site: "b", Voter: true, Alive: true}, {ID: "c", Site: "c", Voter: true, Alive: true},
		}
		got := apitest.NewClient(t, apitest.NewServer(t, n)).Do(http.MethodPost, "/v1/failovers?dry_run=true", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
		if got.At(t, "checks", 1, "name") != "quorum" || got.At(t, "checks", 1, "result") != want {
			t.Errorf("nodes down at %s: %s", lost, got.Body)
		}
	}
}

// A failback brings the volumes without replication back into use, so none of them stays.
func TestPlanCountsVolumesWithoutReplication(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	volume := apitest.CreateVolume(t, c, obj{"size": 1})
	n.Work(t)
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v3/volumes/"+volume+"/action", obj{"os-attach": obj{"mountpoint": "/dev/vdb", "host_name": "h"}}), http.StatusAccepted)
	ask := func(site, want string) {
		t.Helper()
		got := c.Do(http.MethodPost, "/v1/failovers?dry_run=true", obj{"cluster": apitest.ClusterAA, "backend_id": site})
		if !strings.Contains(string(got.Body), want) {
			t.Errorf("to %s: got %s, want %q", site, got.Body, want)
		}
	}
	ask("site-b", "0 fail over, 1 stay")
	ask("site-b", "; not replicated: "+volume)
	ask("site-b", "1 lose their volume, because it stays")
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "mode": "forced"}), http.StatusAccepted)
	n.Finish(t, "")
	ask("default", `"message":"0 fail over"`)
}

// The members may take seconds to answer.
func TestRequestWithAPlanAsksTheMembersOnce(t *testing.T) {
	t.Parallel()
	asked := 0
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) {
		cfg.Reaches = func(context.Context, string, string, string) error { asked++; return nil }
	}))
	ask := obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "mode": "planned"}
	ask["plan_version"] = c.Do(http.MethodPost, "/v1/failovers?dry_run=true", ask).At(t, "version")
	asked = 0
	if got := c.Do(http.MethodPost, "/v1/failovers", ask); got.Status != http.StatusAccepted || asked != 1 {
		t.Errorf("got %d %s after %d questions", got.Status, got.Body, asked)
	}
}

func TestPlanNamesTheContactThatARestartedMemberRecalls(t *testing.T) {
	t.Parallel()
	c := apitest.NewClient(t, apitest.NewServer(t, apitest.NewNode(t), func(cfg *api.Config) {
		cfg.Replication = nil
		cfg.Recalled = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-b", Lag: -1, Recalled: true, Contact: fsm.Contact{At: fsm.TimeOf(time.Now()), LagKnown: true, LagMS: 4200}}}
		}
	}))
	got := c.Do(http.MethodPost, "/v1/failovers?dry_run=true", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
	if !strings.Contains(string(got.Body), "up to 4.2s behind at the last contact") {
		t.Errorf("got %s", got.Body)
	}
}

func TestAPlannedFailoverNamesTheFirstUnreplicatedVolumesAndTheRemedy(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	for range 5 {
		apitest.CreateVolume(t, c, obj{"size": 1, "name": "db"})
	}
	n.Work(t)
	const named = "not replicated: db, db, db and 2 more"
	for mode, want := range map[string]string{
		"forced":  named + `"`,
		"planned": named + "; to take a volume along, first give it a replicated type: lockstep volume retype",
	} {
		got := c.Do(http.MethodPost, "/v1/failovers?dry_run=true", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "mode": mode})
		if !strings.Contains(string(got.Body), want) {
			t.Errorf("%s: got %s, want %q", mode, got.Body, want)
		}
	}
}
