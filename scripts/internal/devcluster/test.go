package devcluster

import (
	"os"
	"testing"
)

// TestDir returns a new directory for the nodes of a test. If the test fails, the directory
// stays, because the nodes' logs are there.
func TestDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "lockstep-test-") //nolint:usetesting // t.TempDir removes its directory after a failure, too
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("everything is kept in", dir)
		} else if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// StartTest starts a cluster that ends with the test.
func StartTest(t *testing.T, binary, dir string, args ...string) *Cluster {
	t.Helper()
	c, err := Start(t.Context(), binary, dir, args...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.End(); err != nil {
			t.Error(err)
		}
	})
	return c
}
