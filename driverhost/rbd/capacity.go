//go:build ceph

package rbd

import (
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// capacity reads the capacity of a pool, as its users see it: without the copies, and within its quota.
func (p *pool) capacity(name string, stats *driverhost.Stats) error {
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
