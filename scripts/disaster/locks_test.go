//go:build disaster

package disaster_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The members of a cluster take turns under a lock of their driver, and a lost member does
// not keep it.
func TestDriversShareALock(t *testing.T) {
	t.Parallel()
	driver, err := filepath.Abs("testdata/locking.py")
	if err != nil {
		t.Fatal(err)
	}
	d := setup{driver: driver}.found(t)
	journal := func() string {
		text, _ := os.ReadFile(filepath.Join(d.dir, "journal")) // it does not exist at first
		return string(text)
	}
	create := func(at *node, name string) { d.run(at, "volume", "create", "--size", "1", "--name", name) }
	awaitJournal := func(want string) {
		t.Helper()
		d.await(func() string {
			if got := journal(); got != want {
				return "a journal that reads " + strings.ReplaceAll(got, "\n", "; ")
			}
			return ""
		})
	}

	create(d.nodes[0], "node1 hangs")
	awaitJournal("node1 has the lock\n")
	create(d.nodes[1], "waits")
	create(d.nodes[2], "waits too")
	d.run(d.nodes[2], "status")
	if got := journal(); got != "node1 has the lock\n" {
		t.Fatalf("another member did not wait:\n%s", got)
	}

	d.kill(d.nodes[0])
	d.await(func() string {
		if got := journal(); strings.Count(got, "releases") < 3 { // another member also repeats the first creation
			return "a journal that reads " + got
		}
		return ""
	})
	turns := strings.Split(strings.TrimSpace(journal()), "\n")[1:]
	for i := 0; i+1 < len(turns); i += 2 {
		if node, _, _ := strings.Cut(turns[i], " "); turns[i+1] != node+" releases it" {
			t.Errorf("two members had the lock:\n%s", journal())
		}
	}
}
