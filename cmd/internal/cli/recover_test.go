package cli_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// An operator often is root, and the agent is not. If root recovered a deployment, the
// agent could not open the new files.
func TestRecoveringTheDirectoryOfAnotherUserIsRefused(t *testing.T) {
	t.Parallel()
	dir, owner := "/", "root" // which a user other than root does not own
	if os.Geteuid() == 0 {
		dir, owner = t.TempDir(), "12345"
		if err := os.Chown(dir, 12345, -1); err != nil {
			t.Fatal(err)
		}
	}
	code, _, stderr := run(t, "127.0.0.1:1", "state", "recover", configured(t, dir), "--yes")
	if code != term.ExitRefused || !strings.Contains(stderr, "belongs to user "+owner+": run this command as that user") {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
	if left, err := os.ReadDir(dir); os.Geteuid() == 0 && (err != nil || len(left) > 0) {
		t.Errorf("the command has written %v, %v", left, err)
	}
}

// A mistyped data_dir must not become a data directory.
func TestRecoveringWithoutDataCreatesNothing(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "typo")
	code, _, stderr := run(t, "127.0.0.1:1", "state", "recover", configured(t, dir), "--yes")
	if code != term.ExitError || !strings.Contains(stderr, "holds no deployment") {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Errorf("the command has created %s", dir)
	}
}

// configured returns the configuration file of a node with the given data directory.
func configured(t *testing.T, dataDir string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "node1.yaml")
	text := fmt.Appendf(nil, "node: node1\ndeployment: east\ndata_dir: %s\nbootstrap_expect: 1\n", dataDir)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestUnreadableSnapshotFileHasTheExitCodeOfData(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "east.backup")
	if err := os.WriteFile(path, []byte("torn"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"inspect", path}, {"restore", path, "--yes"}, {"restore", path, configured(t, t.TempDir()), "--yes"}} {
		code, _, stderr := run(t, "127.0.0.1:1", append([]string{"state"}, args...)...)
		if code != term.ExitData || !strings.Contains(stderr, "not a backup") || !strings.Contains(stderr, "use another backup") {
			t.Errorf("%v: exit code %d\n%s", args, code, stderr)
		}
	}
}
