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

// electorate serves the API of a deployment whose votes move with the first change.
func electorate(t *testing.T, before, after client.Peer, toleranceBefore, toleranceAfter int) string {
	t.Helper()
	var changed atomic.Bool
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/peers/n4/", func(w http.ResponseWriter, _ *http.Request) {
		changed.Store(true)
		w.WriteHeader(http.StatusNoContent)
	})
	mux.HandleFunc("GET /v1/peers", func(w http.ResponseWriter, _ *http.Request) {
		p := before
		if changed.Load() {
			p = after
		}
		p.ID, p.Alive = "n4", true
		_ = json.NewEncoder(w).Encode(map[string]any{"peers": []client.Peer{p}})
	})
	mux.HandleFunc("GET /v1/status", func(w http.ResponseWriter, _ *http.Request) {
		s := client.Status{Node: "n1", Leader: "n1", FailureTolerance: toleranceBefore}
		if changed.Load() {
			s.FailureTolerance = toleranceAfter
		}
		_ = json.NewEncoder(w).Encode(s)
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

// The commands that move votes say what has become of the votes, not what was asked for.
func TestMovedVotes(t *testing.T) {
	t.Parallel()
	votes, spare := client.Peer{Suffrage: "voter"}, client.Peer{Suffrage: "nonvoter", NoVote: "spare"}
	catchingUp := client.Peer{Suffrage: "nonvoter", NoVote: "catching up"}
	demoted := client.Peer{Suffrage: "nonvoter", NoVote: "demoted by an operator"}
	for name, test := range map[string]struct {
		command       string
		before, after client.Peer
		tolerance     [2]int
		says          string
	}{
		"promoted":                 {"promote", spare, votes, [2]int{1, 1}, "n4 votes\n"},
		"promoted, but not needed": {"promote", demoted, spare, [2]int{1, 1}, "n4 stays a spare for now, because one more voter would survive no more losses\n"},
		"promoted while behind":    {"promote", demoted, catchingUp, [2]int{1, 1}, "n4 gets a vote as soon as it keeps up (now: catching up)\n"},
		"demoted beside a spare":   {"demote", votes, demoted, [2]int{1, 1}, "n4 does not vote until you type: lockstep node promote n4\n"},
		"demoted without a spare": {
			"demote", votes, demoted,
			[2]int{2, 1},
			"n4 does not vote until you type: lockstep node promote n4\nwarning: the deployment survives the loss of 1 voter now, instead of 2\n",
		},
		"demoted while others are down": {"demote", votes, votes, [2]int{1, 1}, "n4 loses its vote as soon as the others can do without it\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := electorate(t, test.before, test.after, test.tolerance[0], test.tolerance[1])
			code, stdout, stderr := run(t, addr, "node", test.command, "n4")
			if code != term.ExitDone || !strings.HasPrefix(stdout, test.says) {
				t.Errorf("exit code %d, got %q, want %q\n%s", code, stdout, test.says, stderr)
			}
		})
	}
}
