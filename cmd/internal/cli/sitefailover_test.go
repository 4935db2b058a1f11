package cli_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// burning is a deployment that loses the site default. The ID of each failover is the name
// of its cluster.
type burning struct {
	clusters []client.Cluster
	ends     map[string]client.Failover // how the failovers end; the others are refused
	shown    func(client.Cluster) client.Cluster
	servers  *client.ServerPlan // in every plan
	accept   func()             // runs before the answer to each request; may be nil

	mu    sync.Mutex
	asked []client.FailoverRequest
	keys  []string
	runs  map[string]client.RunOptions // by cluster; nil: they are not noted
}

// atDefault returns a cluster that works at the site default, and its other sites.
func atDefault(name string, targets ...string) client.Cluster {
	return client.Cluster{Name: name, ActiveBackendID: "default", Epoch: 1, Index: 7, Targets: targets}
}

func (b *burning) serve(t *testing.T) (addr string) {
	t.Helper()
	mux := http.NewServeMux()
	says := func(w http.ResponseWriter, status int, body any) {
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body)
	}
	mux.HandleFunc("GET /v1/clusters", func(w http.ResponseWriter, _ *http.Request) {
		says(w, http.StatusOK, map[string]any{"clusters": b.clusters})
	})
	mux.HandleFunc("GET /v1/clusters/{name}", func(w http.ResponseWriter, r *http.Request) {
		i := slices.IndexFunc(b.clusters, func(cl client.Cluster) bool { return cl.Name == r.PathValue("name") })
		cl := b.clusters[i]
		if b.shown != nil {
			cl = b.shown(cl)
		}
		says(w, http.StatusOK, cl)
	})
	mux.HandleFunc("GET /v1/failovers/{id}", func(w http.ResponseWriter, r *http.Request) {
		says(w, http.StatusOK, b.ends[r.PathValue("id")])
	})
	mux.HandleFunc("POST /v1/failovers", func(w http.ResponseWriter, r *http.Request) {
		var whole client.RunRequest
		_ = json.NewDecoder(r.Body).Decode(&whole)
		asked := whole.FailoverRequest
		end, possible := b.ends[asked.Cluster]
		if r.URL.Query().Get("dry_run") == "true" {
			p := planFor(asked, possible)
			p.Servers = b.servers
			says(w, http.StatusOK, p)
			return
		}
		b.mu.Lock()
		b.asked, b.keys = append(b.asked, asked), append(b.keys, r.Header.Get("Idempotency-Key"))
		if b.runs != nil {
			b.runs[asked.Cluster] = whole.RunOptions
		}
		b.mu.Unlock()
		if b.accept != nil {
			b.accept()
		}
		if !possible {
			says(w, http.StatusConflict, map[string]any{"code": "conflict", "detail": "the storage is ahead"})
			return
		}
		end.Phase = client.PhaseDraining
		says(w, http.StatusAccepted, end)
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

// take returns the requests since the last call, and their idempotency keys.
func (b *burning) take() (asked []client.FailoverRequest, keys []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	asked, keys = b.asked, b.keys
	b.asked, b.keys = nil, nil
	return asked, keys
}

//nolint:revive // possible is what the plan says
func planFor(asked client.FailoverRequest, possible bool) client.Plan {
	p := client.Plan{
		Cluster: asked.Cluster, From: "default", Target: asked.BackendID, Mode: asked.Mode, Possible: possible,
		Checks: []client.Check{
			{Name: "request", Result: "ok", Message: "the deployment accepts it"},
			{Name: "quorum", Result: "warning", Message: "2 of 3 voters are up"},
			{Name: "replication", Result: "ok", Message: "the writes of the last 200ms may be lost"},
			{Name: "members", Result: "warning", Message: "1 of 2 follow, without node1@" + asked.Cluster},
		},
	}
	if !possible {
		p.Checks[0] = client.Check{Name: "request", Result: "failed", Message: "the storage is ahead"}
	}
	return p
}

// ended returns the end of the failover of a cluster to site-b.
func ended(cluster, phase string) client.Failover {
	return client.Failover{ID: cluster, Cluster: cluster, From: "default", Target: "site-b", Mode: "forced", Phase: phase, Attempt: 1, Epoch: 2, Index: 9}
}

// mixed returns a deployment with a cluster for each outcome.
func mixed() *burning {
	half, broken := ended("half", client.PhaseDone), ended("broken", client.PhaseFailed)
	half.Members = []client.FailoverMember{{Host: "node2@half", State: "error", Error: "no answer", Up: new(true)}}
	broken.Error = "the array is on fire"
	halfway := atDefault("half", "site-b")
	halfway.Members = []client.ClusterMember{{Host: "node1@half", State: "down"}, {Host: "node2@half", State: "current"}}
	away := atDefault("away", "site-b")
	away.ActiveBackendID = "site-b"
	return &burning{
		clusters: []client.Cluster{
			atDefault("ahead", "site-b"), away, atDefault("broken", "site-b"), atDefault("good", "site-b"), halfway,
			atDefault("lonely"), atDefault("slow", "site-b"), atDefault("wide", "site-b", "site-c"),
		},
		ends: map[string]client.Failover{
			"away": {}, "broken": broken, "good": ended("good", client.PhaseDone), "half": half, "lonely": {},
			"slow": ended("slow", client.PhasePromoting), "wide": ended("wide", client.PhaseDone),
		},
	}
}

// only leaves the named clusters in the deployment.
func (b *burning) only(names string) *burning {
	b.clusters = slices.DeleteFunc(b.clusters, func(cl client.Cluster) bool { return !slices.Contains(strings.Fields(names), cl.Name) })
	return b
}

// Every cluster at the site is asked to leave, whatever happens to the others. The worst
// outcome decides the exit code.
func TestFailoverOfASite(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		clusters, flags string
		code            int
		asked           string // clusters whose failover was requested
		says            []string
	}{
		"all done":        {"away good", "-y --wait", term.ExitDone, "good", []string{"done", "lockstep cluster enable good"}},
		"accepted":        {"good slow", "-y", term.ExitDone, "good slow", []string{"running", "lockstep history failovers watch slow"}},
		"partly":          {"good half", "-y --wait", term.ExitPartly, "good half", []string{"the primary site works, by the last report of 1 member", "node2@half (no answer)", "lockstep history failovers show half", "1 of 2 clusters not done: 1 partly"}},
		"too slow":        {"half slow", "-y --wait --timeout 1s", term.ExitRunning, "half slow", []string{"promoting: ", "lockstep history failovers watch slow"}},
		"refused":         {"ahead good half", "-y --wait", term.ExitRefused, "ahead good half", []string{"the storage is ahead", "lockstep failover ahead site-b --dry-run"}},
		"failed":          {"ahead broken good", "-y --wait", term.ExitError, "ahead broken good", []string{"the array is on fire", "lockstep failover broken site-b --wait", "1 failed, 1 refused"}},
		"no other site":   {"good lonely", "-y --wait", term.ExitRefused, "good", []string{"it has no other site", "lockstep cluster show lonely"}},
		"several targets": {"good wide", "-y --wait", term.ExitRefused, "good", []string{"name one with --to: site-b, site-c", "lockstep failover --site default --to SITE"}},
		"chosen target":   {"good wide", "-y --wait --to site-c", term.ExitRefused, "wide", []string{"it has no site site-c, only site-b"}},
		"left out":        {"good half", "-y --wait --except half", term.ExitDone, "good", []string{"done"}},
		"plan":            {"ahead good", "--dry-run", term.ExitRefused, "", []string{"it would be refused: the storage is ahead"}},
		"possible plan":   {"good", "--dry-run", term.ExitDone, "", []string{"good", "the writes of the last 200ms may be lost"}},
		"unconfirmed":     {"good", "--wait", term.ExitUsage, "", []string{"without node1@good", "--yes"}},
		"planned":         {"good", "--mode planned --wait", term.ExitDone, "good", []string{"done"}},
		"nothing there":   {"away", "-y", term.ExitDone, "", []string{"no cluster has to leave the primary site"}},
		"misspelled site": {"good", "-y --site north", term.ExitUsage, "", []string{`--site "north": must be the site of a cluster, one of default, site-b`}},
		"misspelled name": {"good", "-y --priority god", term.ExitUsage, "", []string{`--priority "god": must be a cluster, one of good`}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := mixed().only(tc.clusters)
			line := "failover " + tc.flags
			if !strings.Contains(line, "--site") {
				line += " --site default"
			}
			code, stdout, stderr := run(t, b.serve(t), strings.Fields(line)...)
			requests, _ := b.take()
			var asked []string
			for _, r := range requests {
				asked = append(asked, r.Cluster)
			}
			slices.Sort(asked)
			if code != tc.code || strings.Join(asked, " ") != tc.asked {
				t.Errorf("exit code %d, want %d; requested %q, want %q\n%s%s", code, tc.code, asked, tc.asked, stdout, stderr)
			}
			for _, part := range tc.says {
				if !strings.Contains(stdout+stderr, part) {
					t.Errorf("no output contains %q:\n%s%s", part, stdout, stderr)
				}
			}
		})
	}
}

