package cli_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestProtectionEndsWithItsVerdictAndGivesProgramsAllPages(t *testing.T) {
	t.Parallel()
	for verdict, want := range map[string]int{client.Protected: 0, client.Unprotected: 10, client.ProtectionUnknown: 11} {
		first := client.VolumeProtections{Volumes: []client.VolumeProtection{{Name: "newer"}}, NextVolumes: "7"}
		answers := map[string]any{
			"/v1/status":             client.Status{Leader: "node1"},
			"/v1/protection":         client.Protection{Verdict: verdict, VolumeProtections: first},
			"/v1/protection/volumes": client.VolumeProtections{Volumes: []client.VolumeProtection{{Name: "older"}}},
		}
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _ = json.NewEncoder(w).Encode(answers[r.URL.Path]) }))
		t.Cleanup(s.Close)
		for format, says := range map[string]string{"table": "add --limit 0", "json": "older"} {
			if code, stdout, _ := run(t, s.URL, "protection", "-o", format); code != want || !strings.Contains(stdout, says) {
				t.Errorf("%s as %s: exit code %d, want %d and %q\n%s", verdict, format, code, want, says, stdout)
			}
		}
	}
}

func TestProtectionExplainsAnEmptySelection(t *testing.T) {
	t.Parallel()
	answers := map[string]any{"/v1/status": client.Status{Leader: "node1"}, "/v1/protection": client.Protection{Verdict: client.Protected}}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _ = json.NewEncoder(w).Encode(answers[r.URL.Path]) }))
	defer s.Close()
	for flag, want := range map[string]string{
		"--search=db": "add --all", "--cause=unreplicate": "must be a cause", "--cause=lag": "instance matches", "--cause=vtpm": "instance matches",
	} {
		if _, stdout, stderr := run(t, s.URL, "protection", flag); !strings.Contains(stdout+stderr, want) {
			t.Errorf("%s: want %q\n%s%s", flag, want, stdout, stderr)
		}
	}
}
