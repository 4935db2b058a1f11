package slowdisk_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/internal/slowdisk"
)

func TestOnlySyncsBelowASlowDirectoryWait(t *testing.T) {
	disks, err := slowdisk.Watch()
	if err != nil {
		t.Skip(err)
	}
	slow := filepath.Join(t.TempDir(), "data")
	inside, beside := filepath.Join(slow, "log"), slow+"2"
	if err := errors.Join(os.Mkdir(slow, 0o700), os.WriteFile(inside, nil, 0o600), os.WriteFile(beside, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	sync := func(args ...string) {
		if out, err := exec.CommandContext(t.Context(), "sync", args...).CombinedOutput(); err != nil {
			t.Fatalf("sync %q: %v: %s", args, err, out)
		}
	}
	const delay, want = 200 * time.Millisecond, 3
	end, err := disks.Slow(slow, delay)
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	sync(slow, inside, beside)
	sync("--data", inside)
	if took, delayed := time.Since(began), end(); took < want*delay || delayed != want {
		t.Errorf("got %d delayed syncs in %v, want %d of %v each", delayed, took, want, delay)
	}
	sync(inside)
	if delayed := end(); delayed != want {
		t.Errorf("got %d delayed syncs after the end, want still %d", delayed, want)
	}
}
