package fsm

import (
	"cmp"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// DeleteGroup requests the deletion of a group, and of its volumes if Volumes is set.
// Host is the member that should delete them.
type DeleteGroup struct {
	ID      string `cbor:"1,keyasint"`
	Volumes bool   `cbor:"2,keyasint,omitempty"`
	Host    string `cbor:"3,keyasint,omitempty"`

	Others bool `cbor:"4,keyasint,omitempty" json:",omitempty" since:"4"` // also delete the volumes of other projects
}

func (c DeleteGroup) apply(s *State, m Meta) error {
	g, err := s.editVisibleGroup(c.ID)
	if err != nil {
		return err
	}
	volumes := s.GroupVolumes(g.ID)
	if err := cmp.Or(s.refuseSource(g), c.check(s, g, volumes), s.refuseHeld("volume_id", volumes...)); err != nil {
		return err
	}

	if len(volumes) == 0 {
		s.deleteEmpty(g)
		return nil
	}
	if s.shouldRetainGroup(volumes) {
		s.retainGroup(g, m)
		return nil
	}

	// Each volume is deleted by an operation of its own. The group goes with the last one, see volumeGone.
	for i, id := range volumes {
		v, _, err := s.editVolume(id)
		if err != nil || v.busy() { // its deletion is under way
			continue
		}
		v.PreviousStatus = v.Status
		v.Status = StatusDeleting
		v.Nominal = false
		s.putVolume(v, m)

		kind := v.deletion() //mutant:group-deletes-what-is-not-ours
		s.oweNth(&Operation{Kind: kind, VolumeID: id, Host: s.ownerFor(v, c.Host), Cluster: g.Cluster}, i, m)
	}

	g.Status = GroupDeleting
	s.putGroup(g, m)
	return nil
}

func (c DeleteGroup) check(s *State, g *Group, volumes []string) error {
	cl, ok := s.clusters.Get(g.Cluster)
	if !ok || (len(volumes) > 0 && s.memberOr(g.Cluster, "") == "") {
		return refuseField(ErrConflict, NoServiceLeft, "group_id", g.ID, g.Cluster)
	}
	if err := s.serves(cl); err != nil {
		return err
	}

	switch {
	case g.Status == GroupDeleting:
		return groupRefusal(g, GroupBeingDeleted)
	case g.busy(), !c.Volumes && g.Status != GroupAvailable && g.Status != GroupError:
		return groupRefusal(g, GroupNotDeletable, g.Status)
	case !c.Volumes && len(volumes) > 0:
		return groupRefusal(g, GroupHasVolumes)
	}

	for _, id := range volumes {
		v, _ := s.Volume(id)
		if err := cmp.Or(s.refuseLost(&v), s.refuseUse(id, UseDelete, ConditionRetained, ConditionBeingCopied)); err != nil { //mutant:lost-group-deleted
			return err
		}
		switch {
		case s.attached(id) || v.Status == StatusInUse:
			return groupRefusal(g, GroupHasAttachedVolume)
		case tree.HasChild(s.snapshotsOf, id):
			return groupRefusal(g, GroupHasSnapshots)
		case v.busy() && v.Status != StatusDeleting:
			return groupRefusal(g, GroupHasBusyVolume, id, v.Status)
		}
	}
	return nil
}

// volumeGone removes a deleted volume from its group. If the group is being deleted, its
// last volume takes the group with it.
func (s *State) volumeGone(v *Volume) {
	if v.GroupID == "" {
		return
	}
	s.volumesOfGroup.Delete(tree.ChildKey(v.GroupID, v.ID))
	g, ok := s.groups.Get(v.GroupID)
	if ok && (g.Status == GroupDeleting || g.Retained) && len(s.GroupVolumes(g.ID)) == 0 {
		s.deleteEmpty(new(*g))
	}
}

// volumeStays ends the deletion of a group after the deletion of one of its volumes failed.
func volumeStays(e *ending) {
	if g, err := e.editGroup(e.v.GroupID); err == nil && g.Status == GroupDeleting {
		g.Status = GroupErrorDeleting
		e.putGroup(g, e.m)
	}
}
