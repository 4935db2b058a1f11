package agent

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// openStores prepares the stores for backups of volumes. It asks none of them, so a lost one delays no start.
func openStores(cfg config.VolumeBackups) (all driverhost.Backups, err error) {
	all = driverhost.Backups{Stores: map[string]driverhost.BackupStore{}, Bandwidth: cfg.Bandwidth}
	for _, store := range cfg.Stores {
		if all.Stores[store.Name], err = backups.Open(store); err != nil {
			return all, fmt.Errorf("backup store %s: %w", store.Name, err)
		}
		all.Offered = append(all.Offered, fsm.BackupStore{Name: store.Name, Service: store.Service(), Site: store.Site, For: store.For, Zone: store.Zone})
	}
	return all, nil
}
