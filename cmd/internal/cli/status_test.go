package cli_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// wait holds a request until the client gives up.
func wait(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // a server detects a closed connection only after it has read the body
	<-r.Context().Done()
}

// cutOff serves the API of a node that is up but cannot reach a leader. It answers from
// its own state, and holds every other request until the client gives up.
func cutOff(t *testing.T, status client.Status) string {
	t.Helper()
	mux := http.NewServeMux()
	answer := func(w http.ResponseWriter, body any) { _ = json.NewEncoder(w).Encode(body) }
	mux.HandleFunc("/", wait)
	mux.HandleFunc("GET /v1/status", func(w http.ResponseWriter, _ *http.Request) { answer(w, status) })
	mux.HandleFunc("GET /v1/peers", func(w http.ResponseWriter, _ *http.Request) { answer(w, map[string]any{"peers": []client.Peer{}}) })
	mux.HandleFunc("GET /v1/clusters", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("consistency") != string(client.Stale) {
			wait(w, r)
			return
		}
		answer(w, map[string]any{"clusters": []client.Cluster{truth}})
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

// watcher cancels a command after it has printed a number of screens.
type watcher struct {
	strings.Builder

	left int
	stop func()
}

func (s *watcher) Write(p []byte) (int, error) {
	s.left -= strings.Count(string(p), "Ctrl-C ends the watch")
	if s.left == 0 {
		s.stop()
	}
	return s.Builder.Write(p)
}

func (s *watcher) WriteString(text string) (int, error) { return s.Write([]byte(text)) }

func TestAWatchedStatusOutlastsAnOutage(t *testing.T) {
	t.Parallel()
	var asked atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/status" && asked.Add(1) == 2 {
			http.Error(w, "no luck", http.StatusBadRequest)
			return
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"node": "n1", "leader": "n1", "peers": []client.Peer{}, "clusters": nil})
	}))
	t.Cleanup(s.Close)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	out := &watcher{left: 3, stop: stop}
	code := cli.Main(ctx, cli.Process{Args: []string{"--addr", s.URL, "status", "--watch"}, In: strings.NewReader(""), Out: out, Err: io.Discard})
	got := regexp.MustCompile(`(?m)^[A-Z]+:`).FindAllString(out.String(), -1)
	if want := []string{"WARNING:", "UNKNOWN:", "WARNING:"}; code != term.ExitDone || !slices.Equal(got, want) {
		t.Errorf("got the code %d and the verdicts %v, want %v:\n%s", code, got, want, out.String())
	}
}

// For a node that answers but reaches no leader, status shows the node's state and why it
// may be stale.
func TestStatusOfANodeThatReachesNoLeader(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		status client.Status
		says   []string
	}{
		"its leader does not answer": {
			client.Status{Node: "node3", Leader: "node1", NotReady: "this node's replication stands still"},
			[]string{"node node3 answers, but reaches no leader (the last one was node1)", "may be old"},
		},
		"it knows no leader": {
			client.Status{Node: "node3", NotReady: "there is no leader"},
			[]string{"node node3 answers, but knows no leader", "may be old"},
		},
		"it was removed": {
			client.Status{Node: "node3", Leader: "node1", Expelled: true, NotReady: "it was removed: empty its directory"},
			[]string{"node node3 answers, but the other nodes refuse it", "may be old", "hint: the other nodes may have a leader: ask another node"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, stdout, stderr := run(t, cutOff(t, tc.status), "status", "--timeout", "6s")
			if code != term.ExitNoLeader || !strings.Contains(stdout, truth.Name) {
				t.Errorf("exit code %d, shown: %s", code, stdout)
			}
			_, details, _ := run(t, cutOff(t, tc.status), "status", "--verbose", "--timeout", "6s")
			if strings.Contains(stdout+details, "0 of 0") || !strings.Contains(details, "starting: ") {
				t.Errorf("the output does not show that the node is starting: %s", details)
			}
			if n := strings.Count(stdout+stderr, tc.status.NotReady); n != 1 {
				t.Errorf("the output has the reason why the node is not ready %d times, want once:\n%s%s", n, stdout, stderr)
			}
			for _, part := range tc.says {
				if !strings.Contains(stderr, part) {
					t.Errorf("%q does not contain %q", stderr, part)
				}
			}
		})
	}
}

