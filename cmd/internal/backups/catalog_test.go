package backups_test

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/chunked"
	"github.com/lockstep-storage/lockstep/fsm"
)

func catalogEntry(n int) fsm.CatalogEntry {
	return fsm.CatalogEntry{
		VolumeName: "données", VolumeType: "luks", VolumeProject: "shop", VolumeUser: "alice",
		Backup: fsm.VolumeBackup{
			ID: id(n), VolumeID: id(9000), SnapshotID: id(8000), ParentID: id(0), ProjectID: "ops", UserID: "olga",
			Name: "nightly", Description: `a "quote"`, Metadata: []fsm.KeyValue{{Key: "a", Value: "b"}},
			Size: 3, Zone: "nova", DataAt: fsm.TimeOf(time.Unix(1_800_000_000, 5000)), Schedule: "daily",
			Service: "driver", Account: "account", Container: "c", Key: "k", Objects: 7, KeyID: id(7000), TypeID: id(6000),
		},
	}
}

// checkCatalog takes the empty catalog of a store through all its methods.
func checkCatalog(t *testing.T, cfg backups.Config) {
	t.Helper()
	ctx := t.Context()
	catalog, err := backups.OpenCatalog(cfg)
	must(t, err)
	expect := func(marker fsm.StoreMarker, ids ...string) {
		t.Helper()
		if got, err := catalog.ReadMarker(ctx); err != nil || got != marker {
			t.Errorf("got the marker %+v, %v, want %+v", got, err, marker)
		}
		if got, err := catalog.ListEntries(ctx); err != nil || !slices.Equal(got, ids) {
			t.Errorf("got the entries %q, %v, want %q", got, err, ids)
		}
	}
	expect(fsm.StoreMarker{})
	must(t, catalog.RemoveEntry(ctx, id(1)))

	marker := fsm.StoreMarker{Deployment: "east", Origin: 7, Store: "vault"}
	must(t, catalog.WriteMarker(ctx, marker))
	must(t, catalog.WriteEntry(ctx, catalogEntry(2)))
	must(t, catalog.WriteEntry(ctx, catalogEntry(1)))
	expect(marker, id(1), id(2))
	if got, err := catalog.ReadEntry(ctx, id(1)); err != nil || !reflect.DeepEqual(got, catalogEntry(1)) {
		t.Errorf("got %+v, %v", got, err)
	}

	must(t, catalog.RemoveEntry(ctx, id(1)))
	expect(marker, id(2))
	_, err = catalog.ReadEntry(ctx, id(1))
	refused(t, err, "missing")
}

func TestACatalogKeepsItsMarkerAndEntries(t *testing.T) {
	t.Parallel()
	for _, cfg := range append(newObjectServer(t).configs(t), backups.Config{Directory: t.TempDir()}) {
		t.Run(cfg.Kind(), func(t *testing.T) { checkCatalog(t, cfg) })
	}
}

func TestOnlyAnEntryWithAPositionOrAnOwnerHasTheSecondVersion(t *testing.T) {
	t.Parallel()
	ordered := catalogEntry(1)
	ordered.Backup.Position = fsm.LogPosition{Incarnation: 2, Index: 40}
	ordered.Backup.OwnerID = "farm"
	for version, entry := range map[string]fsm.CatalogEntry{`"version": 1`: catalogEntry(1), `"version": 2`: ordered} {
		dir := t.TempDir()
		catalog, err := backups.OpenCatalog(backups.Config{Directory: dir})
		must(t, err)
		must(t, catalog.WriteEntry(t.Context(), entry))
		if got, err := catalog.ReadEntry(t.Context(), id(1)); err != nil || !reflect.DeepEqual(got, entry) {
			t.Errorf("got %+v, %v", got, err)
		}
		stored, err := os.ReadFile(filepath.Join(dir, "lockstep-catalog", "backup_"+id(1)+".json"))
		if err != nil || !strings.Contains(string(stored), version) {
			t.Errorf("got %s, %v, want %s", stored, err, version)
		}
	}
}

func TestALongCatalogIsListedOnceDespiteRefusals(t *testing.T) {
	t.Parallel()
	server := newObjectServer(t)
	var want []string
	for n := range 2100 {
		want = append(want, id(n))
		for _, account := range []string{"", "/v1/AUTH_lockstep"} {
			server.objects[account+"/volumebackups/lockstep-catalog/backup_"+id(n)+".json"] = nil
		}
	}
	server.refuseFirstAttempts()
	for _, cfg := range server.configs(t) {
		catalog, err := backups.OpenCatalog(cfg)
		must(t, err)
		if got, err := catalog.ListEntries(t.Context()); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %d entries, %v", cfg.Kind(), len(got), err)
		}
	}
}

func TestABadCatalogIsNamed(t *testing.T) {
	t.Parallel()
	s := smallStore(t, chunked.None)
	folder := filepath.Join(s.dir, "lockstep-catalog")
	must(t, os.Mkdir(folder, 0o700))
	catalog, err := backups.OpenCatalog(backups.Config{Directory: s.dir})
	must(t, err)
	for content, want := range map[string]string{
		`{"version": 1, "id"`:           "damaged",
		`{"version": 3, "id": 5}`:       "has version 3",
		`{"version": 1, "id": "other"}`: "describes another backup",
	} {
		write(t, filepath.Join(folder, "backup_"+id(1)+".json"), []byte(content))
		_, err := catalog.ReadEntry(t.Context(), id(1))
		refused(t, err, want)
	}
	_, err = catalog.ReadEntry(t.Context(), "../store")
	refused(t, err, "need a UUID")

	write(t, filepath.Join(folder, "store.json"), nil)
	_, err = catalog.ReadMarker(t.Context())
	away(t, err, "store.json in the catalog is damaged")

	b := describe(1, newDisk(kib), nil)
	b.Container = "lockstep-catalog/store.json"
	_, err = s.Locate(b)
	refused(t, err, "reserved")
}

func TestASwiftStoreFromKeystoneSaysWhereItIs(t *testing.T) {
	t.Parallel()
	var cfg backups.Config
	cfg.Swift.URL = "catalog"
	if got := cfg.Offer().Location; got != "Keystone's object-store endpoint" {
		t.Errorf("the location is %q", got)
	}
}

func TestOnlyAStoreWithAccountsOfProjectsOffersOneForTheService(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"":                                  "",
		"catalog":                           "lockstep",
		"https://swift/v1/AUTH_{project}":   "lockstep",
		"https://swift/v1/AUTH_all-backups": "",
	} {
		var cfg backups.Config
		cfg.Swift.URL = url
		if got := cfg.Offer().ServiceAccount; got != want {
			t.Errorf("%q: got %q, want %q", url, got, want)
		}
	}
}
