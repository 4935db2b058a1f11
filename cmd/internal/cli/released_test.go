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

// An outdated node may have the newest data.
func TestStatusAdvisesNoRecoveryBesideAnOutdatedNode(t *testing.T) {
	t.Parallel()
	peers := []client.Peer{
		{ID: "a", Suffrage: "voter", Alive: true, Format: 7, LastIndex: 7},
		{ID: "b", Suffrage: "voter", Vote: "incompatible"},
		{ID: "c", Suffrage: "voter"},
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]any{"node": "a", "term": 2, "peers": peers})
	}))
	defer s.Close()
	_, stdout, stderr := run(t, s.URL, "status")
	if !strings.Contains(stdout, "too old") || !strings.Contains(stdout, "1 of 3 voters") || strings.Contains(stdout, "recover") ||
		!strings.Contains(stdout, "next: start every agent with the same release") {
		t.Errorf("got %s%s", stdout, stderr)
	}
}

func TestCommandThatANodeLacksLeadsToTheUpgrade(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setCause(w, client.CodeUnknownRoute, "")
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprintf(w, `{"status": 404, "code": "not_found", "detail": "There is no route %s."}`, r.URL.Path)
	}))
	defer s.Close()
	if _, _, stderr := run(t, s.URL, "upgrade", "status"); !strings.Contains(stderr, "docs/upgrade.md") {
		t.Errorf("got %s", stderr)
	}
}
