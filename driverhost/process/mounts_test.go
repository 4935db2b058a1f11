//go:build root

package process_test

import (
	"testing"

	"golang.org/x/sys/unix"
)

// A driver opens although the disk of the temporary directory is full or read-only.
func TestDriverOpensWithABadTemporaryDisk(t *testing.T) {
	for name, mount := range map[string]struct {
		options string
		flags   uintptr
	}{"full": {options: "nr_inodes=1"}, "read-only": {flags: unix.MS_RDONLY}} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := unix.Mount("tmpfs", dir, "tmpfs", mount.flags, mount.options); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
					t.Error(err)
				}
			})
			t.Setenv("TMPDIR", dir)
			opened(t, config(t.TempDir(), ""), leased(ample), nil)
		})
	}
}
