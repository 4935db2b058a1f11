package fsm

import (
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// VolumeNamed returns the volume whose name on the storage is reference, if it has a record.
func (s *State) VolumeNamed(reference string) (id string, managed bool) {
	ids := s.idsIn(reference)
	if usual, ok := NamedBy(reference); ok {
		ids = append(ids, usual)
	}
	for _, candidate := range ids {
		tree.EachChild(s.renamed, candidate, func(_, volume string) bool {
			id = volume
			return false
		})
		if r, ok := s.volumes.Get(candidate); ok && (id == "" || r.rare().nameID == "") { // a migration swaps two names
			return candidate, true
		}
	}
	return id, id != ""
}

// VolumeStoredAs returns the volume that the storage knows by a UUID: its id, or its name id.
func (s *State) VolumeStoredAs(uuid string) (Volume, bool) {
	id, _ := s.VolumeNamed(volumePrefix + uuid)
	return s.Volume(id)
}

// SnapshotNamedBy returns the snapshot whose name on the storage is reference, if it has a record.
func (s *State) SnapshotNamedBy(reference string) (id string, managed bool) {
	const prefix = "snapshot-" // drivers may put a volume or an underscore before it
	ids := s.idsIn(reference)
	if _, after, ok := strings.CutLast(reference, prefix); ok {
		ids = append(ids, after)
	}
	for _, candidate := range ids {
		if _, ok := s.snapshots.Get(candidate); ok {
			return candidate, true
		}
	}
	return "", false
}

// idsIn returns the parts of a name that may be UUIDs, if the deployment was imported. Each Cinder
// may have its own templates for names.
func (s *State) idsIn(name string) (ids []string) {
	const length = 36
	for i := 0; s.move.Imported && i+length <= len(name); i++ {
		ids = append(ids, name[i:i+length])
	}
	return ids
}

// HasRenamed reports whether any volume has a [Volume].NameID.
func (s *State) HasRenamed() bool { return s.renamed.Len() > 0 }
