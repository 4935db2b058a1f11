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
	var space fsm.Space
	if cl, _ := state.Cluster(at.Cluster); at.Site == "" || at.Site == cl.ActiveBackendID {
		space = state.Space(at.Cluster)
	}

	reported := slices.DeleteFunc(slices.Clone(able.Pools), func(p fsm.Pool) bool { return p.Name != "" && at.Pool != "" && p.Name != at.Pool })
	if len(able.Pools) == 0 {
		reported = []fsm.Pool{{}}
	} else if len(reported) == 0 {
		reported = []fsm.Pool{{Name: at.Pool}}
	}

	for _, settings := range reported {
		own := able
		if settings.Capabilities != nil {
			own.Capabilities = settings.Capabilities
		}

		held := state.Allocation(at.Cluster, settings.Name)
		p := &Pool{Cluster: at.Cluster, Offer: offerOf(state, at.Cluster, &own)}
		p.Pool = scheduler.Pool{
			Pool: settings, ID: kit.InPool(at.Cluster, settings.Name), Zone: at.Zone, Offers: p.Offer.Capabilities, Volumes: held.Volumes, GiB: held.GiB,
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
		reason := d.Hints.against(x.State, p)
		if x.Placement.Has(scheduler.CapabilitiesFilter) {
			reason = cmp.Or(d.unmet(p.Offer), reason)
		}
		for _, r := range requests {
			reason = cmp.Or(reason, p.lacksRoom(x, r), p.rejects(x, r))
		}
		if reason == "" {
			passed = append(passed, p)
		} else {
			reasons = append(reasons, p.label()+" "+reason)
		}
	}
	return passed, reasons
}

// lacksRoom returns why a pool is too full, or "" after it has noted the pool's limit. Only
// administrators learn figures.
func (p *Pool) lacksRoom(x *kit.Exchange, r *scheduler.Request) string {
	if r.GiB <= 0 || !x.Placement.Has(scheduler.CapacityFilter) {
		return ""
	}
	switch room, why := p.Room(r); {
	case why != "":
		return why
	case room < r.GiB && x.Admin:
		return fmt.Sprintf("has capacity for %d of %d GiB", room, r.GiB)
	case room < r.GiB:
		return fmt.Sprintf("has no capacity for %d GiB", r.GiB)
	case room != scheduler.Unlimited:
		p.limit = p.GiB + room
	}
	return ""
}

func (p *Pool) rejects(x *kit.Exchange, r *scheduler.Request) string {
	if !x.Placement.Has(scheduler.DriverFilter) {
		return ""
	}
	switch admits, err := p.Admits(r); {
	case admits:
		return ""
	case err != nil:
		return "has a filter_function that fails at " + err.Error()
	}
	return "is ruled out by its filter_function"
}

// requests returns what the scheduler judges: one request for each type, and at least one.
func (d Demand) requests(state *fsm.State) (all []*scheduler.Request) {
	types := d.Types
	if len(types) == 0 {
		types = []*fsm.VolumeType{{}}
	}

	v := cmp.Or(d.Volume, &fsm.Volume{Size: d.GiB})
	for _, t := range types {
		volume := map[string]any{"size": v.Size, "multiattach": v.Multiattach, "bootable": v.Bootable}
		for name, text := range map[string]string{
			"id": v.ID, "project_id": v.ProjectID, "user_id": v.UserID, "display_name": v.Name, "display_description": v.Description,
			"status": string(v.Status), "availability_zone": d.Zone, "volume_type_id": t.ID,
			"snapshot_id": v.SnapshotID, "source_volid": v.SourceVolumeID, "group_id": v.GroupID,
		} {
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
	p, r := pools[0], Demand{Zone: x.State.ZoneOf(v), Types: []*fsm.VolumeType{&t}, Volume: v, GiB: gib}.requests(x.State)[0]
	if reason := cmp.Or(p.lacksRoom(x, r), p.rejects(x, r)); reason != "" {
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
	switch {
	case slices.Contains(names, pool):
		at.Pool = pool
	case pool != "" && names[0] != "" && cluster+"#"+pool != kit.WithPool(cluster):
		return at, noBackend(fmt.Sprintf("%s has no pool %q, only %s", cluster, pool, strings.Join(names, ", ")))
	}
	return at, nil
}
