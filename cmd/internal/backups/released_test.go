package backups_test

import (
	"os"
	"reflect"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/fsm"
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

// The code of 0.6.0 wrote this catalog of version 2 into a directory store.
func TestAReleasedCatalogKeepsTheOrderAndTheOwnerOfABackup(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/2084af5c")))
	catalog, err := backups.OpenCatalog(backups.Config{Directory: dir})
	must(t, err)

	marker := fsm.StoreMarker{Deployment: "east", Origin: 7, Store: "vault"}
	if got, err := catalog.ReadMarker(t.Context()); err != nil || got != marker {
		t.Errorf("got the marker %+v, %v, want %+v", got, err, marker)
	}
	if got, err := catalog.ListEntries(t.Context()); err != nil || !slices.Equal(got, []string{id(1)}) {
		t.Errorf("got the entries %q, %v", got, err)
	}
	want := catalogEntry(1)
	want.Backup.Position = fsm.LogPosition{Incarnation: 2, Index: 40}
	want.Backup.OwnerID = "farm"
	if got, err := catalog.ReadEntry(t.Context(), id(1)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}

// The code of 0.5.0 wrote this catalog into a directory store.
func TestAReleasedCatalogOpens(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/28694eb5")))
	catalog, err := backups.OpenCatalog(backups.Config{Directory: dir})
	must(t, err)

	marker := fsm.StoreMarker{Deployment: "east", Origin: 7, Store: "vault"}
	if got, err := catalog.ReadMarker(t.Context()); err != nil || got != marker {
		t.Errorf("got the marker %+v, %v, want %+v", got, err, marker)
	}
	if got, err := catalog.ListEntries(t.Context()); err != nil || !slices.Equal(got, []string{id(1)}) {
		t.Errorf("got the entries %q, %v", got, err)
	}
	if got, err := catalog.ReadEntry(t.Context(), id(1)); err != nil || !reflect.DeepEqual(got, catalogEntry(1)) {
		t.Errorf("got %+v, %v, want %+v", got, err, catalogEntry(1))
	}
}
