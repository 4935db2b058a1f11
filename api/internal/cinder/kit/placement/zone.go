package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/scheduler"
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

// Allows reports whether volumes of a type may be in a zone.
func Allows(t *fsm.VolumeType, zone string) bool {
	limit := zonesOf(t)
	return limit == nil || slices.Contains(limit, zone)
}

// zoneChecked refuses a demand that no zone can meet, or with the fallback returns it without its zone.
// A group may have failed over to one more zone than those of the clusters.
func (d Demand) zoneChecked(x *kit.Exchange, more ...string) (Demand, error) {
	if !d.zoned() {
		return d, nil
	}
	valid := slices.AppendSeq(more, maps.Keys(Zones(x.State)))
	slices.Sort(valid)
	for _, t := range d.Types {
		limit := zonesOf(t)
		if limit == nil {
			continue
		}
		if valid = slices.DeleteFunc(valid, func(zone string) bool { return !slices.Contains(limit, zone) }); len(valid) == 0 {
			return d, web.BadRequest("Volume type is only supported in these availability zones: [%s]", web.PyQuoteAll(limit))
		}
	}
	switch {
	case d.Zone == "" || slices.Contains(valid, d.Zone):
	case x.ZoneFallback:
		d.Zone = ""
	default:
		message := fmt.Sprintf("Availability zone '%s' is invalid.%s", web.Cut(d.Zone), movedFrom(x.State, d.Zone))
		return d, web.FieldFault("availability_zone", d.Zone, message, slices.Compact(valid)...)
	}
	return d, nil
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

// outside returns a reason if the request or a type asks for another zone, or "".
func (d Demand) outside(p Place) string {
	if d.Zone != "" && d.Zone != p.Zone || slices.ContainsFunc(d.Types, func(t *fsm.VolumeType) bool { return !Allows(t, p.Zone) }) {
		return fmt.Sprintf("is in availability zone %q", p.Zone)
	}
	return ""
}

// outOfZone is like outside for a choice among all clusters, where the default zone counts.
func (d Demand) outOfZone(x *kit.Exchange, p Place) string {
	switch {
	case !x.Placement.Has(scheduler.ZoneFilter):
		return ""
	case !d.zoned() && !p.servesByDefault(x.State, x.DefaultZone):
		return fmt.Sprintf("is in availability zone %q, which is not the default", p.Zone)
	}
	return d.outside(p)
}

// servesByDefault reports whether a place belongs to the default zone. A cluster that has failed
// over from there still does, or requests without a zone would find no backend.
func (p Place) servesByDefault(state *fsm.State, zone string) bool {
	return zone == "" || !takesReports(state) || zone == p.Zone || zone == state.Zone(p.Cluster, fsm.DefaultBackendID)
}
