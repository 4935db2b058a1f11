package cli_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestAScriptRemovesOnlyANodeThatIsDownWithoutYes(t *testing.T) {
	t.Parallel()
	var looks, removals atomic.Int32
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/peers", func(w http.ResponseWriter, _ *http.Request) {
		peers := []client.Peer{{ID: "up", Alive: true}, {ID: "down"}, {ID: "stopped", Alive: looks.Add(1) < 3}}
		_ = json.NewEncoder(w).Encode(map[string]any{"peers": peers})
	})
	mux.HandleFunc("DELETE /v1/peers/{id}", func(w http.ResponseWriter, _ *http.Request) {
		removals.Add(1)
		w.WriteHeader(http.StatusNoContent)
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	for _, id := range []string{"stopped", "down"} {
		if code, stdout, stderr := run(t, s.URL, "node", "remove", id); code != term.ExitDone || stdout != "removed "+id+"\n" {
			t.Errorf("%s: exit code %d: %s%s", id, code, stdout, stderr)
		}
	}
	if code, _, stderr := run(t, s.URL, "node", "remove", "up", "--timeout", "4s"); code != term.ExitUsage || !strings.Contains(stderr, "needs --yes") {
		t.Errorf("up: exit code %d: %s", code, stderr)
	}
	if got := removals.Load(); got != 2 {
		t.Errorf("removed %d nodes, want 2", got)
	}
}

// Neither release can tell how much of the log a node of df4a9ef has.
func TestStatusAdvisesNoRecoveryAmongNodesOfTheFirstRelease(t *testing.T) {
	t.Parallel()
	for name, peers := range map[string][]client.Peer{
		"asked at one": {{ID: "a", Alive: true, Format: 1}, {ID: "b"}, {ID: "c"}},
		"asked beside one": {
			{ID: "a", Alive: true, Format: 2, LastIndex: 7}, {ID: "b", Error: "it runs the release df4a9ef, and so on"}, {ID: "c"},
		},
	} {
		for i := range peers {
			peers[i].Suffrage = "voter"
		}
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(map[string]any{"node": "a", "term": 2, "peers": peers})
		}))
		_, stdout, stderr := run(t, s.URL, "status")
		s.Close()
		if !strings.Contains(stdout, "all nodes must stop") || !strings.Contains(stdout, "1 of 3 voters") || strings.Contains(stdout, "recover") ||
			!strings.Contains(stdout, "release 0.1.0") ||
			!strings.Contains(stdout, "next: start every agent with the same release") {
			t.Errorf("%s: %s%s", name, stdout, stderr)
		}
	}
}

func TestCommandThatANodeLacksLeadsToTheUpgrade(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprintf(w, `{"status": 404, "code": "not_found", "detail": "There is no route %s."}`, r.URL.Path)
	}))
	defer s.Close()
	if _, _, stderr := run(t, s.URL, "upgrade", "status"); !strings.Contains(stderr, "docs/upgrade.md") {
		t.Errorf("got %s", stderr)
	}
}
