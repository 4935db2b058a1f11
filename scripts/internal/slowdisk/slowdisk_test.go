package slowdisk_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/scripts/internal/slowdisk"
)

// kernelCannotWatch reports whether the machine is the cause of an error of Watch. Its kernel
// lacks seccomp or is older than 5.19, or a container has taken the only listener.
func kernelCannotWatch(t *testing.T, err error) bool {
	t.Helper()
	if errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EBUSY) {
		return true
	}
	var system unix.Utsname
	if err := unix.Uname(&system); err != nil {
		t.Fatal(err)
	}
	var major, minor int
	if _, err := fmt.Sscanf(unix.ByteSliceToString(system.Release[:]), "%d.%d", &major, &minor); err != nil {
		t.Fatal(err)
	}
	return major < 5 || (major == 5 && minor < 19)
}

func TestOnlySyncsBelowASlowDirectoryWait(t *testing.T) {
	disks, err := slowdisk.Watch()
	if err != nil && kernelCannotWatch(t, err) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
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
