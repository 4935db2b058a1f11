package cli_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Revoking a token leaves the others, the comments and the mode of the file.
func TestTokensOfAFile(t *testing.T) {
	t.Parallel()
	path, text, ids := filepath.Join(t.TempDir(), "tokens.yaml"), "# of the team\ntokens:\n", []string{}
	for _, user := range []string{"alice", "bob"} {
		_, e, err := auth.NewToken(user, "admin", []string{"reader"}, time.Time{})
		line, wrong := json.Marshal(e)
		if err != nil || wrong != nil {
			t.Fatal(err, wrong)
		}
		text, ids = text+"- "+string(line)+"\n", append(ids, e.ID)
	}
	if err := writeWithMode(path, text, 0o640); err != nil {
		t.Fatal(err)
	}
	if code, out, errs := run(t, "h:1", "security", "token", "list", path); code != term.ExitDone || !strings.Contains(out, ids[0]+"  alice") || strings.Contains(out, "argon") {
		t.Errorf("list: exit code %d\n%s%s", code, out, errs)
	}
	for _, want := range []int{term.ExitDone, term.ExitRefused} {
		if code, out, errs := run(t, "h:1", "security", "token", "revoke", path, ids[0]); code != want {
			t.Errorf("revoke: exit code %d, want %d\n%s%s", code, want, out, errs)
		}
	}
	left, err := os.ReadFile(path)
	info, wrong := os.Stat(path)
	if err != nil || wrong != nil || strings.Contains(string(left), "alice") || !strings.Contains(string(left), "bob") || !strings.HasPrefix(string(left), "# of the team\n") || info.Mode() != 0o640 {
		t.Errorf("%v, %v: left with mode %v: %s", err, wrong, info.Mode(), left)
	}
}
