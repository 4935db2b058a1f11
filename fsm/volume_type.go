package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// VolumeType is a kind of volume that users choose from. One whose extra spec
// replication_enabled is "<is> True" makes replicated volumes.
type VolumeType struct {
	ID          string     `cbor:"1,keyasint"`
	Name        string     `cbor:"2,keyasint"`
	Description string     `cbor:"3,keyasint,omitempty"`
	Private     bool       `cbor:"4,keyasint,omitempty"`
	ExtraSpecs  []KeyValue `cbor:"5,keyasint,omitempty"` // by key
	CreatedAt   Time       `cbor:"6,keyasint,omitempty"`
	UpdatedAt   Time       `cbor:"7,keyasint,omitempty"`

	Encryption Encryption `cbor:"8,keyasint,omitzero" json:",omitzero" since:"4"`

	Retained bool `cbor:"9,keyasint,omitempty" json:",omitempty" since:"6"` // a copy for deleted volumes, which lists omit
}

// Replicated reports whether volumes of the type are replicated.
func (t *VolumeType) Replicated() bool { return t.is(specReplicated) }

// ForbidsReplication reports whether the type has the extra spec for replication with another value than true.
func (t *VolumeType) ForbidsReplication() bool {
	_, hasSpec := findPair(t.ExtraSpecs, specReplicated)
	return hasSpec && !t.Replicated()
}

const specReplicated = "replication_enabled"

// Multiattach reports whether several servers can use a volume of the type at a time.
func (t *VolumeType) Multiattach() bool { return t.is("multiattach") }

// SpecUnprotected is the extra spec by which a volume type opts out of protection.
const SpecUnprotected = "lockstep:unprotected"

// OptsOut reports whether the type's unreplicated volumes are unprotected on purpose.
func (t *VolumeType) OptsOut() bool { return t.is(SpecUnprotected) }

// is reports whether an extra spec requests a capability.
func (t *VolumeType) is(key string) bool {
	at, ok := findPair(t.ExtraSpecs, key)
	return ok && strings.EqualFold(strings.TrimSpace(t.ExtraSpecs[at].Value), "<is> true")
}

type volumeTypeTable struct {
	volumeTypes tree.Map[string, *VolumeType] // by id
}

func (t *volumeTypeTable) copyFrom(s *State) { t.volumeTypes = tree.Copy(s.volumeTypes) }

func (t *volumeTypeTable) sections(*State) []section {
	return []section{sectionOf(7, t.volumeTypes, func(v *VolumeType) { t.volumeTypes.Set(v.ID, v) })}
}

// VolumeTypes yields all volume types by id.
func (s *State) VolumeTypes() iter.Seq[VolumeType] { return tree.Values(s.volumeTypes) }

// VolumeType returns the volume type with the given id or name.
func (s *State) VolumeType(idOrName string) (VolumeType, bool) {
	if t, ok := s.volumeTypes.Get(idOrName); ok {
		return *t, true
	}
	for t := range s.VolumeTypes() {
		if t.Name == idOrName {
			return t, true
		}
	}
	return VolumeType{}, false
}

// isTypeName reports whether a text has the length of a volume type's or a group type's name.
func (s *State) isTypeName(name string) bool {
	if !s.has(countsCharacters) {
		return name != "" && len(name) <= defaultText
	}
	return name != "" && CheckText("name", name) == nil
}

// CreateVolumeType adds a volume type. Its name must be new.
type CreateVolumeType struct {
	Type VolumeType `cbor:"1,keyasint"`
}

func (c CreateVolumeType) apply(s *State, m Meta) error {
	t := c.Type
	if t.ID == "" || !s.isTypeName(t.Name) {
		return refuseField(ErrInvalid, VolumeTypeNameInvalid, "name", t.Name)
	}
	if _, taken := s.VolumeType(t.Name); taken {
		return refuseField(ErrExists, VolumeTypeExists, "name", t.Name)
	}
	if _, taken := s.volumeTypes.Get(t.ID); taken {
		return refuseField(ErrExists, VolumeTypeExists, "id", t.ID)
	}
	t.CreatedAt = m.At
	t.Retained = false
	s.volumeTypes.Set(t.ID, &t)
	return nil
}

