package cli_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// resyncing serves a cluster whose old sites change with each look, once one was requested or while
// it is unreachable. It records the request, unless it comes too early.
func resyncing(t *testing.T, active string, looks ...[]client.OldSite) (addr string, asked *string) {
	t.Helper()
	asked = new(string)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			var body struct {
				BackendID string `json:"backend_id"`
			}
			_ = json.NewDecoder(r.Body).Decode(&body)
			if looks[0][0].State != "unreachable" {
				*asked = body.BackendID
			}
			looks = looks[min(1, len(looks)-1):]
			w.WriteHeader(http.StatusAccepted)
			_ = json.NewEncoder(w).Encode(client.Cluster{})
			return
		}
		_ = json.NewEncoder(w).Encode(client.Cluster{Name: "dev@files", ActiveBackendID: active, OldSites: looks[0]})
		if len(looks) > 1 && (*asked != "" || looks[0][0].State == "unreachable") {
			looks = looks[1:]
		}
	}))
	t.Cleanup(s.Close)
	return s.URL, asked
}

// The command finds the only old site, and with --wait it shows each change until the site
// follows. A resync that ends in any other way is an error.
func TestReprotectFollowsTheResync(t *testing.T) {
	t.Parallel()
	old := func(state, message string) []client.OldSite {
		return []client.OldSite{{BackendID: "default", State: state, Message: message}}
	}
	closed, half := old("closed", "it is closed"), old("resyncing", "volumes left: 7")
	for name, tc := range map[string]struct {
		command, active string
		looks           [][]client.OldSite
		code            int
		says            []string
	}{
		"to the end": {
			"reprotect dev@files -y --wait", "site-b",
			[][]client.OldSite{closed, half, half, old("resyncing", "volumes left: 1"), nil},
			term.ExitDone,
			[]string{"volumes left: 7", "volumes left: 1", "the primary site of dev@files replicates from site-b again"},
		},
		"from before the site is closed": {
			"reprotect dev@files -y --wait", "site-b", append(slices.Repeat([][]client.OldSite{old("unreachable", "it is away")}, 5), closed, nil), term.ExitDone,
			[]string{"waiting: it is away", "replicates from site-b again"},
		},
		"without waiting": {"reprotect dev@files default -y", "site-b", [][]client.OldSite{half}, term.ExitDone, []string{"lockstep cluster show dev@files"}},
		"opened again": {
			"reprotect dev@files default -y --wait", "site-b", [][]client.OldSite{half, old("open", "it is back")}, term.ExitError, []string{"ended early", "is open"},
		},
		"after a failback": {
			"reprotect dev@files default -y --wait", "default", [][]client.OldSite{half, nil}, term.ExitError, []string{"ended early", "made the primary site the active site"},
		},
		"too long": {
			"reprotect dev@files default -y --wait --timeout 1s", "site-b", [][]client.OldSite{half}, term.ExitRunning, []string{"the operation continues"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr, asked := resyncing(t, tc.active, tc.looks...)
			code, stdout, stderr := run(t, addr, strings.Fields(tc.command)...)
			if code != tc.code || *asked != "default" {
				t.Errorf("exit code %d, want %d; requested site %q", code, tc.code, *asked)
			}
			for _, part := range tc.says {
				if strings.Count(stdout+stderr, part) != 1 {
					t.Errorf("want %q once in\n%s%s", part, stdout, stderr)
				}
			}
		})
	}
}

// The user confirms a site by its name, so the command does not choose between two.
func TestReprotectDoesNotChooseASite(t *testing.T) {
	t.Parallel()
	for says, sites := range map[string][]client.OldSite{
		"or quarantined copies: name one of default, site-c": {{BackendID: "default"}, {BackendID: "site-c"}},
		"waits for one that is unreachable":                  nil,
	} {
		addr, asked := resyncing(t, "site-b", sites)
		if code, _, stderr := run(t, addr, "reprotect", "dev@files", "-y"); code == term.ExitDone || *asked != "" || !strings.Contains(stderr, says) {
			t.Errorf("exit code %d, requested site %q: %s", code, *asked, stderr)
		}
	}
}

func TestReprotectSaysThatASiteHasFollowedByItself(t *testing.T) {
	t.Parallel()
	var looks atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("it requests %s", r.URL)
		}
		_ = json.NewEncoder(w).Encode(client.Cluster{
			Name: "dev@files", ActiveBackendID: "site-b", LastFailover: "f1", Replication: []client.Replication{{BackendID: "default", Healthy: looks.Add(1) > 3}},
		})
	}))
	defer s.Close()
	code, stdout, stderr := run(t, s.URL, "reprotect", "dev@files", "-y", "--wait")
	if code != term.ExitDone || !strings.Contains(stdout+stderr, "the primary site of dev@files is replicating again, and nothing was discarded") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
}