func TestARefusedSiteNamesItsCauseOnce(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--dry-run", "--yes"} {
		code, stdout, _ := run(t, mixed().only("broken good half").serve(t), "failover", "--site", "default", "--to", "north", flag)
		if code != term.ExitRefused || strings.Count(stdout, "it has no site north") != 1 || !strings.Contains(stdout, "broken, good, half: ") {
			t.Errorf("%s: exit code %d:\n%s", flag, code, stdout)
		}
	}
}

// The golden files hold the table that an operator decides by, and the last report.
func TestGoldenFailoverOfASite(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"--dry-run", "--dry-run -o json", "--yes --wait", "--yes --wait -o json"} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			_, stdout, _ := run(t, mixed().only("ahead broken good half lonely").serve(t), strings.Fields("failover --site default "+line)...)
			golden(t, "failover --site default "+line, stdout)
		})
	}
}

// A repeated command follows what is under way. If the first answer was lost, the repeated
// request has the same key. After a failover has failed, it has a new one.
func TestRepeatedFailoverOfASiteBeginsNothingTwice(t *testing.T) {
	t.Parallel()
	// Each run has its own server: a request can arrive after its command has given up.
	repeat := func(index uint64) (key string) {
		b := mixed().only("good")
		b.clusters[0].Index, b.accept = index, func() { panic(http.ErrAbortHandler) }
		code, stdout, stderr := run(t, b.serve(t), "failover", "--site", "default", "-y", "--timeout", "2s")
		_, keys := b.take()
		if code != term.ExitError || len(keys) == 0 || !strings.Contains(stdout, "unknown") {
			t.Fatalf("exit code %d, keys %q\n%s%s", code, keys, stdout, stderr)
		}
		return keys[0]
	}
	if first, second, third := repeat(7), repeat(7), repeat(8); first != second || second == third {
		t.Errorf("keys %s, %s, and after a change %s", first, second, third)
	}
	for _, active := range []string{"default", "site-b"} { // before and after the switch is committed
		b := mixed().only("good")
		b.clusters[0].Failover, b.clusters[0].ActiveBackendID = "good", active
		code, stdout, stderr := run(t, b.serve(t), "failover", "--site", "default", "--wait")
		if asked, _ := b.take(); code != term.ExitDone || len(asked) > 0 || !strings.Contains(stdout, "enable good") {
			t.Errorf("at %s: exit code %d, requested %v\n%s%s", active, code, asked, stdout, stderr)
		}
	}
}

