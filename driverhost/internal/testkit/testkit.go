// Package testkit holds what the tests of several packages of driverhost share. No product
// code imports it.
package testkit

import (
	"flag"
	"os"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"
)

// MemoryDir returns a new directory that is removed when the test ends. It is in memory, where a
// sync costs nothing. If the machine has less than 4 GiB free there, it is an ordinary one.
func MemoryDir(tb testing.TB) string {
	tb.Helper()
	const (
		memory = "/dev/shm"
		needed = 4 << 30 // a drill asks for as much free space as its sparse volumes could take
	)
	var space unix.Statfs_t
	if err := unix.Statfs(memory, &space); err != nil || space.Bavail*uint64(space.Bsize) < needed {
		return tb.TempDir()
	}
	dir, err := os.MkdirTemp(memory, "lockstep-test-") //nolint:usetesting // TempDir is on a disk
	if err != nil {
		return tb.TempDir()
	}
	tb.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			tb.Error(err)
		}
	})
	return dir
}

// RunInParallel is [testing.M.Run] for a package whose tests mostly wait. It runs so many of them
// at once, unless the flag -parallel gives another number.
func RunInParallel(m *testing.M, tests int) (exitCode int) {
	if err := flag.Set("test.parallel", strconv.Itoa(tests)); err != nil {
		panic(err) // the package testing defines the flag
	}
	return m.Run()
}
