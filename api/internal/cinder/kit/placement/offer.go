package placement

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Capabilities with a rule of their own.
const (
	backendName = "volume_backend_name"
	replication = "replication_enabled"
)

// Booleans, as drivers report them.
const (
	yes = "True"
	no  = "False"
)

// Offer is what the storage of a cluster can do, in Cinder's terms.
type Offer struct {
	// Capabilities has at least one value for each name. The driver's come first.
	Capabilities map[string][]string

	complete bool // the driver reports capabilities, so it lacks all others
}

// OfferOf joins what the driver of a cluster reports with what the log knows about it.
func OfferOf(state *fsm.State, cluster string) Offer {
	able, _ := state.Abilities(cluster)
	return offerOf(state, cluster, &able)
}

func offerOf(state *fsm.State, cluster string, able *fsm.Abilities) Offer {
	reported := map[string][]string{}
	for _, kv := range able.Capabilities {
		reported[kv.Key] = append(reported[kv.Key], kv.Value)
	}

	// Begin with defaults, which the driver's values replace.
	_, backend, _ := strings.Cut(cluster, "@")
	vendor, protocol := state.StorageOf(cluster)
	capabilities := map[string][]string{
		"pool_name":        {backend},
		"vendor_name":      {cmp.Or(vendor, "Lockstep")},
		"storage_protocol": {cmp.Or(protocol, kit.LocalProtocol)},
	}
	if able.GroupSnapshots {
		capabilities["consistent_group_snapshot_enabled"] = []string{yes}
	}
	maps.Copy(capabilities, reported)

	// A type can name the backend by the driver's name for it, or by the name in the cluster.
	capabilities[backendName] = append(reported[backendName], backend)
	return Offer{Capabilities: capabilities, complete: len(reported) > 0}
}

// First returns the first value of a capability, or "".
func (o Offer) First(name string) string { return cmp.Or(o.Capabilities[name]...) }

// ExtendsInUse reports whether the storage can extend an attached volume.
func (o Offer) ExtendsInUse() bool {
	return !slices.Equal(o.Capabilities["online_extend_support"], []string{no})
}

// unmet returns the key of the first spec that the storage does not satisfy, or "".
func (o Offer) unmet(specs []fsm.KeyValue) string {
	for _, spec := range specs {
		name, demands := capabilityOf(spec.Key)
		if !demands || spec.Value == "" || name == replication {
			continue
		}

		// A missing capability fails the spec only if the driver would have had to report it.
		values, known := o.Capabilities[name]
		if !known && (!o.complete || needsNoDriver(name)) {
			continue
		}

		if name == "storage_protocol" {
			values = scheduler.Protocols(values)
		}
		if !satisfies(values, spec.Value) {
			return spec.Key
		}
	}
	return ""
}

// needsNoDriver reports whether Lockstep provides a capability unless the driver denies it.
func needsNoDriver(name string) bool {
	return slices.Contains([]string{"multiattach", "group_replication_enabled", "consistent_group_replication_enabled"}, name)
}

// isOf reports whether the storage is of the backend that a type names, if it names any.
func (o Offer) isOf(named string) bool {
	return named == "" || satisfies(o.Capabilities[backendName], named)
}

// BackendOf returns the backend that a type names, or "".
func BackendOf(t *fsm.VolumeType) string {
	for _, kv := range t.ExtraSpecs {
		if name, _ := capabilityOf(kv.Key); name == backendName {
			return kv.Value
		}
	}
	return ""
}

// seemsReplicated reports whether a type asks for replication in words that do not switch it on.
// A failover would leave its volumes behind.
func seemsReplicated(t *fsm.VolumeType) bool {
	return !t.Replicated() && slices.ContainsFunc(t.ExtraSpecs, func(kv fsm.KeyValue) bool {
		name, _ := capabilityOf(kv.Key)
		if name != replication {
			return false
		}
		return kit.IsTrue(kv.Value) || (matches(yes, kv.Value) && !matches(no, kv.Value))
	})
}

// driverReplicates reports whether a type has the scoped spec that drivers such as Huawei's read themselves,
// and the driver of a cluster will say whether it has created a replica.
func driverReplicates(state *fsm.State, cluster string, t *fsm.VolumeType) bool {
	able, _ := state.Abilities(cluster)
	scoped := slices.ContainsFunc(t.ExtraSpecs, func(kv fsm.KeyValue) bool { return kv.Key == "capabilities:"+replication })
	return scoped && able.ReportsReplicas && len(state.Targets(cluster)) > 0
}
