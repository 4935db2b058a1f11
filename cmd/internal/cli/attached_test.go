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

func TestOnlyConsentAllowsAttachedClients(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]bool{
		"switchover c site-b --wait=false":                              false,
		"switchover c site-b --wait=false --allow-attached":             true,
		"switchover c site-b --wait=false --yes":                        false,
		"switchover c site-b --wait=false --yes --allow-attached":       true,
		"switchover --site default --wait=false":                        false,
		"switchover --site default --wait=false --yes":                  false,
		"failover --site default --mode planned --allow-attached":       true,
		"failback c --confirm c":                                        false,
		"failback c --yes":                                              false,
		"failback c --group 4eced89d-35d6-4e54-8510-6556139e31bb --yes": false,
	} {
		var requests, allowed atomic.Int32
		cluster := client.Cluster{Name: "c", ActiveBackendID: "default", Targets: []string{"site-b"}}
		mux := cannedAPI{http.NewServeMux()}
		mux.says("/", http.StatusOK, jsonObject{"groups": []jsonObject{{"id": "4eced89d-35d6-4e54-8510-6556139e31bb"}}})
		mux.says("/v1/clusters", http.StatusOK, jsonObject{"clusters": []client.Cluster{cluster}})
		mux.says("/v1/clusters/c", http.StatusOK, cluster)
		mux.HandleFunc("POST /v1/failovers", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("dry_run") {
				_ = json.NewEncoder(w).Encode(client.Plan{Version: "1", Possible: true, AttachedClients: 2})
				return
			}
			var asked client.FailoverRequest
			if err := json.NewDecoder(r.Body).Decode(&asked); err == nil && asked.AllowAttached {
				allowed.Add(1)
			}
			requests.Add(1)
			_ = json.NewEncoder(w).Encode(client.Failover{ID: "f1", Phase: client.PhaseDraining})
		})
		node := httptest.NewServer(mux)
		t.Cleanup(node.Close)

		_, _, stderr := run(t, node.URL, strings.Fields(line)...)
		if requests.Load() != 1 || (allowed.Load() == 1) != want {
			t.Errorf("%s: %d of %d requests allow attached clients, want %t: %s", line, allowed.Load(), requests.Load(), want, stderr)
		}
	}
}

func TestNoScreenCallsASwitchoverWithAttachedClientsLossless(t *testing.T) {
	t.Parallel()
	last := client.FailoverSummary{ID: "f1", From: "default", Target: "site-b", Mode: client.Planned, Phase: client.PhaseDone, AttachedClients: 2}
	screens := newScreens(t, jsonObject{"last_finished": last}, forcedFailover(jsonObject{"mode": "planned", "attached_clients": 2, "switched_at": "2027-01-01T00:00:00Z"}))
	screens.expect("history failovers show f1", term.ExitDone, map[string]int{"2 attached clients kept running": 1})

	_, status, _ := run(t, screens.addr, "status")
	if strings.Contains(status, "lost no writes") || !strings.Contains(status, "may have lost the last writes of 2 attached clients") {
		t.Errorf("the status is:\n%s", status)
	}
}
