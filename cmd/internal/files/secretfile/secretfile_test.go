package secretfile_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

// place returns a directory that only this user can change, and a file in it.
func place(t *testing.T) (dir, path string) {
	t.Helper()
	dir = t.TempDir()
	path = filepath.Join(dir, "secret")
	must(t, os.WriteFile(path, []byte("words\n"), 0o600))
	return dir, path
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestAFileOfThisUserAloneIsRead(t *testing.T) {
	t.Parallel()
	dir, path := place(t)
	link := filepath.Join(dir, "link")
	must(t, os.Symlink("./../"+filepath.Base(dir)+"/secret", link))
	shared := filepath.Join(dir, "shared")
	must(t, os.Mkdir(shared, 0o700))
	must(t, os.Chmod(shared, 0o777|fs.ModeSticky)) // like /tmp
	inShared := filepath.Join(shared, "secret")
	must(t, os.WriteFile(inShared, []byte("words\n"), 0o400))
	for _, good := range []string{path, link, inShared} {
		if content, err := secretfile.Read(good); err != nil || string(content) != "words\n" {
			t.Errorf("%s: %q, %v", good, content, err)
		}
	}
}

func TestALooseFileIsRefused(t *testing.T) {
	t.Parallel()
	_, path := place(t)
	for _, mode := range []fs.FileMode{0o666, 0o640, 0o620, 0o604, 0o602, 0o601, 0o610} {
		must(t, os.Chmod(path, mode))
		if _, err := secretfile.Read(path); err == nil || !strings.Contains(err.Error(), "chmod 600 "+path) {
			t.Errorf("mode %04o: %v", mode, err)
		}
	}
}

// A user who can rename files in a directory on the way could replace the file, so Read
// rejects it.
func TestAFileInALooseDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	for _, mode := range []fs.FileMode{0o777, 0o770, 0o720, 0o702} {
		dir, path := place(t)
		below := filepath.Join(dir, "loose", "below")
		must(t, os.MkdirAll(below, 0o700))
		must(t, os.Chmod(below, 0o750))
		inside, fromElsewhere := filepath.Join(below, "secret"), filepath.Join(dir, "to-loose")
		must(t, os.Rename(path, inside))
		must(t, os.Symlink(inside, fromElsewhere))
		leadsOut := filepath.Join(dir, "loose", "out")
		must(t, os.WriteFile(path, nil, 0o600))
		must(t, os.Symlink(path, leadsOut))
		must(t, os.Chmod(filepath.Join(dir, "loose"), mode))
		for _, bad := range []string{inside, fromElsewhere, leadsOut} {
			if _, err := secretfile.Read(bad); err == nil || !strings.Contains(err.Error(), "chmod go-w "+filepath.Join(dir, "loose")) {
				t.Errorf("mode %04o: %s: %v", mode, bad, err)
			}
		}
	}
}

func TestOnlyTheGroupMayWriteAboveAPrivateDirectory(t *testing.T) {
	t.Parallel()
	dir, path := place(t)
	must(t, os.Chmod(dir, 0o700))
	for mode, want := range map[fs.FileMode]bool{0o775: true, 0o777: false, 0o702: false} {
		must(t, os.Chmod(filepath.Dir(dir), mode))
		if _, err := secretfile.Read(path); (err == nil) != want {
			t.Errorf("mode %04o: %v", mode, err)
		}
	}
}

func TestPathThatIsNotAFileIsRefused(t *testing.T) {
	t.Parallel()
	dir, path := place(t)
	pipe, loop, large := filepath.Join(dir, "pipe"), filepath.Join(dir, "loop"), filepath.Join(dir, "large")
	must(t, syscall.Mkfifo(pipe, 0o600))
	must(t, os.Symlink("loop", loop))
	must(t, os.WriteFile(large, make([]byte, 1<<20+1), 0o600))
	for bad, want := range map[string]string{
		pipe: "not a regular file", loop: "symbolic links", dir: "not a regular file", large: "larger than", filepath.Join(path, "below"): "not a directory",
		filepath.Join(dir, "missing"): "no such file",
	} {
		if _, err := secretfile.Read(bad); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: want %q, got %v", bad, want, err)
		}
	}
}
