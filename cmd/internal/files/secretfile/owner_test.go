//go:build root

package secretfile_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

// Only root can create a file that belongs to another user.
func TestAFileOfAnotherUserIsRefused(t *testing.T) {
	t.Parallel()
	dir, path := place(t)
	must(t, os.Chown(path, 12345, 0))
	link := filepath.Join(dir, "link")
	must(t, os.WriteFile(filepath.Join(dir, "good"), nil, 0o600))
	must(t, os.Symlink("good", link))
	must(t, os.Lchown(link, 12345, 0))
	theirs := filepath.Join(dir, "theirs")
	must(t, os.Mkdir(theirs, 0o700))
	must(t, os.WriteFile(filepath.Join(theirs, "good"), nil, 0o600))
	must(t, os.Chown(theirs, 12345, 0))
	for _, bad := range []string{path, link, filepath.Join(theirs, "good")} {
		if _, err := secretfile.Read(bad); err == nil || !strings.Contains(err.Error(), "if user 12345 runs the agent, check it as that user") {
			t.Errorf("%s: %v", bad, err)
		}
	}
}
