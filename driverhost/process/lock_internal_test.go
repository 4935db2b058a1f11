package process

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

func TestG4_InheritedLocksAreFoundBeforeTheFullSearch(t *testing.T) {
	t.Parallel()
	lock, err := tryLock(filepath.Join(t.TempDir(), "lock"))
	must(t, err)
	defer lock.Close()
	startHolder := func(descriptor int) int {
		cmd := exec.CommandContext(t.Context(), "sleep", "3600")
		cmd.ExtraFiles = append(make([]*os.File, descriptor-3), lock)
		must(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
		return cmd.Process.Pid
	}
	unusual := startHolder(7)
	usual := []int{startHolder(lockDescriptor), startHolder(spareLockDescriptor)}

	found := slices.Collect(holders(lock.Name()))
	for _, pid := range usual {
		if at := slices.Index(found, pid); at < 0 || at > slices.Index(found, unusual) {
			t.Errorf("got the holders %v, want %d before %d", found, pid, unusual)
		}
	}
}
