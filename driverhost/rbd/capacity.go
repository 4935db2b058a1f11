//go:build ceph

package rbd

import (
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// dataPoolOption is the option of librbd that stores the data of new images in another pool,
// usually an erasure-coded one.
const dataPoolOption = "rbd_default_data_pool"

// dataPool returns the name of the separate data pool, or "" without one. As in librbd, a
// setting of the pool overrides that of the client.
func (p *pool) dataPool() (string, error) {
	name, err := rbd.GetPoolMetadata(p.io, "conf_"+dataPoolOption)
	if code(err) == codeNotFound {
		return p.conn.GetConfigOption(dataPoolOption)
	}
	return name, err
}

// capacity reads the capacity of the named pool, or of its separate data pool, as users see it:
// without Ceph's redundancy, and within the quota.
func (p *pool) capacity(name string, stats *driverhost.Stats) error {
	dataPool, err := p.dataPool()
	if err != nil {
		return fmt.Errorf("read %s: %w", dataPoolOption, err)
	}
	name = cmp.Or(dataPool, name)

	out, _, err := p.conn.MonCommand([]byte(`{"prefix": "df", "detail": "detail", "format": "json"}`))
	if err != nil {
		return fmt.Errorf("read the capacity: %w", err)
	}
	var df struct {
		Pools []struct {
			Name  string `json:"name"`
			Stats struct {
				Free  float64 `json:"max_avail"`
				Used  float64 `json:"stored"`
				Quota float64 `json:"quota_bytes"` // 0 if none
			} `json:"stats"`
		} `json:"pools"`
	}
	if err := json.Unmarshal(out, &df); err != nil {
		return fmt.Errorf("read the capacity: %w", err)
	}
	for _, one := range df.Pools {
		if one.Name == name {
			total := one.Stats.Free + one.Stats.Used
			total = min(total, cmp.Or(one.Stats.Quota, total))
			stats.TotalCapacityGiB, stats.FreeCapacityGiB = total/gib, max(total-one.Stats.Used, 0)/gib
			return nil
		}
	}
	return fmt.Errorf("read the capacity: the cluster does not list pool %s", name)
}
