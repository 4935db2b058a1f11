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

// brokenNode serves a volume and a snapshot in error. With nil, it does not say why.
func brokenNode(t *testing.T, why *client.VolumeProblem) string {
	t.Helper()
	mux := http.NewServeMux()
	answer := func(pattern string, body any) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(body) })
	}
	broken := volume
	broken.Status = "error"
	snapshot := client.Snapshot{ID: "s1", VolumeID: volume.ID, Status: "error"}
	answer("GET /v1/status", client.Status{Node: "node1", Leader: "node1"})
	answer("GET /v3/volumes/detail", map[string]any{"volumes": []client.Volume{broken}})
	answer("GET /v3/volumes/"+volume.ID, map[string]any{"volume": broken})
	answer("POST /v3/volumes", map[string]any{"volume": broken})
	answer("POST /v3/snapshots", map[string]any{"snapshot": snapshot})
	answer("GET /v3/snapshots/s1", map[string]any{"snapshot": snapshot})
	if why != nil {
		answer("GET /v1/volumes/"+volume.ID, why)
	}
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

func TestVolumeInErrorSaysWhy(t *testing.T) {
	t.Parallel()
	hint := "lockstep volume show " + volume.ID
	why := client.VolumeProblem{
		ID: volume.ID, Status: "error", Reason: "its creation failed: no space",
		Snapshots: []client.SnapshotProblem{{ID: "s1", Name: "daily", Status: "error", Reason: "its creation failed: busy"}},
	}
	for line, want := range map[string]struct {
		code          int
		says, without string
	}{
		"volume show db":                   {term.ExitDone, "reason       its creation failed: no space\n", "status       error\n"},
		"volume show db -o yaml":           {term.ExitDone, "reason: \"its creation failed: no space\"\n", "reason: \"\"\n"},
		"volume show db -o json":           {term.ExitDone, `"reason": "its creation failed: busy"`, `"snapshots_in_error": []`},
		"volume list":                      {term.ExitDone, hint, hint},
		"volume create --size 1 --wait":    {term.ExitError, "ended in status error: its creation failed: no space", hint},
		"volume snapshot create db --wait": {term.ExitError, "snapshot s1 ended in status error: its creation failed: busy", hint},
		"volume show db --output table":    {term.ExitDone, "snapshot s1 is in status error: its creation failed: busy\n", "status       error\n"},
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			for why, text := range map[*client.VolumeProblem]string{&why: want.says, nil: want.without} {
				code, stdout, stderr := run(t, brokenNode(t, why), strings.Fields(line)...)
				if code != want.code || !strings.Contains(stdout+stderr, text) {
					t.Errorf("got exit code %d, want %d and %q:\n%s%s", code, want.code, text, stdout, stderr)
				}
			}
		})
	}
}
