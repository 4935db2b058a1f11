package cli_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestGuardCommandsSayWhatGuardsCannotDo(t *testing.T) {
	t.Parallel()
	enforcing := []client.Guard{{Host: "c1", Mode: "enforce", Confirmed: true, Enforcing: true}}
	covered := client.Guards{Guards: enforcing, Covered: []string{"dev@files"}}
	misnamed := client.Guards{Guards: enforcing, Unguarded: []client.UnguardedHost{{Host: "c1.example.org", Reason: "no-guard"}}}
	fenced := client.Guards{Guards: []client.Guard{{Host: "c1", Mode: "fenced", Confirmed: true}}}
	neverRun := client.Guards{Guards: []client.Guard{{Host: "c1", Mode: "observe"}}}
	faulty := client.Guards{
		Guards:    []client.Guard{{Host: "c1", Mode: "enforce", Confirmed: true, Problem: "no hook"}},
		Unguarded: []client.UnguardedHost{{Host: "c1", Reason: "not-enforcing"}},
	}
	healthy := client.Status{Leader: "node1"}

	for name, tc := range map[string]struct {
		command      string
		status       client.Status
		guards       client.Guards
		code         int
		want, unwant string
	}{
		"no guards":                  {"guard enforce --all", healthy, client.Guards{}, term.ExitDone, "no guard to enforce", "confirmed"},
		"complete coverage":          {"guard enforce --all", healthy, covered, term.ExitDone, "1 guard confirmed the order to enforce", "warning"},
		"a wrong name":               {"guard enforce --all", healthy, misnamed, term.ExitDone, "warning: guards cannot fence", "leader"},
		"no fence to end":            {"guard readmit c1", healthy, covered, term.ExitDone, "guard c1 is not fenced", "confirmed"},
		"a fenced host":              {"guard list", healthy, fenced, term.ExitDone, "lockstep guard readmit c1", "pause"},
		"a guard that has never run": {"guard list", healthy, neverRun, term.ExitDone, "check that the guard runs", "can fence"},
		"a faulty guard":             {"guard list", healthy, faulty, term.ExitDone, "fix its guard's problem", "guard enforce"},
		"guards at the other site":   {"guard list", healthy, client.Guards{Guards: enforcing}, term.ExitDone, "no guard enforces there", "can fence"},
		"a leaderless list":          {"guard list", client.Status{}, covered, term.ExitNoLeader, "#guests-are-paused", "can fence"},
		"a leaderless order":         {"guard enforce c1", client.Status{}, covered, term.ExitDone, "Waiting for a leader", "warning"},
		"a failover to fenced hosts": {
			"history failovers watch f1",
			client.Status{Leader: "node1", Guards: client.GuardCounts{Fenced: 1}},
			fenced, term.ExitDone, "lockstep guard readmit --all", "pause",
		},
	} {
		mux := cannedAPI{http.NewServeMux()}
		mux.says("GET /v1/status", http.StatusOK, tc.status)
		mux.says("GET /v1/guards", http.StatusOK, tc.guards)
		mux.says("POST /v1/guards/c1/enforce", http.StatusNoContent, nil)
		mux.says("GET /v1/clusters/dev@files", http.StatusOK, atDefault("dev@files", "site-b"))
		mux.says("GET /v1/failovers/f1", http.StatusOK, client.Failover{ID: "f1", Cluster: "dev@files", Phase: client.PhaseDone})
		server := httptest.NewServer(mux)
		code, stdout, stderr := run(t, server.URL, strings.Fields(tc.command)...)
		server.Close()
		if output := stdout + stderr; code != tc.code || !strings.Contains(output, tc.want) || strings.Contains(output, tc.unwant) {
			t.Errorf("%s: got exit code %d and\n%s\nwant %d and %q, without %q", name, code, output, tc.code, tc.want, tc.unwant)
		}
	}
}
