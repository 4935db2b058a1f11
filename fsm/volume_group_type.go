package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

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
	Index       uint64     `cbor:"8,keyasint,omitempty"` // its place in lists, see place

	Retained bool `cbor:"9,keyasint,omitempty" json:",omitempty" since:"6"` // a copy for deleted groups, which lists omit
}

// Replicated reports whether groups of the type are replication groups. Either of
// Cinder's two specs for that is enough.
func (t *GroupType) Replicated() bool {
	return t.is("group_replication_enabled") || t.is(ConsistentReplication)
}

// Consistent reports whether the snapshots of a group of the type must be of one instant.
func (t *GroupType) Consistent() bool { return t.is("consistent_group_snapshot_enabled") }

func (t *GroupType) is(key string) bool {
	return slices.ContainsFunc(t.Specs, func(kv KeyValue) bool {
		return kv.Key == key && strings.EqualFold(strings.TrimSpace(kv.Value), "<is> true")
	})
}

type groupTypeTable struct {
	groupTypes tree.Map[string, *GroupType]
}

func (t *groupTypeTable) copyFrom(s *State) { t.groupTypes = tree.Copy(s.groupTypes) }

func (t *groupTypeTable) sections(*State) []section {
	return []section{sectionOf(15, t.groupTypes, func(v *GroupType) { t.groupTypes.Set(v.ID, v) })}
}

// GroupTypes yields all group types by id.
func (s *State) GroupTypes() iter.Seq[GroupType] { return tree.Values(s.groupTypes) }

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
	if !s.isTypeName(name) {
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
	t.CreatedAt, t.UpdatedAt, t.Index = m.At, 0, s.place(m)
	t.Retained = false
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

func (c DeleteGroupType) apply(s *State, m Meta) error {
	t, ok := s.groupTypes.Get(c.ID)
	if !ok {
		return noGroupType(c.ID)
	}
	if s.groupTypeUsed(c.ID) {
		return refuseField(ErrConflict, GroupTypeInUse, "group_type_id", c.ID)
	}
	s.retainGroupType(*t, m)
	s.groupTypes.Delete(c.ID)
	return nil
}

func (s *State) groupTypeUsed(id string) bool {
	return s.hasGroup(func(g *Group) bool { return s.holdsTypes(g) && g.GroupType == id })
}
