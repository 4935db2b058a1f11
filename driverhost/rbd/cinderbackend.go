//go:build ceph

package rbd

import (
	"maps"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/cinderoptions"
)

// addCinderStats adds what RBDDriver would report, so that placement decides as it does with that driver.
func addCinderStats(stats *driverhost.Stats, b *cinderoptions.Backend) {
	maps.Copy(stats.Offers, b.Capabilities)
	pool := driverhost.Pool{
		Reserved: b.Reserved, Ratio: b.Ratio, Filter: b.Filter, Goodness: b.Goodness,
		TotalCapacityGiB: stats.TotalCapacityGiB,
		FreeCapacityGiB:  stats.FreeCapacityGiB,
		ProvisionedGiB:   -1, // placement then adds up the volumes in the log
		Thin:             stats.Thin,
		Figures:          map[string]string{"backend_state": "up"},
	}
	if b.SharedPool {
		pool.ProvisionedGiB = stats.ProvisionedGiB
	}
	stats.Pools = []driverhost.Pool{pool}
}

// addCinderConnection makes the connection info of a site equal to that of RBDDriver.
func addCinderConnection(data *connectionData, b *cinderoptions.Backend, backendID string) {
	data.PhysicalBlockSize = b.PhysicalBlockSize
	data.LogicalBlockSize = b.LogicalBlockSize
	if b.Sites[backendID].Anonymous {
		data.AuthEnabled = false
		data.AuthUsername = nil
	}
}
