//go:build disaster

package disaster_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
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
		text, _ := os.ReadFile(d.Path("journal")) // it does not exist at first
		return string(text)
	}
	create := func(at *devcluster.Agent, name string) { d.Run(at, "volume", "create", "--size", "1", "--name", name) }
	awaitJournal := func(want string) {
		t.Helper()
		d.Await("the journal reads "+want, func() error {
			if got := journal(); got != want {
				return errors.New(strings.ReplaceAll(got, "\n", "; "))
			}
			return nil
		})
	}

	create(d.Nodes[0], "node1 hangs")
	awaitJournal("node1 has the lock\n")
	create(d.Nodes[1], "waits")
	create(d.Nodes[2], "waits too")
	d.Run(d.Nodes[2], "status")
	if got := journal(); got != "node1 has the lock\n" {
		t.Fatalf("another member did not wait:\n%s", got)
	}

	d.Kill(d.Nodes[0])
	d.Await("the lock was released three times", func() error {
		if got := journal(); strings.Count(got, "releases") < 3 { // another member also repeats the first creation
			return errors.New(got)
		}
		return nil
	})
	turns := strings.Split(strings.TrimSpace(journal()), "\n")[1:]
	for i := 0; i+1 < len(turns); i += 2 {
		if node, _, _ := strings.Cut(turns[i], " "); turns[i+1] != node+" releases it" {
			t.Errorf("two members had the lock:\n%s", journal())
		}
	}
}