// DeleteVolumeType removes a volume type that no volume has, no group may use, and no project
// has as its default.
type DeleteVolumeType struct {
	ID string `cbor:"1,keyasint"`
}

func (c DeleteVolumeType) apply(s *State, m Meta) error {
	t, ok := s.volumeTypes.Get(c.ID)
	if !ok {
		return refuseField(ErrNotFound, VolumeTypeNotFound, "id", c.ID)
	}
	if (s.TypeUsed(t.Name) || s.typeNamedByGroup(t)) && s.has(keepsUsedTypes) { //mutant:type-of-a-group-deleted
		return refuseField(ErrConflict, VolumeTypeInUse, "volume_type_id", c.ID)
	}
	if err := s.refuseDefault(c.ID); err != nil {
		return err
	}
	s.retainVolumeType(*t, m)
	s.dropVolumeType(c.ID)
	return nil
}

func (s *State) dropVolumeType(id string) {
	for _, project := range s.TypeProjects(id) {
		s.grants.Delete(tree.ChildKey(id, project))
	}
	if q, ok := s.QoSOfType(id); ok {
		s.disassociate(&q, id)
	}
	if d, ok := s.defaults.Get(DefaultQuota); ok && d.TypeID == id {
		s.defaults.Delete(DefaultQuota)
	}
	s.volumeTypes.Delete(id)
}

// SetExtraSpecs sets extra specs of a volume type that no volume has, and drops one.
type SetExtraSpecs struct {
	ID   string     `cbor:"1,keyasint"`
	Set  []KeyValue `cbor:"2,keyasint,omitempty"`
	Drop string     `cbor:"3,keyasint,omitempty"`
}

func (c SetExtraSpecs) apply(s *State, m Meta) error {
	old, ok := s.volumeTypes.Get(c.ID)
	if !ok {
		return refuseField(ErrNotFound, VolumeTypeNotFound, "id", c.ID)
	}

	t := new(*old)
	t.ExtraSpecs = setPairs(t.ExtraSpecs, c.Set)
	if c.Drop != "" {
		at, ok := findPair(t.ExtraSpecs, c.Drop)
		if !ok {
			return refuseField(ErrNotFound, ExtraSpecNotFound, "key", c.Drop, c.ID)
		}
		t.ExtraSpecs = slices.Delete(t.ExtraSpecs, at, at+1)
	}
	if len(t.ExtraSpecs) > maxMetadata {
		return refuseField(ErrTooLarge, TooManyItems, "extra_specs", len(t.ExtraSpecs), maxMetadata)
	}

	s.retainVolumeType(*old, m)
	t.UpdatedAt = m.At
	s.volumeTypes.Set(t.ID, t)
	return nil
}

// AffectsVolumes reports whether the command changes more than [SpecUnprotected], which a type in use may change.
func (c SetExtraSpecs) AffectsVolumes() bool {
	if len(c.Set) == 0 {
		return c.Drop != SpecUnprotected
	}
	return c.Drop != "" || slices.ContainsFunc(c.Set, func(spec KeyValue) bool { return spec.Key != SpecUnprotected })
}

// screen rejects a change of a type that a volume has got since the request was checked. The
// volume would lack what its type promises.
func (c SetExtraSpecs) screen(s *State) error {
	if !c.AffectsVolumes() {
		return nil
	}
	if t, ok := s.volumeTypes.Get(c.ID); ok && s.TypeUsed(t.Name) { //mutant:specs-of-a-used-type-changed
		return refuseField(ErrConflict, VolumeTypeInUse, "volume_type_id", c.ID)
	}
	return nil
}

