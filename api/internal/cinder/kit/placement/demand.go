package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Demand is what a volume or a group needs of its cluster.
type Demand struct {
	Zone  string // that the request names; empty leaves the choice to the types and the default
	Types []*fsm.VolumeType
	Group *fsm.GroupType // nil for a volume
	Image bool           // the driver must copy an image
}

// Place is a cluster and a zone. A group that has failed over alone is not always in the zone
// of its cluster.
type Place struct{ Cluster, Zone string }

// OfCluster returns the place of a cluster's new volumes.
func OfCluster(state *fsm.State, name string) Place { return Place{name, state.Zone(name, "")} }

// OfGroup returns the place of a group.
func OfGroup(state *fsm.State, g *fsm.Group) Place { return Place{g.Cluster, state.ZoneOfGroup(g)} }

// OfVolume returns the place of a volume.
func OfVolume(state *fsm.State, v *fsm.Volume) Place {
	return Place{cmp.Or(v.Cluster, v.Host), state.ZoneOf(v)}
}

// Check refuses a demand that a place does not meet. It leaves it to the log whether the
// cluster can work now.
func Check(x *kit.Exchange, p Place, d Demand) error {
	d = d.decidable(x.State)
	if err := d.checkZones(x.State, p.Zone); err != nil {
		return err
	}
	offer := OfferOf(x.State, p.Cluster)
	if reason := cmp.Or(d.misplaced(x.State, p, offer), d.unmet(offer)); reason != "" {
		return noBackend(p.Cluster + " " + reason)
	}
	return nil
}

// takesReports reports whether the log's format can hold capabilities and zones.
func takesReports(state *fsm.State) bool { return state.Supports(fsm.ReportAbilities{}) == nil }

// decidable returns the part of a demand that the log can judge. During an upgrade it has no
// reports, and a type that its backend does satisfy must keep working.
func (d Demand) decidable(state *fsm.State) Demand {
	if takesReports(state) {
		return d
	}
	part := Demand{Zone: d.Zone, Image: d.Image}
	for _, t := range d.Types {
		specs := slices.DeleteFunc(slices.Clone(t.ExtraSpecs), func(kv fsm.KeyValue) bool {
			return kv.Key != backendName && (kv.Key != replication || !t.Replicated())
		})
		part.Types = append(part.Types, &fsm.VolumeType{Name: t.Name, ExtraSpecs: specs})
	}
	return part
}

// misplaced returns why a place is the wrong one, apart from its driver's capabilities, or "".
func (d Demand) misplaced(state *fsm.State, p Place, offer Offer) string {
	for _, t := range d.Types {
		switch other := offer.otherBackend(t); {
		case other != "":
			return other
		case t.Replicated() && len(state.Targets(p.Cluster)) == 0:
			return "has no replication targets"
		case seemsReplicated(t): //mutant:type-only-seems-replicated
			return fmt.Sprintf("replicates only types whose extra spec %s is exactly '<is> True'", replication)
		}
	}
	if !d.allows(p.Zone) {
		return fmt.Sprintf("is in availability zone %q", p.Zone)
	}
	if able, _ := state.Abilities(p.Cluster); d.Image && !able.Images {
		return "has a driver that does not offer to copy images"
	}
	return ""
}

// promises returns the specs of a group type that promise an ability, such as
// consistent_group_snapshot_enabled. Cinder places by none, so its clouds have any others.
func promises(t *fsm.GroupType) []fsm.KeyValue {
	return slices.DeleteFunc(slices.Clone(t.Specs), func(spec fsm.KeyValue) bool { return !strings.HasSuffix(spec.Key, "_enabled") })
}

// unmet names the first spec that an offer does not satisfy, or returns "". It omits the
// value, which users may not see.
func (d Demand) unmet(offer Offer) string {
	for _, t := range d.Types {
		if key := offer.unmet(t.ExtraSpecs); key != "" {
			return fmt.Sprintf("does not satisfy the extra spec %s of type %q", key, t.Name)
		}
	}
	if d.Group != nil {
		if key := offer.unmet(promises(d.Group)); key != "" {
			return fmt.Sprintf("does not satisfy the spec %s of group type %q", key, d.Group.Name)
		}
	}
	return ""
}
