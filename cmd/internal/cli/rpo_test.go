package cli_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestAnRPOTargetThatTheStorageMayMissGetsAWarning(t *testing.T) {
	t.Parallel()
	for target, wantsNote := range map[string]bool{"1m": true, "2m": false} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			cl := client.Cluster{Name: "prod@ceph", SetupFaults: []client.SetupFault{{Message: "snapshots are too rare"}}}
			if r.Method != http.MethodGet {
				cl.Promise = &client.Promise{MaxLoss: target}
			}
			_ = json.NewEncoder(w).Encode(cl)
		}))
		_, stdout, stderr := run(t, s.URL, "rpo", "set", "prod@ceph", "--rpo", target)
		s.Close()
		if strings.Contains(stderr, "cannot meet") != wantsNote || !strings.Contains(stdout, "snapshots are too rare") {
			t.Errorf("--rpo %s: got %s%s", target, stdout, stderr)
		}
	}
}

func TestAMistypedRPOTargetIsNamed(t *testing.T) {
	t.Parallel()
	addr := node(t)
	for typed, want := range map[string]string{"5": `RPO "5": must be`, "5min": `RPO "5min": must be`, "dev@files": "give an RPO target"} {
		if code, _, stderr := run(t, addr, "rpo", "set", typed); code != term.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: got exit code %d and %q, want %q", typed, code, stderr, want)
		}
	}
}