// EditVolumeType changes the name and the description of a volume type. A type in use
// keeps its name, because its volumes store that name.
type EditVolumeType struct {
	ID          string  `cbor:"1,keyasint"`
	Name        *string `cbor:"2,keyasint,omitempty"`
	Description *string `cbor:"3,keyasint,omitempty"`
	Private     *bool   `cbor:"4,keyasint,omitempty"`
}

func (c EditVolumeType) apply(s *State, m Meta) error {
	old, ok := s.volumeTypes.Get(c.ID)
	if !ok {
		return refuseField(ErrNotFound, VolumeTypeNotFound, "id", c.ID)
	}
	t := new(*old)
	if c.Name != nil && *c.Name != t.Name {
		if err := s.renameType(t, *c.Name, m); err != nil {
			return err
		}
	}
	if c.Description != nil {
		t.Description = *c.Description
	}
	if c.Private != nil {
		t.Private = *c.Private
	}
	t.UpdatedAt = m.At
	s.volumeTypes.Set(t.ID, t)
	return nil
}

func (s *State) renameType(t *VolumeType, name string, m Meta) error {
	if !s.isTypeName(name) {
		return refuseField(ErrInvalid, VolumeTypeNameInvalid, "name", name)
	}
	if _, taken := s.VolumeType(name); taken {
		return refuseField(ErrExists, VolumeTypeExists, "name", name)
	}
	if s.TypeUsed(t.Name) {
		return refuseField(ErrConflict, VolumeTypeNameFixed, "name", t.Name)
	}
	if s.has(renamesQuotas) {
		s.renameLimits(t.Name, name, m)
	}
	s.retypeRetained(t.Name, name, m)
	t.Name = name
	return nil
}

// TypeUsed reports whether a volume has a type, or is about to get it. A retained volume does not count. It
// reads the usage of projects, which is faster than a scan of all volumes.
func (s *State) TypeUsed(name string) bool {
	withoutProject := typeKey("", name) // also the end of each project's key
	used := false
	s.usage.Scan(func(k string, u Usage) bool {
		used = u.Volumes > 0 && k != withoutProject && strings.HasSuffix(k, withoutProject)
		return !used
	})
	used = used || s.Usage(withoutProject).Volumes > int64(len(s.retainedOfType(name)))
	s.operations.Scan(func(_ uint64, op *Operation) bool {
		used = used || op.Kind == OpRetypeVolume && op.VolumeType == name && s.has(keepsUsedTypes)
		return !used
	})
	return used
}

// typeNamedByGroup reports whether a group may have volumes of a type. Without all of its
// types, a group cannot fail over.
func (s *State) typeNamedByGroup(t *VolumeType) bool {
	return s.hasGroup(func(g *Group) bool { return s.holdsTypes(g) && slices.Contains(g.VolumeTypes, t.ID) })
}

// TypeNamed returns a volume type. It also knows the default type, which exists although
// no user created it.
func (s *State) TypeNamed(idOrName string) (VolumeType, bool) {
	if t, ok := s.VolumeType(idOrName); ok || idOrName != DefaultTypeName && idOrName != DefaultTypeID {
		return t, ok
	}
	return VolumeType{ID: DefaultTypeID, Name: DefaultTypeName}, true
}

// typeWithID is [State.TypeNamed] for commands that take no name.
func (s *State) typeWithID(id string) (VolumeType, error) {
	t, ok := s.TypeNamed(id)
	if !ok || t.ID != id {
		return t, refuseField(ErrNotFound, VolumeTypeNotFound, "id", id)
	}
	return t, nil
}

// The built-in type is the default, unless the deployment or the project has another. It exists unless an
// administrator creates a type with its name.
const (
	DefaultTypeName = "__DEFAULT__"
	DefaultTypeID   = "d3fa0170-0000-4000-8000-10c557e90000"
)
