package cli_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Cinder's API refuses to freeze a frozen cluster. The command says that nothing had to
// change, and succeeds. Other refusals stay refusals.
func TestFreezeAndThawAgain(t *testing.T) {
	t.Parallel()
	var frozen, busy atomic.Bool
	mux := http.NewServeMux()
	for action, to := range map[string]bool{"freeze": true, "thaw": false} {
		mux.HandleFunc("PUT /v3/os-services/"+action, func(w http.ResponseWriter, _ *http.Request) {
			if busy.Load() || !frozen.CompareAndSwap(!to, to) {
				w.WriteHeader(http.StatusBadRequest)
				_ = json.NewEncoder(w).Encode(map[string]any{"badRequest": map[string]any{"code": 400, "message": "Invalid input received"}})
			}
		})
	}
	mux.HandleFunc("GET /v1/clusters", func(w http.ResponseWriter, _ *http.Request) {
		cl := client.Cluster{Name: "dev@files", Frozen: frozen.Load(), Members: []client.ClusterMember{{Host: "node1@files"}}}
		_ = json.NewEncoder(w).Encode(map[string]any{"clusters": []client.Cluster{cl}})
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	for _, step := range []struct {
		line string
		code int
		says string
	}{
		{"cluster thaw dev@files", term.ExitDone, "dev@files is thawed already: nothing had to change"},
		{"cluster freeze dev@files", term.ExitDone, "frozen dev@files"},
		{"cluster freeze dev@files", term.ExitDone, "dev@files is frozen already"},
		{"cluster freeze node1@files", term.ExitDone, "dev@files (the cluster of node1@files) is frozen already"},
		{"cluster freeze node1@files -o json", term.ExitDone, `"changed": false`},
		{"cluster thaw dev@files -o json", term.ExitDone, `"changed": true`},
		{"busy", 0, ""},
		{"cluster freeze dev@files", term.ExitRefused, "Invalid input"},
	} {
		if step.line == "busy" {
			busy.Store(true)
			continue
		}
		code, stdout, stderr := run(t, s.URL, strings.Fields(step.line)...)
		if code != step.code || !strings.Contains(stdout+stderr, step.says) {
			t.Errorf("%s: exit code %d, want %d and %q: %s%s", step.line, code, step.code, step.says, stdout, stderr)
		}
	}
}
