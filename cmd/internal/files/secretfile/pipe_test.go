package secretfile_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

func TestAPipeIsReadOnceIfItIsPrivate(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	must(t, err)
	t.Cleanup(func() { must(t, r.Close()) })
	_, err = w.WriteString("token\n")
	must(t, err)
	must(t, w.Close())
	path := fmt.Sprintf("/dev/fd/%d", r.Fd())
	if _, err := secretfile.Read(path); err == nil || !strings.Contains(err.Error(), path+" is not a regular file") {
		t.Errorf("for a caller that reads again: %v", err)
	}
	if got, err := secretfile.ReadTextOnce(path); got != "token" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	must(t, r.Chmod(0o666))
	if _, err := secretfile.ReadOnce(path); err == nil {
		t.Error("a pipe that other users may write is read")
	}
}