// Every command reports a node without a leader as status does, with the same exit code,
// although such a node holds requests without an answer.
func TestEveryCommandOfANodeThatReachesNoLeader(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		status client.Status
		says   []string
	}{
		"its leader does not answer": {
			client.Status{Node: "node3", Leader: "node1", NotReady: "this node's replication stands still"},
			[]string{"node node3 answers, but reaches no leader", "(not ready: this node's replication stands still)", "lockstep status"},
		},
		"it knows no leader": {client.Status{Node: "node3"}, []string{"node node3 answers, but knows no leader", "lockstep status"}},
		"it was removed": {
			client.Status{Node: "node3", Leader: "node1", Expelled: true, NotReady: "it was removed: empty its directory"},
			[]string{"node node3 answers, but the other nodes refuse it (not ready: it was removed: empty its directory)", "ask another node"},
		},
	} {
		for _, line := range []string{"cluster list", "cluster show dev@files", "volume create --size 1", "failover dev@files site-b --yes", "node remove node1 --yes", "history failovers list"} {
			t.Run(name+": "+line, func(t *testing.T) {
				t.Parallel()
				code, _, stderr := run(t, cutOff(t, tc.status), append(strings.Fields(line), "--timeout", "600ms")...)
				if code != term.ExitNoLeader || strings.Contains(stderr, "no node answers") {
					t.Errorf("exit code %d: %s", code, stderr)
				}
				for _, part := range tc.says {
					if !strings.Contains(stderr, part) {
						t.Errorf("%q does not contain %q", stderr, part)
					}
				}
			})
		}
	}
}

// A caller who may not read the status still learns what the readiness endpoint says.
func TestNoLeaderForACallerWhoMayNotSeeTheStatus(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.HandleFunc("/", wait)
	mux.HandleFunc("GET /v1/status", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
		_ = json.NewEncoder(w).Encode(map[string]any{"detail": "not ready: there is no leader"})
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	code, _, stderr := run(t, s.URL, "volume", "list", "--timeout", "600ms")
	if code != term.ExitNoLeader || !strings.Contains(stderr, "answers, but is not ready: there is no leader") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

// A slow node that has a leader is reported as slow, not as leaderless.
func TestASlowAnswer(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.HandleFunc("/", wait)
	mux.HandleFunc("GET /v1/status", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(client.Status{Node: "node3", Leader: "node1"})
	})
	mux.HandleFunc("GET /v1/clusters", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{"clusters": []}`)) })
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	code, _, stderr := run(t, s.URL, "volume", "list", "--timeout", "600ms")
	if code != term.ExitError || !strings.Contains(stderr, "node node3 is up, but the request timed out") || !strings.Contains(stderr, "--timeout") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

// Commands that only read show what a node without a leader last knew, and say so.
func TestReadersShowWhatANodeWithoutALeaderKnew(t *testing.T) {
	t.Parallel()
	addr := cutOff(t, client.Status{Node: "node3", NotReady: "there is no leader"})
	code, stdout, stderr := run(t, addr, "cluster", "site", "list")
	if code != term.ExitNoLeader || !strings.Contains(stdout, truth.Name) || !strings.Contains(stderr, "the output may be old") {
		t.Errorf("exit code %d, shown: %s%s", code, stdout, stderr)
	}
}

// Each command that shows what the nodes agree on must say when that may be old.
func TestEveryReaderSaysThatThereIsNoLeader(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/v1/runs/") {
			_, _ = w.Write([]byte(`{"drill": {}, "steps": [{}]}`))
			return
		}
		_, _ = w.Write([]byte("{}"))
	}))
	t.Cleanup(s.Close)
	found := 0
	var look func(cmd *cobra.Command)
	look = func(cmd *cobra.Command) {
		for _, child := range cmd.Commands() {
			look(child)
		}
		offline := strings.Contains(cmd.CommandPath(), " policy ") || strings.Contains(cmd.CommandPath(), " token ")
		if offline || !slices.Contains([]string{"list", "show", "status"}, cmd.Name()) {
			return
		}
		found++
		line := strings.Fields(cmd.CommandPath())[1:]
		for range len(strings.Fields(cmd.Use)) - 1 { // its arguments
			line = append(line, volume.ID)
		}
		code, _, stderr := run(t, s.URL, line...)
		if code != term.ExitNoLeader || !strings.Contains(stderr, "the output may be old") {
			t.Errorf("%s: exit code %d: %s", strings.Join(line, " "), code, stderr)
		}
	}
	look(cli.Commands())
	if found < 15 {
		t.Errorf("only %d commands found", found)
	}
	// Releases have this exit code.
	if code, _, stderr := run(t, s.URL, "volume", "show", "newer"); code != term.ExitRefused || !strings.Contains(stderr, "the output may be old") {
		t.Errorf("volume show of an unknown name: exit code %d: %s", code, stderr)
	}
}

func TestStatusJustAfterAPlannedFailover(t *testing.T) {
	t.Parallel()
	cl := client.Cluster{
		Name: "dev@files", ActiveBackendID: "site-b", ReplicationStatus: "failed-over", Targets: []string{"site-b"},
		Outlook: []client.Outlook{{
			BackendID: "default", State: client.SiteBehind, Planned: client.Prospect{Possible: true}, Loss: client.Loss{Message: "some writes"},
		}},
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := map[string]any{"leader": "node1"}
		if r.URL.Path == "/v1/clusters" {
			answer["clusters"] = []client.Cluster{cl}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	t.Cleanup(s.Close)
	_, stdout, stderr := run(t, s.URL, "status", "--verbose")
	for _, want := range []string{"failed-over, enabled", "until this site has synced, a forced failover loses some writes; a planned one syncs first"} {
		if !strings.Contains(stdout, want) {
			t.Errorf("want %q in\n%s%s", want, stdout, stderr)
		}
	}
}
