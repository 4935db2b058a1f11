package agent

import (
	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
)

// openStores prepares the stores for backups of volumes. It asks none of them, so a lost one delays no start.
func openStores(deployment string, cfg config.VolumeBackups) (all worker.Backups, err error) {
	all = worker.Backups{
		Stores:     map[string]backupstore.Store{},
		Catalogs:   map[string]worker.StoreCatalog{},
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
