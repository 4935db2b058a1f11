package cli_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestIDsMayBeShortened(t *testing.T) {
	t.Parallel()
	const rest = "-35d6-4e54-8510-6556139e31bb"
	const first, second, third = "db01aaaa" + rest, "db01bbbb" + rest, "cafe0000" + rest
	type m map[string]any
	all := []m{{"id": first}, {"id": second, "name": "cafe0000"}, {"id": third}}
	for line, want := range map[string]struct{ asks, refusal string }{
		"volume show cafe":                  {asks: "GET /v1/volumes/" + third},
		"volume show db01":                  {refusal: first + ", " + second},
		"volume show caf":                   {refusal: "no volume has"},
		"volume delete db01aaaa":            {asks: "DELETE /v3/volumes/" + first},
		"volume delete cafe0000":            {asks: "DELETE /v3/volumes/" + second},
		"volume delete cafe":                {refusal: "if you mean volume " + third},
		"volume snapshot delete db01bbbb":   {asks: "DELETE /v3/snapshots/" + second},
		"volume snapshot delete db01b":      {refusal: "too short"},
		"history failovers show db01b":      {asks: "GET /v1/failovers/" + second},
		"history failovers abort db01aaaa":  {asks: "POST /v1/failovers/" + first},
		"history failovers abort cafe":      {refusal: "too short"},
		"failover c --yes --group db01aaaa": {asks: first},
	} {
		var asked strings.Builder
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			fmt.Fprintf(&asked, "%s %s %s\n", r.Method, r.URL.Path, body)
			answer := m{"leader": "a", "volume": m{"id": path.Base(r.URL.Path)}, "failovers": all, "groups": all}
			if strings.HasSuffix(r.URL.Path, "/detail") {
				answer = m{"volumes": all, "snapshots": all}
			}
			_ = json.NewEncoder(w).Encode(answer)
		}))
		code, _, stderr := run(t, s.URL, strings.Fields(line)...)
		s.Close()
		refused := code == term.ExitRefused && !strings.Contains(asked.String(), rest)
		if refused != (want.refusal != "") || !strings.Contains(stderr, want.refusal) || !strings.Contains(asked.String(), want.asks) {
			t.Errorf("%s: want %+v, got exit code %d: %s\n%s", line, want, code, stderr, &asked)
		}
	}
}
