package cli_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// returningSite is a deployment with Nova, guards and a policy, whose primary site is back after a forced
// failover. The terminal suite has real nodes, but neither Nova nor guards.
type returningSite struct {
	mu      sync.Mutex
	cluster client.Cluster
	hosts   []client.ComputeHost
	guards  []client.Guard
	policy  client.AutoPolicy
	copies  []client.LostCopy
	changes []string

	queuedOn string // the host whose queue has a request for the instance "moved"
	broken   string // a path that fails

	// before may change the site before each request.
	before func(request string)
}

func newReturningSite(t *testing.T) (*returningSite, string) {
	t.Helper()
	s := &returningSite{
		cluster: client.Cluster{
			Name: "c@x", ActiveBackendID: "site-b", Targets: []string{"site-b"}, Nova: true, LastFailover: "f0",
			Members:  []client.ClusterMember{{Host: "n1@x", State: client.StateCurrent}},
			OldSites: []client.OldSite{{BackendID: "default", State: client.OldSiteClosed}},
			Outlook:  []client.Outlook{{BackendID: "default", State: client.SiteFollowing}, {BackendID: "site-b", State: client.SiteFollowing}},
		},
		hosts: []client.ComputeHost{
			{Name: "back", ForcedDown: true, Reporting: true}, {Name: "dead", ForcedDown: true}, {Name: "unclean", ForcedDown: true, Reporting: true},
		},
		guards: []client.Guard{{Host: "dead", Mode: "fenced"}},
		copies: []client.LostCopy{{BackendID: "default", Name: "db", Kind: "volume"}},
		policy: client.AutoPolicy{
			Name: "berlin", AutoTerms: client.AutoTerms{Clusters: []string{"c@x"}, Target: "site-b"}, AutoVerdict: client.AutoVerdict{State: "disarmed"},
		},
	}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	return s, server.URL
}

func (s *returningSite) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.before != nil {
		s.before(r.Method + " " + r.URL.Path)
	}
	failback := client.Failover{ID: "f1", Cluster: "c@x", From: "site-b", Target: "default", Mode: client.Planned, Phase: client.PhaseDone}
	siteLoss := client.Failover{ID: "f0", From: "default", Target: "site-b", SwitchedAt: at, Runs: []client.Run{{Servers: []client.RunServer{
		{ID: "started", Running: true, State: client.ServerBlocked},
		{ID: "stayed", Running: true, State: client.ServerBlocked},
		{ID: "moved", Running: true, State: client.ServerFollowed},
		{ID: "off", State: client.ServerBlocked},
	}}}}
	instances := []client.PlannedServer{
		{ID: "started", Status: "ACTIVE"}, {ID: "stayed", Status: "SHUTOFF"}, {ID: "moved", Status: "SHUTOFF"}, {ID: "off", Status: "SHUTOFF"},
	}
	isInService := func(h client.ComputeHost) bool { return h.Up }
	if !slices.ContainsFunc(s.hosts, isInService) {
		instances[0].Obstacles = []client.ServerNote{{Code: "no_host", Message: "no host is up"}}
	}
	answer := map[string]any{
		"/v1/clusters":     jsonObject{"clusters": []client.Cluster{s.cluster}},
		"/v1/clusters/c@x": s.cluster,
		"/v1/clusters/c@x/sites/default/lost-writes": client.LostWrites{Copies: s.copies},
		"/v1/compute-hosts":                          jsonObject{"hosts": s.hosts},
		"/v1/guards":                                 client.Guards{Guards: s.guards, HarmfulQueues: strings.Fields(s.queuedOn)},
		"/v1/auto":                                   jsonObject{"policies": []client.AutoPolicy{s.policy}},
		"/v1/failovers":                              failback,
		"/v1/failovers/f0":                           siteLoss,
		"/v1/servers/plan":                           client.ServerPlan{Servers: instances},
		"/v1/failovers/f1":                           failback,
	}[r.URL.Path]

	if r.URL.Query().Has("dry_run") {
		stranded := client.Check{Name: "volumes", Result: "warning", Message: "not replicated: db-rescued"}
		_ = json.NewEncoder(w).Encode(client.Plan{Possible: true, Checks: []client.Check{stranded}})
		return
	}
	if r.Method == http.MethodGet && r.URL.Path == "/v1/failovers" {
		answer = jsonObject{"failovers": []client.Failover{failback, siteLoss}}
	}
	if r.URL.Path == s.broken {
		w.WriteHeader(http.StatusForbidden)
		answer = refusalBody(http.StatusForbidden, "forbidden", "not for you")
	}
	if r.Method != http.MethodGet {
		s.changes = append(s.changes, strings.TrimPrefix(r.URL.Path, "/v1/"))
	}
	switch r.Method + " " + r.URL.Path {
	case "POST /v1/clusters/c@x/reprotect":
		s.cluster.OldSites = nil
	case "DELETE /v1/forced-down-hosts/back":
		s.hosts[0] = client.ComputeHost{Name: "back", Up: true}
	case "DELETE /v1/forced-down-hosts/unclean":
		w.WriteHeader(http.StatusConflict)
		answer = refusalBody(http.StatusConflict, "conflict", "restart nova-compute")
	case "POST /v1/guards/back/readmit":
		s.guards[0].Mode = "enforce"
		s.guards[0].Enforcing = true
	case "POST /v1/failovers":
		s.cluster.ActiveBackendID = "default"
	case "POST /v1/auto/berlin/arm":
		s.policy.State = "ready"
	}
	_ = json.NewEncoder(w).Encode(answer)
}

func (s *returningSite) takeChanges() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	changes := s.changes
	s.changes = nil
	return changes
}

