package cli_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestAnRPOTargetThatTheStorageMayMissGetsAWarning(t *testing.T) {
	t.Parallel()
	for target, wantsNote := range map[string]bool{"1m": true, "2m": false} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			cl := client.Cluster{Name: "prod@ceph", SetupFaults: []client.SetupFault{{Message: "snapshots are too rare"}}}
			if r.Method != http.MethodGet {
				cl.Promise = &client.Promise{Terms: client.Terms{MaxLoss: target}}
			}
			_ = json.NewEncoder(w).Encode(cl)
		}))
		_, stdout, stderr := run(t, s.URL, "promise", "set", "prod@ceph", "--rpo", target)
		s.Close()
		if strings.Contains(stderr, "cannot meet") != wantsNote || !strings.Contains(stdout, "snapshots are too rare") {
			t.Errorf("--rpo %s: got %s%s", target, stdout, stderr)
		}
	}
}
