package writable_test

import (
	"errors"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/setup"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/writable"
)

func TestThePackagedUnitForbidsWhatItDoesNotList(t *testing.T) {
	t.Parallel()
	packaged, err := os.ReadFile("../../../../scripts/packages/lockstep.service")
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		dir, dropIn string
		forbidden   bool
	}{
		{setup.BackupDir, "", false},
		{"/srv/lockstep/backups", "", false},
		{"/srv/lockstep-backups", "", true},
		{"/srv/lockstep/backups", "ReadWritePaths=", true},
		{"/srv/my backup/east/", "ReadWritePaths = /a \\\r\n \"-/srv/my backup\"\r\n", false},
		{"/srv/backup", "#ReadWritePaths=/srv/backup", true},
		{"/srv/backup", "ProtectSystem=full", false},
		{"/srv/backup", "ExecStart=\nExecStart=/usr/bin/lockstep agent --config /etc/other.yaml", false},
		{"/home/backup", "ReadWritePaths=/home/backup", true},
		{"/var/tmp/backup", "ProtectSystem=no", true},
	} {
		unit := writable.UnitOf(fstest.MapFS{
			"usr/lib/systemd/system/lockstep.service":             {Data: packaged},
			"etc/systemd/system/lockstep.service.d/override.conf": {Data: []byte("[Service]\n" + test.dropIn)},
		}, "/etc/lockstep/lockstep.yaml")
		err := errors.Join(writable.Problems(t.Context(), config.Config{Snapshots: config.Snapshots{Directory: test.dir}}, unit)...)
		if errors.Is(err, writable.ErrForbidden) != test.forbidden {
			t.Errorf("%+v: %v", test, err)
		}
	}
}

func TestADirectoryNeedNotExistButMustBePossible(t *testing.T) {
	t.Parallel()
	cfg := config.Config{DataDir: t.TempDir() + "/not/yet", Audit: config.Audit{Files: 1, Directory: os.DevNull}}
	if got := writable.Problems(t.Context(), cfg, nil); len(got) != 1 || !strings.HasPrefix(got[0].Error(), "audit.directory: cannot write") {
		t.Errorf("got %v, want only the audit directory", got)
	}
}

func TestTheUnitAlsoHoldsForTheNextConfiguration(t *testing.T) {
	t.Parallel()
	root := fstest.MapFS{"etc/systemd/system/lockstep.service": {Data: []byte("ExecStart=/usr/bin/lockstep agent --config /etc/a.yaml\n")}}
	for file, want := range map[string]bool{"/etc/a.yaml.new": true, "/etc/b.yaml.new": false} {
		if got := writable.UnitOf(root, file) != nil; got != want {
			t.Errorf("%s has the unit: %v, want %v", file, got, want)
		}
	}
}

func TestAStoreOfBackupsMustExist(t *testing.T) {
	t.Parallel()
	cfg := config.Config{Backends: []config.Backend{{}}}
	cfg.VolumeBackups.Stores = []backups.Config{{Directory: t.TempDir()}, {Directory: t.TempDir() + "/unmounted"}}
	if got := writable.Problems(t.Context(), cfg, nil); len(got) != 1 || !strings.Contains(got[0].Error(), "unmounted does not exist") {
		t.Errorf("got %v", got)
	}
}
