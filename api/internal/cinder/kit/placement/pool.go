package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Pool is a pool of a cluster, as the log knows it now.
type Pool struct {
	scheduler.Pool

	Cluster string
	Offer   Offer

	limit int64 // as in [fsm.Room], once it has passed the filters
}

// PoolsAt returns the pools of a place, at least one. A pool that the driver no longer reports is returned with only
// its name, so that its volumes can still grow.
func PoolsAt(state *fsm.State, at Place) (pools []*Pool) {
	able, _ := state.Abilities(at.Cluster)

	// Only the active site has measurements.
	var space fsm.Space
	if cl, _ := state.Cluster(at.Cluster); at.Site == "" || at.Site == cl.ActiveBackendID {
		space = state.Space(at.Cluster)
	}

	for _, settings := range selectPools(able.Pools, at.Pool) {
		// A pool's own capabilities replace those of its backend.
		ofPool := able
		if settings.Capabilities != nil {
			ofPool.Capabilities = settings.Capabilities
		}

		allocated := state.Allocation(at.Cluster, settings.Name)
		p := &Pool{Cluster: at.Cluster, Offer: offerOf(state, at.Cluster, &ofPool)}
		p.Pool = scheduler.Pool{
			Pool:    settings,
			ID:      kit.InPool(at.Cluster, settings.Name),
			Zone:    at.Zone,
			Offers:  p.Offer.Capabilities,
			Volumes: allocated.Volumes,
			GiB:     allocated.GiB,
		}
		p.Space, p.Measured = space.Of(settings.Name)

		p.Host = p.ID
		for svc := range state.Members(at.Cluster) { // the first one, so that all nodes see the same
			p.Host = kit.InPool(svc.Host, settings.Name)
			break
		}
		pools = append(pools, p)
	}
	return pools
}

// selectPools returns the reported pools that match a name, or all for an empty name. It returns at least one.
func selectPools(reported []fsm.Pool, name string) (selected []fsm.Pool) {
	if len(reported) == 0 {
		return []fsm.Pool{{}} // the backend is one pool without a name
	}
	for _, p := range reported {
		if name == "" || p.Name == "" || p.Name == name {
			selected = append(selected, p)
		}
	}
	if len(selected) == 0 {
		return []fsm.Pool{{Name: name}}
	}
	return selected
}

// label names a pool in a reason.
func (p *Pool) label() string {
	if p.Name == "" {
		return p.Cluster
	}
	return p.ID
}

// filter returns the pools that pass all filters, and a reason for each of the others.
func (d Demand) filter(x *kit.Exchange, pools []*Pool) (passed []*Pool, reasons []string) {
	requests := d.requests(x.State)
	for _, p := range pools {
		// A pool gets one reason. Its capabilities take precedence, then the hints, the capacity and the driver filter.
		reason := d.Hints.against(x.State, p)
		if x.Placement.Has(scheduler.CapabilitiesFilter) {
			reason = cmp.Or(d.unmet(p.Offer), reason)
		}
		for _, r := range requests {
			reason = cmp.Or(reason, p.applyCapacityFilter(x, r), p.applyDriverFilter(x, r))
		}

		if reason == "" {
			passed = append(passed, p)
		} else {
			reasons = append(reasons, p.label()+" "+reason)
		}
	}
	return passed, reasons
}

// applyCapacityFilter returns why a pool is too full, with figures only for an administrator. If the pool has
// enough capacity, it sets p.limit and returns "".
func (p *Pool) applyCapacityFilter(x *kit.Exchange, r *scheduler.Request) string {
	if r.GiB <= 0 || !x.Placement.Has(scheduler.CapacityFilter) {
		return ""
	}

	capacity, why := p.Room(r)
	switch {
	case why != "":
		return why
	case capacity < r.GiB && x.Admin:
		return fmt.Sprintf("has capacity for %d of %d GiB", capacity, r.GiB)
	case capacity < r.GiB:
		return fmt.Sprintf("has no capacity for %d GiB", r.GiB)
	}

	if capacity != scheduler.Unlimited {
		p.limit = p.GiB + capacity
	}
	return ""
}

