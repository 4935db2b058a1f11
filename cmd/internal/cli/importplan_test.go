package cli_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// dumpWithBackups returns the path of a running Cinder's dump, without its last bytes. Its texts would
// steer a terminal or a page.
func dumpWithBackups(t *testing.T, cut int) string {
	t.Helper()
	var file bytes.Buffer
	at := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	w := dump.NewWriter(&file, dump.Header{At: at})
	w.Add("services", map[string]any{"host": "ctl@rbd", "binary": "cinder-volume", "updated_at": at, "replication_status": "error"})
	w.Add("messages", map[string]any{"id": "m", "project_id": "\x1b[2J\n# shop"})
	for _, name := range []string{"` <b>[a](b) | @all", "b\u202e", "c", "d", "e", "f"} {
		w.Add("backups", map[string]any{"id": "b", "volume_id": "v", "display_name": name, "encryption_key_id": "00000000-0000-0000-0000-000000000000"})
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "cinder.dump")
	if err := os.WriteFile(path, file.Bytes()[:file.Len()-cut], 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestImportPlanShowsUsersTextAsText(t *testing.T) {
	for _, format := range []string{"table", "json", "markdown"} {
		code, out, stderr := run(t, node(t), "import", dumpWithBackups(t, 0), "--dry-run", "-o", format)
		if code != term.ExitRefused || strings.ContainsAny(out, "\x1b\u202e") {
			t.Errorf("%s: exit code %d, output %q, %s", format, code, out, stderr)
		}
		golden(t, "import_plan_-o_"+format, out)
	}
}

func TestExitCodeSaysWhichStepAnObstacleStops(t *testing.T) {
	whole := dumpWithBackups(t, 0)
	waiting := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("%s %s despite an obstacle", r.Method, r.URL)
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"phase": "importing"}`)
	}))
	defer waiting.Close()
	for _, c := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{whole, "--dry-run", "--drop", "backups"}, term.ExitDone, "LEFT BEHIND"},
		{[]string{whole, "--dry-run", "--all"}, term.ExitRefused, `backup b "f"`},
		{[]string{whole, "--dry-run", "--drop", "backup"}, term.ExitUsage, "use attached-volumes, backups, "},
		{[]string{dumpWithBackups(t, 9), "--dry-run"}, term.ExitError, "cut short"},
		{[]string{whole}, term.ExitRefused, "(backups)"},
		{[]string{"finish", whole, "--yes", "--drop", "backups"}, term.ExitRefused, "(services-up)"},
	} {
		code, out, stderr := run(t, waiting.URL, append([]string{"import"}, c.args...)...)
		if code != c.code || !strings.Contains(out+stderr, c.says) {
			t.Errorf("%v: got %d and %s%s, want %d and %q", c.args, code, out, stderr, c.code, c.says)
		}
	}
}
