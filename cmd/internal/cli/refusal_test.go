package cli_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func TestTheHintFollowsTheCauseAndNotTheMessage(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(client.HeaderErrorCause, client.CodeDisabled)
		w.Header().Set(client.HeaderErrorSubject, "dev%40files")
		http.Error(w, "other@files is frozen", http.StatusBadRequest)
	}))
	defer s.Close()
	_, _, stderr := run(t, s.URL, "volume", "create", "--size", "1")
	if !strings.Contains(stderr, "'lockstep cluster enable dev@files'") {
		t.Errorf("got %s", stderr)
	}
}

// Before 0.5.0, Cinder's API refuses with a sentence only. The command adds what to type.
func TestARefusalNamesTheCommandThatHelps(t *testing.T) {
	t.Parallel()
	refused := func(cmd fsm.Command) string {
		state := fsm.NewState()
		for i, cmd := range []fsm.Command{
			fsm.RegisterService{Host: "node1@files", Node: "node1", Cluster: "dev@files"},
			cmd,
			fsm.CreateVolume{Volume: fsm.Volume{ID: "v1", Size: 1, Host: "node1@files"}},
		} {
			if err := state.Apply(fsm.Meta{Index: uint64(i + 1), Term: 1, At: fsm.TimeOf(at)}, cmd); err != nil {
				return "Invalid input received: " + explain.Error(err)
			}
		}
		t.Fatalf("%T does not prevent a volume", cmd)
		return ""
	}
	for message, want := range map[string]string{
		refused(fsm.SetClusterDisabled{Cluster: "dev@files", Disabled: true, Reason: "failed-over"}): "'lockstep cluster enable dev@files'",
		refused(fsm.SetFrozen{Cluster: "dev@files", Frozen: true}):                                   "'lockstep cluster thaw NAME'",
		"No valid backend was found: dev@files is disabled: failed-over.":                            "'lockstep cluster enable dev@files'",
		"No valid backend was found: dev@files is frozen.":                                           "'lockstep cluster thaw dev@files'",
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			_ = json.NewEncoder(w).Encode(map[string]any{"badRequest": map[string]any{"code": http.StatusBadRequest, "message": message}})
		}))
		code, _, stderr := run(t, s.URL, "volume", "create", "--size", "1")
		s.Close()
		if code != term.ExitRefused || !strings.Contains(stderr, want) {
			t.Errorf("exit code %d, no hint %s: %s", code, want, stderr)
		}
	}
}

func TestTheHintNamesTheFailoverThatIsInTheWay(t *testing.T) {
	t.Parallel()
	state := fsm.NewState()
	var err error
	for i, cmd := range []fsm.Command{
		fsm.RegisterService{Host: "node1@files", Node: "node1", Cluster: "dev@files", Targets: []string{"site-b"}},
		fsm.RequestFailover{ID: "5b24-486e", Cluster: "dev@files", Target: "site-b", Mode: fsm.Forced},
		fsm.RequestFailover{ID: "second", Cluster: "dev@files", Target: "site-b", Mode: fsm.Forced},
	} {
		err = state.Apply(fsm.Meta{Index: uint64(i + 1), Term: 1, At: fsm.TimeOf(at)}, cmd)
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusConflict)
		_ = json.NewEncoder(w).Encode(map[string]any{"code": fsm.ErrFailingOver, "detail": explain.Error(err)})
	}))
	defer s.Close()
	if _, _, stderr := run(t, s.URL, "failover", "dev@files", "site-b", "--yes"); !strings.Contains(stderr, "'lockstep history failovers watch 5b24-486e'") {
		t.Errorf("got %s", stderr)
	}
}
