package cli_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestVolumesAreFilteredRenamedAndShownWithTheirProject(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]struct{ request, output string }{
		"volume list --name a&b --status error": {"GET /v3/volumes/detail?limit=500&name=a%26b&status=error", "db"},
		"volume list --status in_use":           {"status=in_use", `Check the spelling of "in_use"`},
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
