package placement

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Zones returns the availability zones under which clusters can be requested, and whether each has an enabled
// service.
func Zones(state *fsm.State) map[string]bool {
	zones := map[string]bool{}
	for svc := range state.Services() {
		for _, zone := range OfCluster(state, svc.ClusterName()).zones() {
			zones[zone] = zones[zone] || !svc.Disabled
		}
	}
	return zones
}

// zones returns the zones under which a place can be requested. After a failover they include its home zone, because
// volume types, templates and storage classes have saved that name.
func (p Place) zones() []string { return []string{p.Zone, p.HomeZone} }

func (p Place) answersTo(zone string) bool { return slices.Contains(p.zones(), zone) }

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

// admits reports whether the zones of a type allow its volumes at the place.
func (p Place) admits(t *fsm.VolumeType) bool {
	limit := zonesOf(t)
	return limit == nil || slices.ContainsFunc(limit, p.answersTo)
}

// ZoneFor returns the zone that a volume at the place keeps when it migrates to a type, or "" if the
// type demands another one.
func (p Place) ZoneFor(t *fsm.VolumeType) string {
	if limit := zonesOf(t); limit == nil || slices.Contains(limit, p.Zone) {
		return p.Zone
	}
	return ""
}

// zoneChecked refuses a demand that no zone can meet. With the zone fallback, it instead returns the demand without
// its zone. The given places count in addition to those of the clusters, because a group may have failed over to a
// further zone.
func (d Demand) zoneChecked(x *kit.Exchange, places ...Place) (Demand, error) {
	if !d.zoned() {
		return d, nil
	}

	// Find the places that all types allow.
	for svc := range x.State.Services() {
		places = append(places, OfCluster(x.State, svc.ClusterName()))
	}
	for _, t := range d.Types {
		places = slices.DeleteFunc(places, func(p Place) bool { return !p.admits(t) })
		if limit := zonesOf(t); limit != nil && len(places) == 0 {
			return d, web.BadRequest("Volume type is only supported in these availability zones: [%s]", web.PyQuoteAll(limit))
		}
	}

	var valid []string
	for _, p := range places {
		valid = append(valid, p.zones()...)
	}
	slices.Sort(valid)
	switch {
	case d.Zone == "" || slices.Contains(valid, d.Zone):
	case x.ZoneFallback:
		d.Zone = ""
	default:
		message := fmt.Sprintf("Availability zone '%s' is invalid.", web.Cut(d.Zone))
		return d, web.FieldFault("availability_zone", d.Zone, message, slices.Compact(valid)...)
	}
	return d, nil
}

// preferNamedZone drops the pools that have failed over from the requested zone, if others are still
// in it. With cross_az_attach = false, a server in that zone can attach only volumes of the latter.
func (d Demand) preferNamedZone(x *kit.Exchange, pools []*Pool) []*Pool {
	inZone := slices.DeleteFunc(slices.Clone(pools), func(p *Pool) bool { return p.Zone != d.Zone })
	if len(inZone) == 0 || !x.Placement.Has(scheduler.ZoneFilter) {
		return pools
	}
	return inZone
}

// zoned reports whether the request or a type names a zone.
func (d Demand) zoned() bool {
	return d.Zone != "" || slices.ContainsFunc(d.Types, func(t *fsm.VolumeType) bool { return zonesOf(t) != nil })
}

// outside returns a reason if the request or a type asks for another zone, or "".
func (d Demand) outside(p Place) string {
	requestsAnother := d.Zone != "" && !p.answersTo(d.Zone)
	if requestsAnother || slices.ContainsFunc(d.Types, func(t *fsm.VolumeType) bool { return !p.admits(t) }) {
		return fmt.Sprintf("is in availability zone %q", p.Zone)
	}
	return ""
}

// outOfZone is like outside for a choice among all clusters, where the default zone counts.
func (d Demand) outOfZone(x *kit.Exchange, p Place) string {
	switch {
	case !x.Placement.Has(scheduler.ZoneFilter):
		return ""
	case !d.zoned() && !p.servesByDefault(x.DefaultZone):
		return fmt.Sprintf("is in availability zone %q, which is not the default", p.Zone)
	}
	return d.outside(p)
}

// servesByDefault reports whether a place belongs to the default zone. A cluster that has failed
// over from there still does, or requests without a zone would find no backend.
func (p Place) servesByDefault(zone string) bool {
	return zone == "" || p.answersTo(zone)
}
