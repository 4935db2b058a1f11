package fsm

import (
	"iter"
	"slices"
	"strings"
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
}

// Replicated reports whether volumes of the type are replicated.
func (t *VolumeType) Replicated() bool { return t.is("replication_enabled") }

// Multiattach reports whether several servers can use a volume of the type at a time.
func (t *VolumeType) Multiattach() bool { return t.is("multiattach") }

// is reports whether an extra spec requests a capability.
func (t *VolumeType) is(key string) bool {
	at, ok := findPair(t.ExtraSpecs, key)
	return ok && strings.EqualFold(strings.TrimSpace(t.ExtraSpecs[at].Value), "<is> true")
}

// VolumeTypes yields all volume types by id.
func (s *State) VolumeTypes() iter.Seq[VolumeType] { return values(&s.volumeTypes) }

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

// CreateVolumeType adds a volume type. Its name must be new.
type CreateVolumeType struct {
	Type VolumeType `cbor:"1,keyasint"`
}

func (c CreateVolumeType) apply(s *State, m Meta) error {
	t := c.Type
	if t.ID == "" || t.Name == "" || len(t.Name) > 255 {
		return refuseField(ErrInvalid, VolumeTypeNameInvalid, "name", t.Name)
	}
	if _, taken := s.VolumeType(t.Name); taken {
		return refuseField(ErrExists, VolumeTypeExists, "name", t.Name)
	}
	if _, taken := s.volumeTypes.Get(t.ID); taken {
		return refuseField(ErrExists, VolumeTypeExists, "id", t.ID)
	}
	t.CreatedAt = m.At
	s.volumeTypes.Set(t.ID, &t)
	return nil
}

// DeleteVolumeType removes a volume type that no volume has and no group may use.
type DeleteVolumeType struct {
	ID string `cbor:"1,keyasint"`
}

func (c DeleteVolumeType) apply(s *State, _ Meta) error {
	t, ok := s.volumeTypes.Get(c.ID)
	if !ok {
		return refuseField(ErrNotFound, VolumeTypeNotFound, "id", c.ID)
	}
	if (s.TypeUsed(t.Name) || s.typeNamedByGroup(t)) && !s.oldRules() { //mutant:type-of-a-group-deleted
		return refuseField(ErrConflict, VolumeTypeInUse, "volume_type_id", c.ID)
	}
	s.volumeTypes.Delete(c.ID)
	return nil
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
	t.UpdatedAt = m.At
	s.volumeTypes.Set(t.ID, t)
	return nil
}

