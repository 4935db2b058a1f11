package v1

import (
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// rescueSource identifies the data from which a rescue creates a volume: a copy at a former primary, or a backup.
type rescueSource struct {
	id string // for [fsm.Volume].RescuedFrom

	formerID string // what stored volumes may have in place of id; may be empty

	// description is that of the new volume. Records before log format 5 have no other trace of
	// their source, so its wording must not change.
	description string
}

// recordIn marks a new volume as the rescue of the source.
func (s rescueSource) recordIn(v *fsm.Volume) {
	v.Description = s.description
	v.RescuedFrom = s.id
}

// rescueIndex finds volumes by the source of their rescue.
type rescueIndex struct {
	bySourceID    map[string][]fsm.Volume
	byDescription map[string][]fsm.Volume // fallback for records before log format 5
}

// indexRescues indexes the volumes that were created since a cluster's last switch, and pass a filter.
func indexRescues(state *fsm.State, cluster string, include func(*fsm.Volume) bool) rescueIndex {
	return indexRescuesAmong(state.VolumesSinceSwitch(cluster), include)
}

// indexRescuesAmong needs the newest volume first.
func indexRescuesAmong(volumes iter.Seq[fsm.Volume], include func(*fsm.Volume) bool) rescueIndex {
	index := rescueIndex{bySourceID: map[string][]fsm.Volume{}, byDescription: map[string][]fsm.Volume{}}
	for v := range volumes {
		if !include(&v) {
			continue
		}
		if v.RescuedFrom != "" {
			index.bySourceID[v.RescuedFrom] = append(index.bySourceID[v.RescuedFrom], v)
		} else if v.Description != "" {
			index.byDescription[v.Description] = append(index.byDescription[v.Description], v)
		}
	}
	return index
}

// volumesFrom returns the volumes that were rescued from a source. Those that record it come first.
func (index rescueIndex) volumesFrom(source rescueSource) []fsm.Volume {
	found := slices.Concat(index.byDescription[source.description], index.bySourceID[source.formerID], index.bySourceID[source.id])
	slices.Reverse(found) // a repeated rescue must not displace the first one
	return found
}

// replicateRescued requests a replica for the new volume of a rescue, so that it follows the failback. The volume
// keeps its type, on which its encryption, its limits and its backup schedules depend. Only a driver with the
// capability Ancestry is known to create such a volume while a site is lost. With any other, the type decides.
func replicateRescued(state *fsm.State, v *fsm.Volume) {
	t, _ := state.TypeNamed(v.VolumeType)
	able, _ := state.Abilities(v.Cluster)
	if able.Ancestry && len(state.Targets(v.Cluster)) > 0 && !t.ForbidsReplication() {
		v.Replicated = true
	}
}

// replicatedTypeFor returns the name of a replicated type for a project's rescued data that had no type, or "".
// It prefers the project's default type.
func replicatedTypeFor(state *fsm.State, cluster, project string) string {
	if len(state.Targets(cluster)) == 0 {
		return ""
	}
	preferred, _ := state.TypeNamed(state.DefaultTypeOf(project))
	for _, t := range slices.Insert(slices.Collect(state.VolumeTypes()), 0, preferred) {
		isPlain := !t.Encrypted() && !t.Multiattach() && !t.Retained
		if t.Replicated() && isPlain && state.TypeOpenTo(&t, project) && suitsCluster(state, &t, cluster) {
			return t.Name
		}
	}
	return ""
}

// suitsCluster reports whether a replicated type demands nothing but the cluster's backend, or already has a
// volume there. A rescue does not pass the scheduler, which would judge the other extra specs.
func suitsCluster(state *fsm.State, t *fsm.VolumeType, cluster string) bool {
	_, backend, _ := strings.Cut(cluster, "@")
	demandsMore := func(spec fsm.KeyValue) bool {
		return spec.Key != client.SpecReplicated && spec != fsm.KeyValue{Key: "volume_backend_name", Value: backend}
	}
	if !slices.ContainsFunc(t.ExtraSpecs, demandsMore) {
		return true
	}
	for v := range state.ReplicatedVolumes(cluster) {
		if v.VolumeType == t.Name {
			return true
		}
	}
	return false
}
