package kit

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Find returns a record with an ID if the caller may see it, or else the error of missing.
func Find[V any](x *Exchange, id string, get func(*fsm.State, string) (V, bool), project func(V) string, missing func(id string) error) (V, error) {
	var v V
	if err := x.EnsureFresh(); err != nil {
		return v, err
	}
	v, ok := get(x.State, id)
	if !ok || !x.Sees(project(v)) {
		return v, missing(id)
	}
	return v, nil
}

// Backup returns a backup of a volume if the caller may see it.
func (x *Exchange) Backup(id string) (fsm.VolumeBackup, error) {
	return Find(x, id, (*fsm.State).VisibleBackup, func(b fsm.VolumeBackup) string { return b.ProjectID }, NoBackup)
}

// Group returns a group if the caller may see it.
func (x *Exchange) Group(id string) (fsm.Group, error) {
	return Find(x, id, (*fsm.State).VisibleGroup, func(g fsm.Group) string { return g.ProjectID }, NoGroup)
}

// Snapshot returns a snapshot if the caller may see it.
func (x *Exchange) Snapshot(id string) (fsm.Snapshot, error) {
	return Find(x, id, (*fsm.State).VisibleSnapshot, func(sn fsm.Snapshot) string { return sn.ProjectID }, NoSnapshot)
}

func defaultType() fsm.VolumeType {
	return fsm.VolumeType{ID: fsm.DefaultTypeID, Name: fsm.DefaultTypeName, Description: "Default Volume Type"}
}

// VolumeType returns a volume type by ID or name.
func VolumeType(state *fsm.State, idOrName string) (fsm.VolumeType, bool) {
	t, ok := state.TypeNamed(idOrName)
	if t.ID == fsm.DefaultTypeID {
		return defaultType(), true
	}
	return t, ok
}

// AllTypes returns all volume types, oldest first. It omits the copies that only deleted volumes have.
func AllTypes(state *fsm.State) []fsm.VolumeType {
	all := slices.DeleteFunc(slices.Collect(state.VolumeTypes()), func(t fsm.VolumeType) bool { return t.Retained })
	if t, _ := VolumeType(state, fsm.DefaultTypeName); t.ID == fsm.DefaultTypeID {
		all = append(all, t)
	}
	slices.SortStableFunc(all, func(a, b fsm.VolumeType) int { return cmp.Compare(a.CreatedAt, b.CreatedAt) })
	return all
}

// VolumeType returns a volume type by ID or name if the caller may see it. A private type
// is for administrators and the projects that have access.
func (x *Exchange) VolumeType(idOrName string) (fsm.VolumeType, bool) {
	t, ok := VolumeType(x.State, idOrName)
	if !ok || !x.Admin && !x.State.TypeOpenTo(&t, x.Project) { //mutant:private-type-named
		return fsm.VolumeType{}, false
	}
	return t, true
}

// WantedType returns the volume type that a request names, or Cinder's error if the
// caller cannot see it.
func (x *Exchange) WantedType(idOrName string) (fsm.VolumeType, error) {
	t, ok := x.VolumeType(idOrName)
	switch {
	case ok:
		return t, nil
	case uuid.Validate(idOrName) == nil:
		return fsm.VolumeType{}, NoType(idOrName)
	}
	return fsm.VolumeType{}, web.NotFound(client.SubjectVolumeType, "Volume type with name %s could not be found.", idOrName)
}

// Volume returns a volume if the caller may see it.
func (x *Exchange) Volume(id string) (fsm.Volume, error) {
	return Find(x, id, (*fsm.State).VisibleVolume, func(v fsm.Volume) string { return v.ProjectID }, NoVolume)
}

// TwinCopy finds the disk of a drill's twin in State. Only administrators see one, such as the
// account in whose name Nova boots the twin.
func (x *Exchange) TwinCopy(id string) (fsm.TwinCopy, bool) {
	if !x.Admin { //mutant:tenant-reaches-a-copy
		return fsm.TwinCopy{}, false
	}
	return x.State.TwinCopy(id)
}

// The reserved group type is Cinder's leftover from the migration of consistency groups.
// Clients can list it but not use it.
const (
	ReservedGroupTypeName = "default_cgsnapshot_type"
	ReservedGroupTypeID   = "d3fa0170-0000-4000-8000-10c557e90001"
)

// ReservedGroupType returns the ID of the reserved group type. An import brings Cinder's own.
func ReservedGroupType(state *fsm.State) string {
	if t, ok := state.GroupType(ReservedGroupTypeName); ok && state.Move().Imported {
		return t.ID
	}
	return ReservedGroupTypeID
}

// WantedGroupType returns the group type that a new group requests by ID or name.
func (x *Exchange) WantedGroupType(idOrName string) (fsm.GroupType, error) {
	t, ok := x.State.GroupType(idOrName)
	switch reserved := ReservedGroupType(x.State); {
	case idOrName == reserved || idOrName == ReservedGroupTypeName:
		return t, web.BadRequest("Group_type %s is reserved for migrating CGs to groups. Migrated group can only be operated by CG APIs.", reserved)
	case ok && (x.Admin || !t.Private): //mutant:private-group-type-named
		return t, nil
	case uuid.Validate(idOrName) == nil:
		return fsm.GroupType{}, NoGroupType(idOrName)
	}
	return fsm.GroupType{}, web.NewFault(http.StatusNotFound, "Group type with name %s could not be found.", idOrName)
}
