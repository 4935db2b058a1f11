package secretfile_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

func TestAPasswordIsTheSameHoweverItWasSaved(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "password")
	for content, want := range map[string]string{"é \n": "é ", "\uFEFFé \r\n": "é ", "\xff\xfe\xe9\x00 \x00\n\x00": "é ", "\xe9 \n": ""} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := secretfile.ReadText(path); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v, want %q", content, got, err, want)
		}
	}
}
