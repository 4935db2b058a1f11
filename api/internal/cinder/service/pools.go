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

// listPools answers GET scheduler-stats/get_pools with one pool for each cluster that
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
		if !poolWanted(x, cl.Name) || placement.Closed(x.State, &cl) != "" || len(placement.ServingIn(x.State, &cl, up)) == 0 {
			continue
		}
		row := map[string]any{"name": kit.WithPool(cl.Name)}
		if detail {
			row["capabilities"] = capabilities(x, &cl)
		}
		rows = append(rows, row)
	}
	return x.JSON(http.StatusOK, map[string]any{"pools": rows})
}

// poolWanted reports whether the pool of a cluster passes the filters of the request.
func poolWanted(x *kit.Exchange, cluster string) bool {
	if name := x.Query.Get("name"); x.Version >= withPoolFilters && name != "" && name != kit.WithPool(cluster) {
		return false
	}
	if x.Version < withPoolTypes || x.Query.Get("volume_type") == "" {
		return true
	}
	t, ok := x.VolumeType(x.Query.Get("volume_type"))
	return ok && placement.Check(x, placement.OfCluster(x.State, cluster), placement.Demand{Types: []*fsm.VolumeType{&t}}) == nil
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

// capabilities returns the properties of a backend. Its space is unknown at a node that does
// not serve it.
func capabilities(x *kit.Exchange, cl *fsm.Cluster) map[string]any {
	offer, all := placement.OfferOf(x.State, cl.Name), map[string]any{}
	for name, values := range offer.Capabilities {
		all[name] = capability(values)
	}
	_, backend, _ := strings.Cut(cl.Name, "@")
	total, free := x.Space(cl.Name)
	maps.Copy(all, identity(offer))
	maps.Copy(all, map[string]any{
		"pool_name": backend, "replication_enabled": len(x.State.Targets(cl.Name)) > 0, "replication_targets": x.State.Targets(cl.Name),
		"total_capacity_gb": capacity(total), "free_capacity_gb": capacity(free), "reserved_percentage": 0, "backend_state": "up",
	})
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
