package cli_test

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestADashIsStandardOutputAndInput(t *testing.T) {
	t.Chdir(t.TempDir())
	state := fsm.NewState()
	if err := state.Apply(fsm.Meta{Index: 1}, fsm.FinalizeFormat{Format: fsm.Format}); err != nil {
		t.Fatal(err)
	}
	var backup bytes.Buffer
	if err := fsm.WriteBackup(&backup, fsm.Backup{Deployment: "east"}, state); err != nil {
		t.Fatal(err)
	}
	serving := func(content []byte) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(content) }))
		t.Cleanup(server.Close)
		return server.URL
	}
	whole := serving(backup.Bytes())
	for _, format := range []string{"table", "json"} {
		code, stdout, stderr := run(t, whole, "state", "save", "-", "-o", format)
		if code != term.ExitDone || stdout != backup.String() || !strings.Contains(stderr, "east") {
			t.Errorf("%s: exit code %d, %d of %d bytes\n%s", format, code, len(stdout), backup.Len(), stderr)
		}
	}
	if code, stdout, _ := run(t, serving(backup.Bytes()[:backup.Len()-1]), "state", "save", "-"); code == term.ExitDone || stdout != "" {
		t.Errorf("torn: exit code %d, %d bytes", code, len(stdout))
	}
	if files, err := os.ReadDir("."); err != nil || len(files) > 0 {
		t.Errorf("got the files %v, %v", files, err)
	}
	for command, want := range map[string]string{"inspect": "east", "restore": "needs --yes"} {
		var out bytes.Buffer
		cli.Main(t.Context(), cli.Process{Args: []string{"state", command, "-", "--addr", whole}, In: bytes.NewReader(backup.Bytes()), Out: &out, Err: &out})
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s: got\n%s", command, &out)
		}
	}
	if err := syscall.Mkfifo("pipe", 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := run(t, whole, "state", "save", "pipe"); code != term.ExitUsage || !strings.Contains(stderr, "not a regular file") {
		t.Errorf("a named pipe: exit code %d\n%s", code, stderr)
	}
}

func TestASnapshotBeyondTheLimitIsNotRead(t *testing.T) {
	t.Parallel()
	file, err := os.Create(filepath.Join(t.TempDir(), "large"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	if err := file.Truncate(fsm.MaxBackup + 1); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	for path, name := range map[string]string{file.Name(): file.Name(), "-": "standard input"} {
		var out bytes.Buffer
		cli.Main(t.Context(), cli.Process{Args: []string{"state", "restore", path, "--yes", "--addr", server.URL}, In: file, Out: &out, Err: &out})
		if !strings.Contains(out.String(), name+": larger than") {
			t.Errorf("%s: got\n%s", path, &out)
		}
	}
}

// The upgrade guide of 0.6.0 shows this command line.
func TestBackupSaveStillSavesTheState(t *testing.T) {
	t.Parallel()
	state := promoting(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = fsm.WriteBackup(w, fsm.Backup{Deployment: "east"}, state) // the command notices a failure
	}))
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "before-upgrade.backup")
	if code, _, stderr := run(t, server.URL, "backup", "save", "--replace", file); code != term.ExitDone {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	if _, stdout, stderr := run(t, server.URL, "state", "inspect", file); !strings.Contains(stdout, "east") {
		t.Errorf("got %s%s", stdout, stderr)
	}
}
