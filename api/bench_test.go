package api_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// BenchmarkRequest measures what the server adds to a request: all but the network, Raft
// and the disk.
func BenchmarkRequest(b *testing.B) {
	s := apitest.NewServer(b, filledNode(b), func(c *api.Config) { c.Audit = func(api.Decision) {} })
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
			repeat(b, s, "admin:admin", r.method, r.path, r.body)
		})
	}
}

// BenchmarkPolicies measures what a file of 200 rules adds to the requests of a member.
func BenchmarkPolicies(b *testing.B) {
	var file strings.Builder
	names := slices.DeleteFunc(auth.PolicyNames(), func(name string) bool { // the answers must keep their fields
		return !strings.Contains(name, ":") || strings.HasPrefix(name, "lockstep:") || strings.HasSuffix(name, "_attribute")
	})
	helpers := 200 - len(names)
	for i := range helpers {
		fmt.Fprintf(&file, "team%d: role:team%[1]d or (role:member and project_id:%%(project_id)s and not role:guest)\n", i)
	}
	for i, name := range names {
		fmt.Fprintf(&file, "%s: rule:admin_api or rule:team%d\n", name, i%helpers)
	}
	ruled, err := auth.ParsePolicies("policy.yaml", []byte(file.String()))
	if err != nil {
		b.Fatal(err)
	}
	for _, r := range []struct{ name, method, path, body string }{
		{"create a volume", http.MethodPost, "/v3/volumes", `{"volume":{"size":1}}`},
		{"list 1,000 volumes", http.MethodGet, "/v3/volumes/detail", ""},
	} {
		for i, policies := range []*auth.Policies{auth.DefaultPolicies(), ruled} {
			b.Run(fmt.Sprintf("%s/rules=%d", r.name, 200*i), func(b *testing.B) {
				s := apitest.NewServer(b, filledNode(b), apitest.OnlyAdmin, func(c *api.Config) { c.Policies = func() *auth.Policies { return policies } })
				repeat(b, s, "bob:admin", r.method, r.path, r.body)
			})
		}
	}
}

// filledNode returns a node with 1,000 volumes of the project admin.
func filledNode(b *testing.B) *apitest.Node {
	b.Helper()
	n := apitest.NewNode(b)
	n.Do(b, fsm.SetQuota{ProjectID: fsm.DefaultQuota, Limits: []fsm.Limit{{Resource: "volumes", Max: -1}, {Resource: "gigabytes", Max: -1}}})
	for i := range 1000 {
		n.Do(b, fsm.CreateVolume{Volume: fsm.Volume{ID: fmt.Sprintf("%08d-0000-4000-8000-000000000000", i), ProjectID: "admin", Host: "vol1@aa", Size: 1, Status: fsm.StatusCreating}})
	}
	return n
}

// repeat sends one request again and again.
func repeat(b *testing.B, s *api.Server, token, method, path, body string) {
	b.Helper()
	b.ReportAllocs()
	for b.Loop() {
		req := httptest.NewRequestWithContext(b.Context(), method, path, strings.NewReader(body))
		req.Header.Set("X-Auth-Token", token)
		req.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, req)
		if w.Code >= http.StatusMultipleChoices {
			text, _ := io.ReadAll(w.Body)
			b.Fatalf("%d %s", w.Code, text)
		}
	}
}