// A cluster that somebody has switched since the table was shown stays where it is now.
func TestFailoverOfASiteSparesAClusterThatHasLeft(t *testing.T) {
	t.Parallel()
	b := mixed().only("good")
	b.shown = func(cl client.Cluster) client.Cluster {
		cl.Epoch, cl.ActiveBackendID = 2, "site-c"
		return cl
	}
	code, stdout, _ := run(t, b.serve(t), "failover", "--site", "default", "-y")
	if asked, _ := b.take(); code != term.ExitRefused || len(asked) > 0 || !strings.Contains(stdout, "switched to site-c in the meantime") {
		t.Errorf("exit code %d, requested %v\n%s", code, asked, stdout)
	}
}

// The command sends eight requests at once, and those of the clusters with priority first.
func TestFailoverOfASiteBeginsWithThePriority(t *testing.T) {
	t.Parallel()
	const atOnce = 8
	b := &burning{ends: map[string]client.Failover{}}
	for i := range 3 * atOnce {
		name := fmt.Sprintf("c%02d", i)
		b.clusters, b.ends[name] = append(b.clusters, atDefault(name, "site-b")), ended(name, client.PhaseDone)
	}
	var mu sync.Mutex
	full := make(chan struct{}) // closed once as many requests as possible have arrived
	running, most := 0, 0
	b.accept = func() {
		mu.Lock()
		running++
		if running == atOnce && most < atOnce {
			close(full)
		}
		most = max(most, running)
		mu.Unlock()
		<-full
		mu.Lock()
		running--
		mu.Unlock()
	}
	code, _, stderr := run(t, b.serve(t), "failover", "--site", "default", "-y", "--priority", "c23,c11")
	if code != term.ExitDone || most != atOnce {
		t.Fatalf("exit code %d, %d requests at once: %s", code, most, stderr)
	}
	asked, _ := b.take()
	for _, name := range []string{"c23", "c11", "c00"} {
		if i := slices.IndexFunc(asked, func(r client.FailoverRequest) bool { return r.Cluster == name }); i >= atOnce {
			t.Errorf("%s was number %d", name, i+1)
		}
	}
	if strings.Index(stderr, "c23") > strings.Index(stderr, "c11") {
		t.Errorf("the table does not follow the priority: %s", stderr)
	}
}

