package cli_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestFailoverOfASiteMovesAGroupThatIsThere(t *testing.T) {
	t.Parallel()
	b := mixed().only("good")
	b.clusters[0].ActiveBackendID, b.clusters[0].Groups = "site-b", []client.GroupSite{{ID: "g1", Name: "db", Site: "default"}}
	code, stdout, stderr := run(t, b.serve(t), "failover", "--site", "default", "--yes", "--wait")
	asked, _ := b.take()
	if code != term.ExitDone || len(asked) != 1 || asked[0].Group != "g1" || asked[0].BackendID != "site-b" || !strings.Contains(stdout, "good, group db") {
		t.Errorf("exit code %d, requested %+v\n%s%s", code, asked, stdout, stderr)
	}
}

// An adoption would give a healthy deployment without volumes.
func TestLogWithoutVolumesIsToldToRestore(t *testing.T) {
	t.Parallel()
	b := mixed().only("ahead")
	b.clusters[0].Shown, b.clusters[0].Sites = "site-b 2 9", []client.StorageSite{{BackendID: "site-b", Volumes: 3}}
	if _, stdout, stderr := run(t, b.serve(t), "cluster", "show", "ahead"); !strings.Contains(stdout, "next: lockstep state restore") {
		t.Errorf("got\n%s%s", stdout, stderr)
	}
}

func TestRestoreIsRefusedBeforeItAsks(t *testing.T) {
	t.Parallel()
	now := fsm.NewState()
	if err := now.Apply(fsm.Meta{Index: 1}, fsm.FinalizeFormat{Format: fsm.Format}); err != nil {
		t.Fatal(err)
	}
	earlier := now.Clone()
	if err := earlier.Apply(fsm.Meta{Index: 99}, fsm.CreateVolumeType{Type: fsm.VolumeType{ID: "t", Name: "t"}}); err != nil {
		t.Fatal(err)
	}
	serving := func(s *fsm.State) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_ = fsm.WriteBackup(w, fsm.Backup{Deployment: "east"}, s) // the command notices a failure
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	file := t.TempDir() + "/east.snapshot"
	if code, _, stderr := run(t, serving(earlier), "state", "save", file); code != term.ExitDone {
		t.Fatal(stderr)
	}
	code, _, stderr := run(t, serving(now), "state", "restore", file)
	if code != term.ExitRefused || !strings.Contains(stderr, "lockstep state restore FILE CONFIG") || strings.Contains(stderr, "come back") {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
}
