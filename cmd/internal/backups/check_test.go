package backups_test

import (
	"errors"
	"os"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/chunked"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

func blames(t *testing.T, err error, want string) {
	t.Helper()
	got := ""
	if broken, ok := errors.AsType[*backupstore.BrokenBackupError](err); ok {
		got = broken.ID
	}
	if err == nil || got != want {
		t.Errorf("%v blames the backup %q, want %q", err, got, want)
	}
}

func TestACheckBlamesTheBrokenLinkOfAChain(t *testing.T) {
	t.Parallel()
	s := smallStore(t, chunked.Zlib)
	checker, _ := s.Store.(backupstore.ChainChecker)
	d := newDisk(200*kib + 512)
	full := s.save(1, d, nil)
	d.scribble(3, 0, 70*kib)
	last := s.save(2, d, &full)

	for _, link := range []backupstore.Backup{full, last} {
		for _, suffix := range []string{"-00001", "_metadata"} {
			name := s.file(link, suffix)
			good := read(t, name)
			must(t, os.Remove(name))
			blames(t, checker.CheckChain(t.Context(), last), link.ID)
			write(t, name, good)
			must(t, checker.CheckChain(t.Context(), last))
		}
	}

	// Only the next incremental backup needs the hashes.
	must(t, checker.CheckParent(t.Context(), last))
	hashes := read(t, s.file(last, "_sha256file"))
	write(t, s.file(last, "_sha256file"), hashes[:len(hashes)-70])
	blames(t, checker.CheckParent(t.Context(), last), last.ID)
	must(t, checker.CheckChain(t.Context(), last))

	write(t, s.file(full, "-00002"), []byte("rotten"))
	blames(t, s.Restore(t.Context(), last, usedDisk(last.Size), anew()), full.ID)

	// A store that cannot be read is no fault of a backup.
	must(t, os.Remove(s.file(full, "_metadata")))
	must(t, os.Mkdir(s.file(full, "_metadata"), 0o700))
	blames(t, checker.CheckChain(t.Context(), last), "")
	must(t, os.RemoveAll(s.dir))
	blames(t, checker.CheckChain(t.Context(), last), "")
}