// A real node whose two clusters lose their primary site serves both at the other one after
// a single command.
func TestARealSiteFailsOverWithOneCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path, addr := soleNode(t, dir)
	config, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	config = fmt.Appendf(config, `  - name: logs
    cluster: test@logs
    driver: file
    options: {sites: {default: %[1]s/logs-a, site-b: %[1]s/logs-b}}
`, dir)
	if err := os.WriteFile(path, config, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, site := range []string{"site-a", "site-b", "logs-a", "logs-b"} {
		if err := os.Mkdir(filepath.Join(dir, site), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	startAgent(t, path, addr)
	for _, site := range []string{"site-a", "logs-a"} {
		if err := os.Rename(filepath.Join(dir, site), filepath.Join(dir, "lost-"+site)); err != nil {
			t.Fatal(err)
		}
	}
	command := []string{"failover", "--site", "default", "--yes", "--wait", "--addr", addr}
	code, report, said := runs(t, command...)
	for _, cluster := range []string{"prod@files", "test@logs"} {
		if code != term.ExitDone || !strings.Contains(report, "lockstep cluster enable "+cluster) {
			t.Errorf("exit code %d, %s is not done:\n%s%s", code, cluster, report, said)
		}
	}
	if code, report, said := runs(t, command...); code != term.ExitDone || !strings.Contains(report, "no cluster has to leave the primary site") {
		t.Errorf("repeated: exit code %d\n%s%s", code, report, said)
	}
}
