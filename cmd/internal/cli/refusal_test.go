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

func TestARefusalNamesTheCommandThatHelps(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ cause, subject, want string }{
		{client.CodeFrozen, "", "'lockstep cluster thaw NAME'"},
		{client.CodeFrozen, "dev@files", "'lockstep cluster thaw dev@files'"},
		{client.CodeFailingOver, "5b24-486e", "'lockstep history failovers watch 5b24-486e'"},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			setCause(w, tt.cause, tt.subject)
			w.WriteHeader(http.StatusBadRequest)
			_ = json.NewEncoder(w).Encode(jsonObject{"badRequest": jsonObject{"code": http.StatusBadRequest, "message": "Refused."}})
		}))
		code, _, stderr := run(t, s.URL, "volume", "create", "--size", "1")
		s.Close()
		if code != term.ExitRefused || !strings.Contains(stderr, tt.want) {
			t.Errorf("exit code %d, no hint %s: %s", code, tt.want, stderr)
		}
	}
}
