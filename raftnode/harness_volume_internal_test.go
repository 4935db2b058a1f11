//go:build root

package raftnode

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// volume is a real ext4 file system in a file, on a loop device. Root can freeze it, and
// writes then hang in the kernel, as on a failed disk.
type volume struct {
	dir string
	at  *os.File // opened before the freeze
}

// newVolume mounts a file system of the given size with some 500 inodes.
func newVolume(t *testing.T, size int64) *volume {
	t.Helper()
	home := t.TempDir()
	image, dir := filepath.Join(home, "image"), filepath.Join(home, "mount")
	err := os.Mkdir(dir, 0o750)
	if err == nil {
		err = os.WriteFile(image, nil, 0o600)
	}
	if err == nil {
		err = os.Truncate(image, size)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := command(t, "mkfs.ext4", "-q", "-F", "-m", "0", "-N", "500", image); err != nil {
		t.Fatal(err)
	}
	if err := command(t, "mount", "-o", "loop", image, dir); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	at, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = at.Close() })
	t.Logf("running on a real ext4 of %d MiB", size>>20)
	return &volume{dir: dir, at: at}
}

func command(t *testing.T, name string, args ...string) error {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// freeze makes every write hang until thaw is called or the test ends.
func (v *volume) freeze(t *testing.T) (thaw func()) {
	t.Helper()
	const fifreeze, fithaw = 0xc0045877, 0xc0045878 // from linux/fs.h
	if err := unix.IoctlSetInt(int(v.at.Fd()), fifreeze, 0); err != nil {
		t.Fatalf("freeze: %v", err)
	}
	thaw = sync.OnceFunc(func() {
		if err := unix.IoctlSetInt(int(v.at.Fd()), fithaw, 0); err != nil {
			t.Errorf("thaw: %v", err)
		}
	})
	t.Cleanup(thaw)
	return thaw
}

// fill uses up all free space except left bytes; empty releases it.
func (v *volume) fill(t *testing.T, left uint64) (empty func()) {
	t.Helper()
	path := filepath.Join(v.dir, "ballast")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	for block := 1 << 20; block >= 1024; { // a small ext4 has blocks of 1 KiB
		var s unix.Statfs_t
		if err := unix.Statfs(v.dir, &s); err != nil {
			t.Fatal(err)
		}
		if left > 0 && s.Bavail*uint64(s.Bsize) <= left {
			break
		}
		if _, err := file.Write(make([]byte, block)); err != nil {
			block /= 2
		}
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	return func() {
		// ext4 gives the space to other files only once the removal is on disk.
		if err := errors.Join(os.Remove(path), unix.Syncfs(int(v.at.Fd()))); err != nil {
			t.Error(err)
		}
	}
}

// crowd uses up all inodes with empty files.
func (v *volume) crowd(t *testing.T) {
	t.Helper()
	var err error
	for err == nil {
		var file *os.File
		if file, err = os.CreateTemp(v.dir, "crowd-"); err == nil {
			err = file.Close()
		}
	}
	if !errors.Is(err, unix.ENOSPC) {
		t.Fatal(err)
	}
}
