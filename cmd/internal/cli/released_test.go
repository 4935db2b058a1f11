package cli_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
)

func TestSnapshotsOfVolumesKeepTheirFirstCommands(t *testing.T) {
	t.Parallel()
	addr := node(t)
	for _, line := range []string{"snapshot create db --name s", "snapshot list -o json", "snapshot delete s1"} {
		_, want, _ := run(t, addr, strings.Fields("volume "+line)...)
		if code, got, stderr := run(t, addr, strings.Fields(line)...); code != cli.ExitDone || got != want || got == "" {
			t.Errorf("%s: exit code %d: got %q, want %q: %s", line, code, got, want, stderr)
		}
	}
	if _, help, _ := run(t, addr, "snapshot", "--help"); strings.Contains(help, "delete") {
		t.Errorf("the help lists them: %s", help)
	}
}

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
		if code, stdout, stderr := run(t, s.URL, "peers", "remove", id); code != cli.ExitDone || stdout != "removed "+id+"\n" {
			t.Errorf("%s: exit code %d: %s%s", id, code, stdout, stderr)
		}
	}
	if code, _, stderr := run(t, s.URL, "peers", "remove", "up", "--timeout", "4s"); code != cli.ExitUsage || !strings.Contains(stderr, "needs --yes") {
		t.Errorf("up: exit code %d: %s", code, stderr)
	}
	if got := removals.Load(); got != 2 {
		t.Errorf("removed %d nodes, want 2", got)
	}
}
