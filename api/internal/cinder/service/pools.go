package service

import (
	"cmp"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/placement"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listZones answers GET os-availability-zone.
func listZones(x *kit.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	zones, rows := placement.Zones(x.State), []any{}
	for _, name := range slices.Sorted(maps.Keys(zones)) {
		rows = append(rows, map[string]any{"zoneName": name, "zoneState": map[string]bool{"available": zones[name]}})
	}
	return x.JSON(http.StatusOK, map[string]any{"availabilityZoneInfo": rows})
}

// listPools answers GET scheduler-stats/get_pools with the pools of each cluster that
// accepts new volumes.
func listPools(x *kit.Exchange) error {
	detail := false
	if x.Query.Has("detail") {
		var err error
		if detail, err = web.ParseBool("detail", x.Query.Get("detail")); err != nil {
			return err
		}
	}
	if err := checkPoolFilters(x); err != nil {
		return err
	}

	up, err := x.FreshPresence()
	if err != nil {
		return err
	}

	rows := []any{}
	for cl := range x.State.Clusters() {
		if placement.Closed(x.State, &cl) != "" || len(placement.ServingIn(x.State, &cl, up)) == 0 {
			continue
		}
		for _, p := range poolsWanted(x, cl.Name) {
			row := map[string]any{"name": p.ID}
			if detail {
				row["capabilities"] = capabilities(x, p)
			}
			rows = append(rows, row)
		}
	}
	return x.JSON(http.StatusOK, map[string]any{"pools": rows})
}

// poolsWanted returns the pools of a cluster that pass the filters of the request.
func poolsWanted(x *kit.Exchange, cluster string) []*placement.Pool {
	at := placement.OfCluster(x.State, cluster)
	pools := placement.PoolsAt(x.State, at)
	if name := x.Query.Get("volume_type"); x.Version >= withPoolTypes && name != "" {
		t, ok := x.VolumeType(name)
		if !ok {
			return nil
		}
		pools, _ = placement.Fitting(x, at, placement.Demand{Types: []*fsm.VolumeType{&t}, Volume: &fsm.Volume{Size: 1}}) // none after a refusal
	}
	name := x.Query.Get("name")
	return slices.DeleteFunc(pools, func(p *placement.Pool) bool { return x.Version >= withPoolFilters && name != "" && name != p.ID })
}

// checkPoolFilters rejects unknown filters. Older microversions ignore them.
func checkPoolFilters(x *kit.Exchange) error {
	var invalid []string
	for _, name := range kit.QueryKeys(x.Request.URL.RawQuery) {
		if !slices.Contains(append(kit.OpenFilters("pool"), "detail", "consistency"), name) {
			invalid = append(invalid, name)
		}
	}
	if invalid != nil && x.Version >= withPoolFilters {
		return web.BadRequest("Invalid filters %s are found in query options.", strings.Join(invalid, ","))
	}
	return nil
}

// capabilities returns the properties of a pool. While the log has no measurement, only a node that
// serves it knows its space.
func capabilities(x *kit.Exchange, p *placement.Pool) map[string]any {
	all := map[string]any{}
	for name, values := range p.Offer.Capabilities {
		all[name] = capability(values)
	}
	_, backend, _ := strings.Cut(p.Cluster, "@")
	targets := x.State.Targets(p.Cluster)
	maps.Copy(all, identity(p.Offer))
	maps.Copy(all, p.Figures())
	maps.Copy(all, map[string]any{
		"pool_name": cmp.Or(p.Name, backend), "replication_enabled": len(targets) > 0, "replication_targets": targets, "backend_state": "up",
		"filter_function": kit.OrNull(p.Filter), "goodness_function": kit.OrNull(p.Goodness),
	})
	if !p.Measured && p.Name == "" {
		total, free := x.Space(p.Cluster)
		all["total_capacity_gb"], all["free_capacity_gb"] = capacity(total), capacity(free)
	}
	return all
}

// capability returns one value alone and several as a list. The log holds booleans as text.
func capability(texts []string) any {
	values := make([]any, len(texts))
	for i, text := range texts {
		if values[i] = text; text == "True" || text == "False" {
			values[i] = text == "True"
		}
	}
	if len(values) == 1 {
		return values[0]
	}
	return values
}

// capacity returns a number of GiB in Cinder's notation.
func capacity(gib float64) any {
	if gib < 0 {
		return "unknown"
	}
	return math.Round(gib*100) / 100
}

// identity returns the capabilities that say what a backend is. Clients expect one text for each.
func identity(offer placement.Offer) map[string]any {
	fields := map[string]any{}
	for _, name := range []string{"volume_backend_name", "vendor_name", "storage_protocol", "driver_version"} {
		fields[name] = cmp.Or(offer.First(name), "unknown")
	}
	return fields
}

// showCapabilities answers GET capabilities/{host}.
func showCapabilities(x *kit.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	host := kit.WithoutPool(x.Param("host"))
	for svc := range x.State.Services() {
		if !web.MatchesHost(svc.Host, host) && !web.MatchesHost(svc.Cluster, host) {
			continue
		}
		row := identity(placement.OfferOf(x.State, svc.ClusterName()))
		maps.Copy(row, map[string]any{
			"namespace": "OS::Storage::Capabilities::" + svc.ClusterName(), "pool_name": nil, "display_name": nil, "description": nil,
			"visibility": nil, "replication_targets": x.State.Targets(svc.ClusterName()), "properties": map[string]any{},
		})
		return x.JSON(http.StatusOK, row)
	}
	return web.NewFault(http.StatusNotFound, "Can't find service: %s", host)
}
