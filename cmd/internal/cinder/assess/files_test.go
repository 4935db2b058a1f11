package assess_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/assess"
)

func TestADumpNeedsNoConfiguration(t *testing.T) {
	t.Parallel()
	if _, err := assess.ReadConfiguration(nil); err != nil {
		t.Error(err)
	}
}

func TestAWrongFileIsExplained(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "file")
	if err := assess.CheckKeyrings(map[string]string{"default": path}); !strings.Contains(fmt.Sprint(err), path) {
		t.Errorf("a missing keyring: %v", err)
	}
	for content, want := range map[string]string{"\ufeff[DEFAULT]": "BOM", `{"format":"lockstep-cinder-dump"}`: "--dump"} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := assess.ReadConfiguration([]string{path}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", content, err, want)
		}
	}
}
