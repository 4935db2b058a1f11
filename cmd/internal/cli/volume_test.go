package cli_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestVolumesAreFilteredRenamedAndShownWithTheirProject(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]struct{ request, output string }{
		"volume list --name a&b --status error": {"GET /v3/volumes/detail?limit=500&name=a%26b&status=error", "db"},
		"volume list --status in_use":           {"status=in_use", `Check the spelling of "in_use"`},
		"volume list --all-projects":            {"all_tenants=true", "db"},
		"volume rename db ledger":               {"PUT /v3/volumes/v1 " + `{"volume":{"name":"ledger"}}`, "renamed v1 to ledger"},
		"volume show db":                        {"GET /v1/volumes/v1", "shop"},
	} {
		var asked strings.Builder
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			fmt.Fprintf(&asked, "%s %s %s\n", r.Method, r.URL, body)
			if r.FormValue("status") == "in_use" {
				fmt.Fprint(w, `{"volumes": []}`)
				return
			}
			fmt.Fprint(w, `{"volumes": [{"id": "v1", "name": "db", "os-vol-tenant-attr:tenant_id": "shop"}]}`)
		}))
		code, stdout, stderr := run(t, s.URL, strings.Fields(line)...)
		s.Close()
		if code != term.ExitDone || !strings.Contains(asked.String(), want.request) || !strings.Contains(stdout, want.output) {
			t.Errorf("%s: exit code %d\n%s%s%s", line, code, &asked, stdout, stderr)
		}
	}
}

func TestVolumeListSaysWhenItCannotLookForStrays(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		status int
		body   string
		warns  bool
	}{
		{http.StatusForbidden, `{"code": "forbidden"}`, false},
		{http.StatusNotFound, `{"code": "not_found"}`, false},
		{http.StatusNotFound, `{"code": "not_found", "field": "cluster"}`, true},
		{http.StatusInternalServerError, "", true},
		{http.StatusOK, "{", true},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/clusters/prod@files" {
				http.Error(w, tc.body, tc.status)
				return
			}
			fmt.Fprint(w, `{"leader": "node1", "volumes": [{"id": "v1", "name": "ledger", "cluster_name": "prod@files"}]}`)
		}))
		t.Cleanup(s.Close)
		code, out, errs := run(t, s.URL, "volume", "list")
		if code != term.ExitDone || !strings.Contains(out, "ledger") || strings.Contains(out, "lockstep cluster show prod@files") != tc.warns {
			t.Errorf("%+v: exit code %d, %s%s", tc, code, out, errs)
		}
	}
}

func TestVolumeListSaysThatTheActiveSiteIsLost(t *testing.T) {
	t.Parallel()
	for state, warns := range map[string]bool{client.SiteLost: true, client.SiteWorking: false} {
		mux := cannedAPI{http.NewServeMux()}
		mux.says("GET /", http.StatusOK, jsonObject{"leader": "node1", "volumes": []jsonObject{{"id": "v1", "cluster_name": "prod@files"}}})
		mux.says("GET /v1/clusters/prod@files", http.StatusOK, client.Cluster{
			Name: "prod@files", ActiveBackendID: "default", Outlook: []client.Outlook{{BackendID: "default", InUse: true, State: state}},
		})
		s := httptest.NewServer(mux)
		code, out, errs := run(t, s.URL, "volume", "list")
		s.Close()
		if code != term.ExitDone || strings.Contains(out, "the primary site is lost") != warns || strings.Contains(out, "lockstep status") != warns {
			t.Errorf("%s: exit code %d, %s%s", state, code, out, errs)
		}
	}
}
