package cli_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestRestoreNamesAMissingKey(t *testing.T) {
	t.Parallel()
	s := fsm.NewState()
	for i, cmd := range []fsm.Command{
		fsm.FinalizeFormat{Format: fsm.Format},
		fsm.RegisterService{Host: "n@array", Node: "n"},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "v", Size: 1, Host: "n@array", ProviderAuth: "0123.sealed"}},
	} {
		if err := s.Apply(fsm.Meta{Index: uint64(i + 1)}, cmd); err != nil {
			t.Fatal(err)
		}
	}
	for key, missing := range map[string]bool{"0123": false, "4567": true} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/status" {
				fmt.Fprintf(w, `{"node": "n", "keys": [%q]}`, key)
				return
			}
			_ = fsm.WriteBackup(w, fsm.Backup{Deployment: "east"}, s) // the command notices a failure
		}))
		t.Cleanup(server.Close)
		file := t.TempDir() + "/east.backup"
		if _, stdout, stderr := run(t, server.URL, "state", "save", file); !strings.Contains(stdout, "0123.key") {
			t.Errorf("save:\n%s%s", stdout, stderr)
		}
		if _, _, stderr := run(t, server.URL, "state", "restore", file); strings.Contains(stderr, "is missing: 0123.key") != missing {
			t.Errorf("restore with the key %s:\n%s", key, stderr)
		}
	}
}
