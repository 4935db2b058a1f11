package api_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// BenchmarkRequest measures what the server adds to a request: all but the network, Raft
// and the disk.
func BenchmarkRequest(b *testing.B) {
	n := apitest.NewNode(b)
	n.Do(b, fsm.SetQuota{ProjectID: fsm.DefaultQuota, Limits: []fsm.Limit{{Resource: "volumes", Max: -1}, {Resource: "gigabytes", Max: -1}}})
	for i := range 1000 {
		n.Do(b, fsm.CreateVolume{Volume: fsm.Volume{ID: fmt.Sprintf("%08d-0000-4000-8000-000000000000", i), ProjectID: "admin", Host: "vol1@aa", Size: 1, Status: fsm.StatusCreating}})
	}
	s := apitest.NewServer(b, n, func(c *api.Config) { c.Audit = func(api.Decision) {} })
	volume := "/v3/admin/volumes/00000007-0000-4000-8000-000000000000"
	for name, r := range map[string]struct{ method, path, body string }{
		"disable a service":  {http.MethodPut, "/v3/admin/os-services/disable-log-reason", `{"host":"vol1@aa","binary":"cinder-volume","disabled_reason":"` + strings.Repeat("v", 255) + `"}`},
		"rename a volume":    {http.MethodPut, volume, `{"volume":{"name":"v"}}`},
		"show a volume":      {http.MethodGet, volume, ""},
		"list 1,000 volumes": {http.MethodGet, "/v3/admin/volumes/detail", ""},
		"show a cluster":     {http.MethodGet, "/v1/clusters/" + apitest.ClusterAA + "?consistency=stale", ""},
		"live":               {http.MethodGet, "/livez", ""},
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				req := httptest.NewRequestWithContext(b.Context(), r.method, r.path, strings.NewReader(r.body))
				req.Header.Set("X-Auth-Token", "admin:admin")
				req.Header.Set("Content-Type", "application/json")
				w := httptest.NewRecorder()
				s.Handler().ServeHTTP(w, req)
				if w.Code >= http.StatusMultipleChoices {
					text, _ := io.ReadAll(w.Body)
					b.Fatalf("%d %s", w.Code, text)
				}
			}
		})
	}
}