func TestAGuidedFailbackDoesEachStepOnceAndDiscardsOnlyWithConsent(t *testing.T) {
	t.Parallel()
	site, addr := newReturningSite(t)
	for _, tt := range []struct {
		flags   string
		code    int
		changes string
		says    []string
	}{
		{"", term.ExitUsage, "", []string{"needs --yes without a terminal"}},
		{"--yes --forced", term.ExitUsage, "", []string{"--guided and --mode forced"}},
		{"--yes --discard-unreplicated --instances=false --hosts-off", term.ExitUsage, "", []string{"--hosts-off needs --instances"}},
		{"--yes", term.ExitUsage, "", []string{" db ", "add --discard-unreplicated", "to continue with step 2, resolve that and repeat"}},
		{
			"--yes --discard-unreplicated", term.ExitDone,
			"clusters/c@x/reprotect forced-down-hosts/back forced-down-hosts/unclean failovers auto/berlin/arm",
			[]string{"dead stays out of service", "restart nova-compute", "cannot be drilled now", "the failback is complete"},
		},
		{"--yes", term.ExitDone, "forced-down-hosts/unclean", []string{"is active at its primary site", "there is no auto-failover policy to arm"}},
	} {
		code, stdout, stderr := run(t, addr, strings.Fields("failback c@x --guided "+tt.flags)...)
		if got := site.takeChanges(); code != tt.code || !slices.Equal(got, strings.Fields(tt.changes)) {
			t.Errorf("%q: exit code %d, changes %v\n%s%s", tt.flags, code, got, stdout, stderr)
		}
		for _, part := range tt.says {
			if !strings.Contains(stdout+stderr, part) {
				t.Errorf("%q: want %q in\n%s%s", tt.flags, part, stdout, stderr)
			}
		}
	}
}

func TestAGuidedFailbackNamesStrandedVolumesAndStoppedInstancesAlsoWithYes(t *testing.T) {
	t.Parallel()
	_, addr := newReturningSite(t)
	screens{t, addr}.expect("failback c@x --guided --yes --discard-unreplicated", term.ExitDone, map[string]int{
		"not replicated: db-rescued": 1, "openstack server start": 1, "openstack server start stayed": 1,
	})
}

func TestAGuidedFailbackKeepsThePrimarysDataWhileTheClusterIsDown(t *testing.T) {
	t.Parallel()
	site, addr := newReturningSite(t)
	site.cluster.Held = true
	code, _, stderr := run(t, addr, "failback", "--site", "site-b", "--guided", "--yes", "--discard-unreplicated")
	if changes := site.takeChanges(); code != term.ExitRefused || len(changes) > 0 || !strings.Contains(stderr, "does not serve volumes") {
		t.Errorf("exit code %d, changes %v: %s", code, changes, stderr)
	}
}

func TestASiteInPlaceOfAClusterGetsTheRightCommand(t *testing.T) {
	t.Parallel()
	one := []client.Cluster{{Name: "a@x", ActiveBackendID: "default", Targets: []string{"site-b"}}}
	two := append(slices.Clone(one), client.Cluster{Name: "b@x", ActiveBackendID: "default", Targets: []string{"site-b"}})
	for _, tt := range []struct {
		clusters   []client.Cluster
		line, says string
	}{
		{two, "failover site-b", `"site-b" is a site, not a cluster: type 'lockstep failover CLUSTER site-b', with one of a@x, b@x; for all clusters`},
		{one, "failback site-b", `type 'lockstep failback CLUSTER', with one of a@x`},
		{one, "failover default --yes", "leave this one with 'lockstep failover --site default'"},
	} {
		mux := cannedAPI{http.NewServeMux()}
		mux.says("GET /v1/clusters", http.StatusOK, jsonObject{"clusters": tt.clusters})
		server := httptest.NewServer(mux)
		t.Cleanup(server.Close)
		if code, _, stderr := run(t, server.URL, strings.Fields(tt.line)...); code != term.ExitRefused || !strings.Contains(stderr, tt.says) {
			t.Errorf("%s: exit code %d: %s", tt.line, code, stderr)
		}
	}
}

// A signal ends the command at its first look at the work that it has requested.
func TestAnInterruptedWaitSaysHowToFollowTheWork(t *testing.T) {
	t.Parallel()
	for line, says := range map[string]string{
		"failover c@x site-b --yes --wait":   "watch it with lockstep history failovers watch f1",
		"reprotect c@x default --yes --wait": "to follow it, type: lockstep cluster show c@x",
		"volume create --size 1 --wait":      "to follow it, type: lockstep volume show v1",
	} {
		ctx, interrupt := context.WithCancel(t.Context())
		requested := make(chan struct{}, 1)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				requested <- struct{}{}
			} else if len(requested) > 0 {
				interrupt()
				<-r.Context().Done()
				return
			}
			_ = json.NewEncoder(w).Encode(jsonObject{
				"id": "f1", "phase": "draining", "volume": client.Volume{ID: "v1"}, "old_sites": []client.OldSite{{BackendID: "default", State: "closed"}},
				"active_backend_id": "site-b", "members": []client.ClusterMember{{State: client.StateCurrent}},
				"outlook": []client.Outlook{{BackendID: "site-b", State: client.SiteWorking}},
			})
		}))
		t.Cleanup(server.Close)
		var said strings.Builder
		code := cli.Main(ctx, cli.Process{Args: strings.Fields(line + " --addr " + server.URL), Out: &said, Err: &said})
		if code != term.ExitRunning || !strings.Contains(said.String(), "continues") || !strings.Contains(said.String(), says) {
			t.Errorf("%s: exit code %d: %s", line, code, &said)
		}
	}
}
