//go:build ceph

package rbd

import (
	"cmp"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// dataPoolOption is the option of librbd that stores the data of new images in another pool,
// usually an erasure-coded one.
const dataPoolOption = "rbd_default_data_pool"

// dataPool returns the name of the separate data pool, or "" without one.
func (p *pool) dataPool() (string, error) { return p.librbdOption(dataPoolOption) }

// readCapacity reads the capacity of the named pool, or of its separate data pool, as users see it:
// without Ceph's redundancy, and within the quota.
func (p *pool) readCapacity(name string, stats *driverhost.Stats) error {
	dataPool, err := p.dataPool()
	if err != nil {
		return fmt.Errorf("read %s: %w", dataPoolOption, err)
	}
	usage, err := p.readUsage(cmp.Or(dataPool, name))
	if err != nil {
		return fmt.Errorf("read the capacity: %w", err)
	}
	total := usage.Free + usage.Used
	total = min(total, cmp.Or(usage.Quota, total))
	stats.TotalCapacityGiB = total / gib
	stats.FreeCapacityGiB = max(total-usage.Used, 0) / gib
	return nil
}

// poolUsage is what "ceph df" shows of a pool, in bytes.
type poolUsage struct {
	Free  float64 `json:"max_avail"`
	Used  float64 `json:"stored"`
	Quota float64 `json:"quota_bytes"` // 0 if none
}

func (p *pool) readUsage(name string) (poolUsage, error) {
	all, err := p.readUsageOfAll()
	usage, listed := all[name]
	if err == nil && !listed {
		return usage, fmt.Errorf("the cluster does not list pool %s", name)
	}
	return usage, err
}

// readUsageOfAll returns the usage of the cluster's pools by name.
func (p *pool) readUsageOfAll() (map[string]poolUsage, error) {
	var df struct {
		Pools []struct {
			Name  string    `json:"name"`
			Stats poolUsage `json:"stats"`
		} `json:"pools"`
	}
	if err := p.askMonitor(map[string]string{"prefix": "df", "detail": "detail"}, &df); err != nil {
		return nil, err
	}
	all := map[string]poolUsage{}
	for _, one := range df.Pools {
		all[one.Name] = one.Stats
	}
	return all, nil
}
