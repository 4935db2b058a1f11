package v1

import (
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// rescueSource identifies the data from which a rescue creates a volume: a copy at a former primary, or a backup.
type rescueSource struct {
	id string // for [fsm.Volume].RescuedFrom

	// description is that of the new volume. Records before log format 5 have no other trace of
	// their source, so its wording must not change.
	description string
}

// recordIn marks a new volume as the rescue of the source.
func (s rescueSource) recordIn(state *fsm.State, v *fsm.Volume) {
	v.Description = s.description
	if state.Supports(fsm.RescueVolume{Volume: fsm.Volume{RescuedFrom: s.id}}) == nil {
		v.RescuedFrom = s.id
	}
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
	found := slices.Concat(index.byDescription[source.description], index.bySourceID[source.id])
	slices.Reverse(found) // a repeated rescue must not displace the first one
	return found
}
