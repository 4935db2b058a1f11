package agent

import (
	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// openStores prepares the stores for backups of volumes. It asks none of them, so a lost one delays no start.
func openStores(deployment string, cfg config.VolumeBackups) (all driverhost.Backups, err error) {
	all = driverhost.Backups{
		Stores:     map[string]driverhost.BackupStore{},
		Catalogs:   map[string]driverhost.StoreCatalog{},
		Deployment: deployment,
		Bandwidth:  cfg.Bandwidth,
	}
	for _, store := range cfg.Stores {
		all.Stores[store.Name], err = backups.Open(store)
		if err != nil {
			return all, err
		}
		all.Catalogs[store.Name], err = backups.OpenCatalog(store)
		if err != nil {
			return all, err
		}
		all.Offered = append(all.Offered, store.Offer())
	}
	return all, nil
}
