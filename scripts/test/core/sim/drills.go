package sim

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

var _ driverhost.Driller = (*driver)(nil)

// drill makes a call of a drill, which may take effect although it fails. No two members make one at a time.
func (d *driver) drill(ctx context.Context, req driverhost.DrillRequest, effect func(copies map[string]bool)) error {
	return d.volume(ctx, "a call", req.Token, driverhost.Volume{ID: "a drill"}, func(*contents) error {
		effect(d.array.copies)
		return nil
	})
}

// BeginDrill implements [driverhost.Driller].
func (d *driver) BeginDrill(ctx context.Context, req driverhost.DrillRequest) (all []driverhost.DrillCopy, err error) {
	for _, v := range req.Volumes {
		if err := d.drill(ctx, req, func(copies map[string]bool) { copies[req.NameOf(v)] = true }); err != nil {
			return nil, err
		}
		d.array.stats.Add("drill: copy", 1)
		all = append(all, driverhost.DrillCopy{Follows: true, Location: req.NameOf(v), Writable: true, Equal: true})
	}
	return all, nil
}

// ConnectDrill implements [driverhost.Driller].
func (d *driver) ConnectDrill(ctx context.Context, req driverhost.DrillRequest) (all []json.RawMessage, err error) {
	return all, d.drill(ctx, req, func(copies map[string]bool) {
		for _, v := range req.Volumes {
			if !copies[req.NameOf(v)] {
				d.array.violate("G19: %s connects %s, which does not exist", d.host, req.NameOf(v))
			}
			all = append(all, json.RawMessage(`{"driver_volume_type": "sim", "data": {}}`))
		}
	})
}

// EndDrill implements [driverhost.Driller].
func (d *driver) EndDrill(ctx context.Context, req driverhost.DrillRequest) error {
	return d.drill(ctx, req, func(copies map[string]bool) { clear(copies) })
}

// Copies returns the names of the copies that drills have made and not removed.
func (a *Array) Copies() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Sorted(maps.Keys(a.copies))
}
