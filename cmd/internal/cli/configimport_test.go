package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestAFailedImportRemovesOnlyItsOwnSecrets(t *testing.T) {
	t.Parallel()
	conf, secrets := filepath.Join(t.TempDir(), "cinder.conf"), t.TempDir()
	for path, text := range map[string]string{
		conf:                                     "[DEFAULT]\nenabled_backends = a\n[a]\napi_token = 1\nsan_password = 2\n",
		filepath.Join(secrets, "a-san_password"): "earlier",
	} {
		if err := writeWithMode(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	code, _, stderr := run(t, "h:1", "config", "import", conf, "--secrets", secrets)
	if code != term.ExitError || !strings.Contains(stderr, "remove it if no node uses it, or name another directory with --secrets") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	if left, err := os.ReadDir(secrets); err != nil || len(left) != 1 || left[0].Name() != "a-san_password" {
		t.Errorf("left %v, %v", left, err)
	}
}
