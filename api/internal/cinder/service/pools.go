package service

import (
	"cmp"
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
	return x.JSON(http.StatusOK, map[string]any{"availabilityZoneInfo": []any{
		map[string]any{"zoneName": kit.Zone, "zoneState": map[string]bool{"available": true}},
	}})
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
		if placement.Unfit(x.State, &cl, &fsm.VolumeType{}) != "" || len(placement.ServingIn(x.State, &cl, up)) == 0 {
			continue
		}
		row := map[string]any{"name": kit.WithPool(cl.Name)}
		if detail {
			row["capabilities"] = capabilities(x, &cl)
		}
		if name := x.Query.Get("name"); x.Version < withPoolFilters || name == "" || name == row["name"] {
			rows = append(rows, row)
		}
	}
	return x.JSON(http.StatusOK, map[string]any{"pools": rows})
}

// checkPoolFilters rejects unknown filters. Older microversions ignore them.
func checkPoolFilters(x *kit.Exchange) error {
	var invalid []string
	for _, name := range kit.QueryKeys(x.Request.URL.RawQuery) {
		if !slices.Contains([]string{"name", "detail", "consistency"}, name) {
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
	_, backend, _ := strings.Cut(cl.Name, "@")
	vendor, protocol := storageOf(x.State, cl.Name)
	total, free := x.Space(cl.Name)
	return map[string]any{
		"volume_backend_name": backend, "pool_name": backend, "vendor_name": vendor, "storage_protocol": protocol,
		"replication_enabled": len(x.State.Targets(cl.Name)) > 0, "replication_targets": x.State.Targets(cl.Name),
		"total_capacity_gb": capacity(total), "free_capacity_gb": capacity(free), "reserved_percentage": 0, "backend_state": "up",
	}
}

// capacity returns a number of GiB in Cinder's notation.
func capacity(gib float64) any {
	if gib < 0 {
		return "unknown"
	}
	return math.Round(gib*100) / 100
}

// storageOf returns Cinder's vendor_name and storage_protocol of a cluster's storage.
func storageOf(state *fsm.State, cluster string) (vendor, protocol string) {
	vendor, protocol = state.StorageOf(cluster)
	return cmp.Or(vendor, "Lockstep"), cmp.Or(protocol, kit.LocalProtocol)
}

// showCapabilities answers GET capabilities/{host}.
func showCapabilities(x *kit.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	host := x.Param("host")
	for svc := range x.State.Services() {
		if !web.MatchesHost(svc.Host, host) && !web.MatchesHost(svc.Cluster, host) {
			continue
		}
		_, backend, _ := strings.Cut(svc.Host, "@")
		vendor, protocol := storageOf(x.State, svc.ClusterName())
		return x.JSON(http.StatusOK, map[string]any{
			"namespace": "OS::Storage::Capabilities::" + svc.ClusterName(), "vendor_name": vendor, "volume_backend_name": backend,
			"pool_name": nil, "driver_version": nil, "storage_protocol": protocol, "display_name": nil, "description": nil,
			"visibility": nil, "replication_targets": x.State.Targets(svc.ClusterName()), "properties": map[string]any{},
		})
	}
	return web.NewFault(http.StatusNotFound, "Can't find service: %s", host)
}
