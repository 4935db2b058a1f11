package apitest

import (
	"context"

	"github.com/lockstep-storage/lockstep/fsm"
)

// catalogs gives every backup store one backup, of a volume that the deployment does not know.
type catalogs struct{}

func (catalogs) ListCatalog(context.Context, string) ([]string, error) {
	return []string{"ca7a1060-0000-4000-8000-000000000001"}, nil
}

func (catalogs) ReadCatalog(_ context.Context, _, id string) (fsm.CatalogEntry, error) {
	return fsm.CatalogEntry{VolumeName: "orders", VolumeProject: Project, Backup: fsm.VolumeBackup{
		ID: id, VolumeID: "ca7a1060-0000-4000-8000-000000000002", ProjectID: Project, Size: 1,
		Service: "cinder.backup.drivers.posix.PosixBackupDriver",
	}}, nil
}
