package backups_test

import (
	"os"
	"testing"
)

// The code of 0.4.0 wrote a full and an incremental backup of this disk into a directory store.
func TestReleasedBackupsRestoreAndContinue(t *testing.T) {
	t.Parallel()
	s := smallStore(t, "zstd")
	must(t, os.CopyFS(s.dir, os.DirFS("testdata/6c7dd233")))

	d := &disk{data: make([]byte, 128*kib)}
	d.scribble(1, 0, 100)
	d.scribble(2, 100*kib, 100)
	full := s.locate(describe(1, d, nil))
	s.holds(full, d.data)

	d.scribble(3, 50, 100)
	incremental := s.locate(describe(2, d, &full))
	s.holds(incremental, d.data)

	d.scribble(4, 70*kib, 100)
	s.holds(s.save(3, d, &incremental), d.data)
}
