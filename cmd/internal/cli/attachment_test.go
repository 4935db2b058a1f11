package cli_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// A script connects the servers again that the command lists. A volume that is lost must not
// keep it from the others.
func TestOneLostConnectionHidesNoOther(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/attachments":
			fmt.Fprint(w, `{"attachments": [{"id": "lost", "stale": true}, {"id": "moved", "stale": true}]}`)
		case "/v3/attachments/moved":
			fmt.Fprint(w, `{"attachment": {"connection_info": {"driver_volume_type": "rbd"}}}`)
		case "/v3/attachments/lost":
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, `{"badRequest": {"code": 400, "message": "volume is out of reach"}}`)
		default:
			fmt.Fprint(w, `{"leader": "node1"}`)
		}
	}))
	t.Cleanup(s.Close)
	code, out, errs := run(t, s.URL, "volume", "attachment", "list", "--stale", "-o", "json")
	if code != term.ExitDone || !strings.Contains(out, `"rbd"`) || !strings.Contains(out, "out of reach") {
		t.Errorf("exit code %d, %s%s", code, out, errs)
	}
}
