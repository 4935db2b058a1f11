package local

import (
	"os"
	"testing"

	"github.com/lockstep-storage/lockstep/api/auth"
)

func TestAnImportCreatesTheEmergencyTokenFileOnlyOnce(t *testing.T) {
	t.Parallel()
	secrets := t.TempDir()
	files := map[string]string{}
	path, _ := emergencyTokenFile(secrets, files)
	if _, err := writeSecrets(files); err != nil {
		t.Fatal(err)
	}
	if _, err := auth.OpenTokens(path, os.ReadFile); err != nil {
		t.Errorf("a node would not start: %v", err)
	}
	clear(files)
	if again, _ := emergencyTokenFile(secrets, files); again != path || len(files) > 0 {
		t.Errorf("a second import names %s, and writes %q", again, files)
	}
}
