package fsm

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// To Cinder's clients a retained volume is gone, so they expect to change or delete its type. But a driver
// needs that type as it was, to fail over or purge the volume. So the retained volumes and groups then get
// a private copy of the type, which no list shows. The copy is dropped with the last of them, and becomes
// an ordinary private type if one is undeleted.

// retainedTypeName returns the id and the name of the copy that an entry makes of a type.
func retainedTypeName(original string, m Meta) (id, name string) {
	return fmt.Sprintf("de1e7ed0-0000-4000-8000-%012x", m.Index), fmt.Sprintf("%.50s-deleted-%d", original, m.Index)
}

// retainedOfType returns the ids of the retained volumes that have a type, and so do not keep it in use.
func (s *State) retainedOfType(name string) (ids []string) {
	if !s.has(freesRetainedTypes) || s.UsageOfType("", name).Volumes == 0 {
		return nil
	}
	s.retained.Scan(func(_, id string) bool {
		if r, _ := s.volumes.Get(id); r.volumeType == name {
			ids = append(ids, id)
		}
		return true
	})
	return ids
}

// holdsTypes reports whether a group keeps its group type and its volume types in use.
func (s *State) holdsTypes(g *Group) bool { return !g.Retained || !s.has(freesRetainedTypes) }

// retypeRetained moves the retained volumes of a type to another name.
func (s *State) retypeRetained(from, to string, m Meta) {
	for _, id := range s.retainedOfType(from) {
		v, _, _ := s.editVolume(id)
		s.retype(v, to)
		s.putVolume(v, m)
	}
}

// retainVolumeType gives the retained volumes and groups of a type a copy, before the type is changed or deleted.
func (s *State) retainVolumeType(t VolumeType, m Meta) {
	groups := slices.DeleteFunc(slices.Collect(tree.Values(s.groups)), func(g Group) bool {
		return s.holdsTypes(&g) || !slices.Contains(g.VolumeTypes, t.ID)
	})
	if len(groups)+len(s.retainedOfType(t.Name)) == 0 {
		return
	}
	kept := t
	kept.ID, kept.Name = retainedTypeName(t.Name, m)
	kept.Private = true
	kept.Retained = true
	s.volumeTypes.Set(kept.ID, &kept)

	s.retypeRetained(t.Name, kept.Name, m)
	for _, g := range groups {
		others := slices.DeleteFunc(slices.Clone(g.VolumeTypes), func(id string) bool { return id == t.ID })
		g.VolumeTypes = slices.Concat(others, []string{kept.ID})
		s.putGroup(&g, m)
	}
}

// retainGroupType gives the groups of a type a copy, before the type is deleted. All of them must be retained.
func (s *State) retainGroupType(t GroupType, m Meta) {
	kept := t
	kept.ID, kept.Name = retainedTypeName(t.Name, m)
	kept.Private = true
	kept.Retained = true
	for _, g := range slices.Collect(tree.Values(s.groups)) {
		if g.GroupType == t.ID {
			g.GroupType = kept.ID
			s.putGroup(&g, m)
			s.groupTypes.Set(kept.ID, &kept)
		}
	}
}

func (s *State) hasRetainedTypes() bool {
	return slices.ContainsFunc(slices.Collect(s.VolumeTypes()), func(t VolumeType) bool { return t.Retained }) ||
		slices.ContainsFunc(slices.Collect(s.GroupTypes()), func(t GroupType) bool { return t.Retained })
}

// reconcileRetainedTypes makes the copies of types visible if they are in use again, and drops those that no
// volume or group has any more.
func (s *State) reconcileRetainedTypes() {
	for _, t := range slices.Collect(s.VolumeTypes()) {
		switch {
		case !t.Retained:
		case s.TypeUsed(t.Name) || s.typeNamedByGroup(&t):
			t.Retained = false
			s.volumeTypes.Set(t.ID, &t)
		case s.UsageOfType("", t.Name).Volumes > 0:
		case !s.hasGroup(func(g *Group) bool { return slices.Contains(g.VolumeTypes, t.ID) }):
			s.dropVolumeType(t.ID)
		}
	}

	for _, t := range slices.Collect(s.GroupTypes()) {
		switch {
		case !t.Retained:
		case s.groupTypeUsed(t.ID):
			t.Retained = false
			s.groupTypes.Set(t.ID, &t)
		case !s.hasGroup(func(g *Group) bool { return g.GroupType == t.ID }):
			s.groupTypes.Delete(t.ID)
		}
	}
}
