package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Demand is what a volume or a group needs of its cluster.
type Demand struct {
	Zone   string // that the request names; empty leaves the choice to the types and the default
	Types  []*fsm.VolumeType
	Group  *fsm.GroupType // nil for a volume
	Image  bool           // the driver must copy an image
	Backup string         // the id of a backup that the cluster must restore

	Migration bool // the volume comes from another place

	Volume *fsm.Volume // that functions read; may be nil
	GiB    int64       // of further space
	Hints  Hints
}

// Place is a cluster, or a part of one. A group that has failed over alone is not at the site of
// its cluster, and not always in its zone.
type Place struct {
	Cluster, Zone string
	Site          string // empty: the active one
	Pool          string // empty: any
	HomeZone      string // of the cluster's primary site
}

// OfCluster returns the place of a cluster's new volumes.
func OfCluster(state *fsm.State, name string) Place {
	return Place{Cluster: name, Zone: state.Zone(name, ""), HomeZone: state.HomeZone(name)}
}

// OfGroup returns the place of a group.
func OfGroup(state *fsm.State, g *fsm.Group) Place {
	return Place{Cluster: g.Cluster, Zone: state.ZoneOfGroup(g), Site: state.SiteOfGroup(g), HomeZone: state.HomeZone(g.Cluster)}
}

// OfVolume returns the place of a volume.
func OfVolume(state *fsm.State, v *fsm.Volume) Place {
	cluster := v.ClusterName()
	return Place{Cluster: cluster, Zone: state.ZoneOf(v), Site: v.Site, Pool: v.PoolName(), HomeZone: state.HomeZone(cluster)}
}

// Check refuses a demand that no pool of a place meets. It leaves it to the log whether the
// cluster can work now.
func Check(x *kit.Exchange, p Place, d Demand) error {
	_, err := Fitting(x, p, d)
	return err
}

// Fitting is like [Check], and returns the pools that meet the demand.
func Fitting(x *kit.Exchange, p Place, d Demand) ([]*Pool, error) {
	d, err := d.zoneChecked(x, p)
	if err != nil {
		return nil, err
	}
	pools := PoolsAt(x.State, p)
	if reason := cmp.Or(d.misplaced(x, p, pools), d.outside(p)); reason != "" {
		return nil, noBackend(p.Cluster + " " + reason)
	}
	passed, reasons := d.filter(x, pools)
	if passed == nil {
		return nil, noBackend(strings.Join(reasons, "; "))
	}
	return passed, nil
}

// misplaced returns why a place is the wrong one, apart from its zone and the filters of its pools, or "".
func (d Demand) misplaced(x *kit.Exchange, p Place, pools []*Pool) string {
	state := x.State
	for _, t := range d.Types {
		named := func(p *Pool) bool { return p.Offer.isOf(BackendOf(t)) }
		switch {
		case x.Placement.Has(scheduler.CapabilitiesFilter) && !slices.ContainsFunc(pools, named):
			return fmt.Sprintf("is not of backend %q", BackendOf(t))
		case t.Replicated() && len(state.Targets(p.Cluster)) == 0:
			return "has no replication targets"
		case seemsReplicated(t) && !driverReplicates(state, p.Cluster, t): //mutant:type-only-seems-replicated
			return fmt.Sprintf("replicates only types whose extra spec %s is exactly '<is> True'", replication)
		}
	}
	return d.beyondDriver(state, p, pools[0].Offer)
}

// beyondDriver returns what the driver of a place cannot do for a demand, or "".
func (d Demand) beyondDriver(state *fsm.State, p Place, offer Offer) string {
	able, _ := state.Abilities(p.Cluster)
	switch {
	case d.Image && !able.Images:
		return withoutImages
	case d.Migration && state.CheckClusterCanMigrate(p.Cluster) != nil:
		return "has a driver that cannot migrate volumes"
	}
	for _, t := range d.Types {
		if reason := cannotEncrypt(&t.Encryption, &able, offer); t.Encrypted() && reason != "" {
			return reason
		}
	}
	if d.Backup != "" {
		if err := state.CheckRestoreInto(p.Cluster, d.GiB, d.Backup); err != nil {
			return "cannot restore the backup: " + explain.Error(err)
		}
	}
	return ""
}

// cannotEncrypt returns why servers could not use a volume with an encryption, or "".
func cannotEncrypt(e *fsm.Encryption, able *fsm.Abilities, offer Offer) string {
	switch protocol := strings.ToLower(offer.First("storage_protocol")); {
	case e.ControlLocation != "front-end": // no driver gets a key
		return "encrypts only with the control location front-end"
	case strings.Contains(protocol, "nfs") && offer.First("vendor_name") != "Lockstep": // Cinder's drivers expect the encryption of qcow2
		return "cannot have encrypted volumes on NFS"
	case e.Native() && !able.Blocks:
		return "has a driver that cannot write the header of an encrypted volume"
	case !e.Native() && protocol == "ceph": // the compute host has no device to format
		return "encrypts only with the provider luks and the cipher " + fsm.LUKSCipher
	}
	return ""
}

const withoutImages = "has a driver that does not offer to copy images"

// CopiesImages refuses a place whose driver cannot copy images.
func CopiesImages(state *fsm.State, p Place) error {
	if able, _ := state.Abilities(p.Cluster); !able.Images {
		return noBackend(p.Cluster + " " + withoutImages)
	}
	return nil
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