// applyDriverFilter returns why the filter_function of a pool rejects a request, or "".
func (p *Pool) applyDriverFilter(x *kit.Exchange, r *scheduler.Request) string {
	if !x.Placement.Has(scheduler.DriverFilter) {
		return ""
	}

	admits, err := p.Admits(r)
	switch {
	case admits:
		return ""
	case err != nil:
		return "has a filter_function that fails at " + err.Error()
	}
	return "is ruled out by its filter_function"
}

// requests returns the scheduler's requests for a demand: one for each volume type, and at least one.
func (d Demand) requests(state *fsm.State) (all []*scheduler.Request) {
	types := d.Types
	if len(types) == 0 {
		types = []*fsm.VolumeType{{}}
	}

	v := cmp.Or(d.Volume, &fsm.Volume{Size: d.GiB})
	for _, t := range types {
		// These are the variables that a filter_function sees. An empty text is left undefined.
		volume := map[string]any{"size": v.Size, "multiattach": v.Multiattach, "bootable": v.Bootable}
		texts := map[string]string{
			"id":                  v.ID,
			"project_id":          v.ProjectID,
			"user_id":             v.UserID,
			"display_name":        v.Name,
			"display_description": v.Description,
			"status":              string(v.Status),
			"availability_zone":   d.Zone,
			"volume_type_id":      t.ID,
			"snapshot_id":         v.SnapshotID,
			"source_volid":        v.SourceVolumeID,
			"group_id":            v.GroupID,
		}
		for name, text := range texts {
			if text != "" {
				volume[name] = text
			}
		}

		qos, _ := state.QoSOfType(t.ID)
		all = append(all, &scheduler.Request{ID: v.ID, GiB: d.GiB, Volume: volume, Extra: t.ExtraSpecs, QoS: qos.Specs})
	}
	return all
}

// Grow checks that the pool of a volume has capacity for further GiB, for an extension, a snapshot or a copy. It
// returns the limit that the log must enforce.
func Grow(x *kit.Exchange, v *fsm.Volume, gib int64) (fsm.Room, error) {
	pools := PoolsAt(x.State, OfVolume(x.State, v))
	if x.Repeated || gib <= 0 || len(pools) > 1 { // with several, only its driver knows where it is
		return fsm.Room{}, nil
	}

	t, _ := x.State.TypeNamed(v.VolumeType)
	demand := Demand{Zone: x.State.ZoneOf(v), Types: []*fsm.VolumeType{&t}, Volume: v, GiB: gib}
	r := demand.requests(x.State)[0]
	p := pools[0]
	if reason := cmp.Or(p.applyCapacityFilter(x, r), p.applyDriverFilter(x, r)); reason != "" {
		return fsm.Room{}, noBackend(p.label() + " " + reason)
	}
	if p.limit == 0 {
		return fsm.Room{}, nil
	}
	return fsm.Room{Pool: p.Name, Limit: p.limit}, nil
}

// Named returns the place of a cluster's pool that a request names after a '#', or of all its pools.
func Named(state *fsm.State, cluster, name string) (Place, error) {
	at := OfCluster(state, cluster)
	_, pool, _ := strings.Cut(name, "#")
	var names []string
	for _, p := range PoolsAt(state, at) {
		names = append(names, p.Name)
	}

	hasNamedPools := names[0] != ""
	meansAllPools := pool == "" || cluster+"#"+pool == kit.WithPool(cluster)
	switch {
	case slices.Contains(names, pool):
		at.Pool = pool
	case hasNamedPools && !meansAllPools:
		return at, noBackend(fmt.Sprintf("%s has no pool %q, only %s", cluster, pool, strings.Join(names, ", ")))
	}
	return at, nil
}
