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

// A volume that does not follow a failover looks like any other until a site is lost.
func TestAWarningBeforeAVolumeIsLeftBehind(t *testing.T) {
	t.Parallel()
	type m map[string]any
	ordinary, replicated := m{"id": "t1", "name": "__DEFAULT__", "extra_specs": m{}}, m{"id": "t2", "name": "gold", "extra_specs": m{"replication_enabled": "<is> True"}}
	for name, tc := range map[string]struct {
		volumeType string
		host       string // of the volume
		types      []m
		targets    []string // of the cluster
		want       string   // on standard error; empty: nothing
	}{
		"and no type replicates":            {"__DEFAULT__", "", []m{ordinary}, []string{"site-b"}, "lockstep volume type default --replicated"},
		"and a type replicates":             {"__DEFAULT__", "node1@files#files", []m{ordinary, replicated}, []string{"site-b"}, "pass --type gold"},
		"but not for a replicated one":      {"gold", "node1@files#files", []m{ordinary, replicated}, []string{"site-b"}, ""},
		"but not without another site":      {"__DEFAULT__", "node1@files#files", []m{ordinary}, nil, ""},
		"but not for one of another server": {"__DEFAULT__", "node1@local#local", []m{ordinary}, []string{"site-b"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mux := http.NewServeMux()
			for pattern, body := range map[string]any{
				"POST /v3/volumes": m{"volume": client.Volume{ID: "v1", VolumeType: tc.volumeType, Host: tc.host}},
				"GET /v3/types":    m{"volume_types": tc.types},
				"GET /v1/clusters": m{"clusters": []client.Cluster{
					{Name: "prod@files", Targets: tc.targets, Members: []client.ClusterMember{{Host: "node1@files"}}},
				}},
			} {
				mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(body) })
			}
			s := httptest.NewServer(mux)
			t.Cleanup(s.Close)
			code, _, stderr := run(t, s.URL, "volume", "create", "--size", "1")
			if code != term.ExitDone || !strings.Contains(stderr, tc.want) || (tc.want == "") != (stderr == "") {
				t.Errorf("exit code %d, want %q: %s", code, tc.want, stderr)
			}
		})
	}
}