// screen rejects a change of a type that a volume has got since the request was checked. The
// volume would lack what its type promises.
func (c SetExtraSpecs) screen(s *State) error {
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
		if *c.Name == "" || len(*c.Name) > 255 {
			return refuseField(ErrInvalid, VolumeTypeNameInvalid, "name", *c.Name)
		}
		if _, taken := s.VolumeType(*c.Name); taken {
			return refuseField(ErrExists, VolumeTypeExists, "name", *c.Name)
		}
		if s.TypeUsed(t.Name) {
			return refuseField(ErrConflict, VolumeTypeNameFixed, "name", t.Name)
		}
		t.Name = *c.Name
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

// TypeUsed reports whether a volume has a type, or is about to get it. It reads the usage
// of projects, which is faster than a scan of all volumes.
func (s *State) TypeUsed(name string) bool {
	used, key := false, typeKey("", name)
	s.usage.Scan(func(k string, u Usage) bool {
		used = u.Volumes > 0 && strings.HasSuffix(k, key)
		return !used
	})
	s.operations.Scan(func(_ uint64, op *Operation) bool {
		used = used || op.Kind == OpRetypeVolume && op.VolumeType == name && !s.oldRules()
		return !used
	})
	return used
}

// typeNamedByGroup reports whether a group may have volumes of a type. Without all of its
// types, a group cannot fail over.
func (s *State) typeNamedByGroup(t *VolumeType) bool {
	for g := range values(&s.groups) {
		if slices.Contains(g.VolumeTypes, t.ID) {
			return true
		}
	}
	return false
}

// GroupType is a kind of group that users choose from. If its group specs ask for
// replication, its groups can fail over alone.
type GroupType struct {
	ID          string     `cbor:"1,keyasint"`
	Name        string     `cbor:"2,keyasint"`
	Description *string    `cbor:"3,keyasint,omitempty"`
	Private     bool       `cbor:"4,keyasint,omitempty"`
	Specs       []KeyValue `cbor:"5,keyasint,omitempty"` // by key
	CreatedAt   Time       `cbor:"6,keyasint,omitempty"`
	UpdatedAt   Time       `cbor:"7,keyasint,omitempty"`
	Index       uint64     `cbor:"8,keyasint,omitempty"` // log index of its creation
}

// Replicated reports whether groups of the type are replication groups. Either of
// Cinder's two specs for that is enough.
func (t *GroupType) Replicated() bool {
	return slices.ContainsFunc(t.Specs, func(kv KeyValue) bool {
		return (kv.Key == "group_replication_enabled" || kv.Key == "consistent_group_replication_enabled") &&
			strings.EqualFold(strings.TrimSpace(kv.Value), "<is> true")
	})
}

// GroupTypes yields all group types by id.
func (s *State) GroupTypes() iter.Seq[GroupType] { return values(&s.groupTypes) }

// GroupType returns the group type with the given id or name.
func (s *State) GroupType(idOrName string) (GroupType, bool) {
	if t, ok := s.groupTypes.Get(idOrName); ok {
		return *t, true
	}
	for t := range s.GroupTypes() {
		if t.Name == idOrName {
			return t, true
		}
	}
	return GroupType{}, false
}

func noGroupType(id string) error {
	return refuseField(ErrNotFound, GroupTypeNotFound, "group_type_id", id)
}

// checkGroupTypeName rejects a name that is invalid or taken.
func (s *State) checkGroupTypeName(name string) error {
	if name == "" || len(name) > 255 {
		return refuseField(ErrInvalid, GroupTypeNameInvalid, "name", name)
	}
	if _, taken := s.GroupType(name); taken {
		return refuseField(ErrExists, GroupTypeExists, "name", name)
	}
	return nil
}

// CreateGroupType adds a group type. Its name must be new.
type CreateGroupType struct {
	Type GroupType `cbor:"1,keyasint"`
}

func (c CreateGroupType) apply(s *State, m Meta) error {
	t := c.Type
	if err := checkName("id", t.ID); err != nil {
		return err
	}
	if err := s.checkGroupTypeName(t.Name); err != nil {
		return err
	}
	if _, taken := s.GroupType(t.ID); taken {
		return refuseField(ErrExists, GroupTypeExists, "id", t.ID)
	}
	if err := checkGroupSpecs(t.Specs); err != nil {
		return err
	}
	t.CreatedAt, t.UpdatedAt, t.Index = m.At, 0, m.Index
	s.groupTypes.Set(t.ID, &t)
	return nil
}

func checkGroupSpecs(specs []KeyValue) error {
	if len(specs) > maxMetadata {
		return refuseField(ErrTooLarge, TooManyItems, "group_specs", len(specs), maxMetadata)
	}
	return nil
}

// EditGroupType changes the name, the description and the specs of a group type. Fields
// that are nil or empty leave it unchanged. Existing groups stay replicated or not,
// because the place of their volumes depends on that.
type EditGroupType struct {
	ID          string     `cbor:"1,keyasint"`
	Name        *string    `cbor:"2,keyasint,omitempty"`
	Description *string    `cbor:"3,keyasint,omitempty"`
	Private     *bool      `cbor:"4,keyasint,omitempty"`
	Set         []KeyValue `cbor:"5,keyasint,omitempty"` // specs to set, by key
	Drop        string     `cbor:"6,keyasint,omitempty"` // key of a spec to remove
}

func (c EditGroupType) apply(s *State, m Meta) error {
	old, ok := s.groupTypes.Get(c.ID)
	if !ok {
		return noGroupType(c.ID)
	}
	t := new(*old)
	if c.Name != nil && *c.Name != t.Name {
		if err := s.checkGroupTypeName(*c.Name); err != nil {
			return err
		}
		t.Name = *c.Name
	}
	if c.Description != nil {
		t.Description = c.Description
	}
	if c.Private != nil {
		t.Private = *c.Private
	}
	t.Specs = setPairs(t.Specs, c.Set)
	if c.Drop != "" {
		at, ok := findPair(t.Specs, c.Drop)
		if !ok {
			return refuseField(ErrNotFound, GroupSpecNotFound, "key", c.Drop, c.ID)
		}
		t.Specs = slices.Delete(t.Specs, at, at+1)
	}
	if err := checkGroupSpecs(t.Specs); err != nil {
		return err
	}
	t.UpdatedAt = m.At
	s.groupTypes.Set(t.ID, t)
	return nil
}

// DeleteGroupType removes a group type without groups.
type DeleteGroupType struct {
	ID string `cbor:"1,keyasint"`
}

func (c DeleteGroupType) apply(s *State, _ Meta) error {
	if _, ok := s.groupTypes.Get(c.ID); !ok {
		return noGroupType(c.ID)
	}
	for g := range values(&s.groups) {
		if g.GroupType == c.ID {
			return refuseField(ErrConflict, GroupTypeInUse, "group_type_id", c.ID)
		}
	}
	s.groupTypes.Delete(c.ID)
	return nil
}

// TypeNamed returns a volume type. It also knows the default type, which exists although
// no user created it.
func (s *State) TypeNamed(idOrName string) (VolumeType, bool) {
	if t, ok := s.VolumeType(idOrName); ok || idOrName != DefaultTypeName && idOrName != DefaultTypeID {
		return t, ok
	}
	return VolumeType{ID: DefaultTypeID, Name: DefaultTypeName}, true
}

// The default type is that of every volume that was created without one. It exists unless an
// administrator creates a type with its name.
const (
	DefaultTypeName = "__DEFAULT__"
	DefaultTypeID   = "d3fa0170-0000-4000-8000-10c557e90000"
)
