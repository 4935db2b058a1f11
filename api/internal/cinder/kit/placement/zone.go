package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Zones returns the availability zones in which clusters are now, and whether each has a
// service that is enabled.
func Zones(state *fsm.State) map[string]bool {
	zones := map[string]bool{}
	for svc := range state.Services() {
		zone := state.Zone(svc.ClusterName(), "")
		zones[zone] = zones[zone] || !svc.Disabled
	}
	return zones
}

// zonesOf returns the zones to which a type limits its volumes, or nil.
func zonesOf(t *fsm.VolumeType) (zones []string) {
	for _, kv := range t.ExtraSpecs {
		if kv.Key != "RESKEY:availability_zones" {
			continue
		}
		for zone := range strings.SplitSeq(kv.Value, ",") {
			if zone = strings.TrimSpace(zone); zone != "" {
				zones = append(zones, zone)
			}
		}
	}
	return zones
}

// checkZones refuses a demand that no zone can meet. A group may have failed over to one more
// zone than those of the clusters.
func (d Demand) checkZones(state *fsm.State, more ...string) error {
	if !d.zoned() {
		return nil
	}
	valid := slices.AppendSeq(more, maps.Keys(Zones(state)))
	slices.Sort(valid)
	for _, t := range d.Types {
		limit := zonesOf(t)
		if limit == nil {
			continue
		}
		if valid = slices.DeleteFunc(valid, func(zone string) bool { return !slices.Contains(limit, zone) }); len(valid) == 0 {
			return web.BadRequest("Volume type is only supported in these availability zones: [%s]", web.PyQuoteAll(limit))
		}
	}
	if d.Zone != "" && !slices.Contains(valid, d.Zone) {
		message := fmt.Sprintf("Availability zone '%s' is invalid.%s", web.Cut(d.Zone), movedFrom(state, d.Zone))
		return web.FieldFault("availability_zone", d.Zone, message, slices.Compact(valid)...)
	}
	return nil
}

// movedFrom returns a sentence to append if a cluster has failed over from a zone.
func movedFrom(state *fsm.State, zone string) string {
	for svc := range state.Services() {
		if now := state.Zone(svc.ClusterName(), ""); now != zone && state.Zone(svc.ClusterName(), fsm.DefaultBackendID) == zone {
			return fmt.Sprintf(" Its storage has failed over: use the zone '%s'.", now)
		}
	}
	return ""
}

// zoned reports whether the request or a type names a zone.
func (d Demand) zoned() bool {
	return d.Zone != "" || slices.ContainsFunc(d.Types, func(t *fsm.VolumeType) bool { return zonesOf(t) != nil })
}

func (d Demand) allows(zone string) bool {
	return (d.Zone == "" || d.Zone == zone) && !slices.ContainsFunc(d.Types, func(t *fsm.VolumeType) bool {
		limit := zonesOf(t)
		return limit != nil && !slices.Contains(limit, zone)
	})
}

// servesByDefault reports whether a place belongs to the default zone. A cluster that has failed
// over from there still does, or requests without a zone would find no backend.
func (p Place) servesByDefault(state *fsm.State, zone string) bool {
	return zone == "" || !takesReports(state) || zone == p.Zone || zone == state.Zone(p.Cluster, fsm.DefaultBackendID)
}
