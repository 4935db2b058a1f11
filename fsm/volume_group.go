package fsm

import (
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// GroupStatus is Cinder's status of a group.
type GroupStatus string

// The statuses that a group can have.
const (
	GroupAvailable     GroupStatus = "available"
	GroupError         GroupStatus = "error"
	GroupErrorDeleting GroupStatus = "error_deleting"
	GroupInUse         GroupStatus = "in-use"
	GroupDeleting      GroupStatus = "deleting" // until the last of its volumes is gone
	GroupCreating      GroupStatus = "creating" // a stored group, or one with a source
	GroupUpdating      GroupStatus = "updating" // only a stored group
)

// Group is a set of volumes of one cluster. A group of a replicated type can fail over
// alone. It then has a site of its own until its cluster switches. After that, it follows
// the cluster again.
type Group struct {
	ID          string      `cbor:"1,keyasint"`
	ProjectID   string      `cbor:"2,keyasint,omitempty"`
	UserID      string      `cbor:"3,keyasint,omitempty"`
	Name        string      `cbor:"4,keyasint,omitempty"`
	Description string      `cbor:"5,keyasint,omitempty"`
	Status      GroupStatus `cbor:"6,keyasint"`
	GroupType   string      `cbor:"7,keyasint"`  // id
	VolumeTypes []string    `cbor:"8,keyasint"`  // ids, as requested
	Cluster     string      `cbor:"9,keyasint"`  // cluster of its volumes, or the host of a service outside clusters
	Replicated  bool        `cbor:"10,keyasint"` // whether its type asked for replication when the group was created
	CreatedAt   Time        `cbor:"11,keyasint,omitempty"`
	UpdatedAt   Time        `cbor:"12,keyasint,omitempty"`
	Index       uint64      `cbor:"13,keyasint,omitempty"` // its place in lists, see place

	// Switch is the last committed failover of the group alone. It counts until the
	// cluster switches.
	Switch GroupSwitch `cbor:"14,keyasint,omitempty"`

	// ReplicationStatus is the status that a user last requested: enabled or disabled,
	// and empty before the first request. Readers see a status that is derived from it,
	// from the site and from the last failover.
	ReplicationStatus ReplicationStatus `cbor:"15,keyasint,omitempty"`

	Stored       bool   `cbor:"16,keyasint,omitempty" json:",omitempty" since:"3"`              // the storage has a record of it
	ProviderData string `cbor:"17,keyasint,omitempty" json:",omitempty" since:"3" chars:"4096"` // whatever its driver keeps

	GroupSnapshotID string `cbor:"18,keyasint,omitempty" json:",omitempty" since:"3"` // from which it was created
	SourceGroupID   string `cbor:"19,keyasint,omitempty" json:",omitempty" since:"3"` // from which it was cloned
	Nominal         bool   `cbor:"20,keyasint,omitempty" json:",omitempty" since:"3"` // an administrator set its status: no operation is behind it

	WarningDismissed bool `cbor:"21,keyasint,omitempty" json:",omitempty" since:"5"` // a user has deleted the message of its [GroupWarning]
	Retained         bool `cbor:"25,keyasint,omitempty" json:",omitempty" since:"5"` // it is deleted, and its volumes have [RoleRetained]
}

// maxGroupVolumes is how many volumes a group may have. One command deletes all of them,
// and the request for a failover checks each one.
const maxGroupVolumes = 1000

type groupTable struct {
	groups         tree.Map[string, *Group]
	groupOrder     tree.Map[uint64, string]
	volumesOfGroup tree.Map[string, struct{}] // group id/volume id
}

func (t *groupTable) copyFrom(s *State) {
	t.groups = tree.Copy(s.groups)
	t.groupOrder = tree.Copy(s.groupOrder)
	t.volumesOfGroup = tree.Copy(s.volumesOfGroup)
}

func (t *groupTable) sections(s *State) []section {
	return []section{sectionOf(16, t.groups, s.addGroup)}
}

// Group returns the group with the given id, as its cluster and the last failover leave
// it.
func (s *State) Group(id string) (Group, bool) {
	g, ok := s.groups.Get(id)
	if !ok {
		return Group{}, false
	}
	out := *g
	out.ReplicationStatus = s.groupReplication(g)
	return out, true
}

// Groups yields the groups created before a log index, newest first. A before of zero
// starts with the newest.
func (s *State) Groups(before uint64) iter.Seq[Group] {
	return tree.NewestFirst(s.groupOrder, s.VisibleGroup, before)
}

// GroupVolumes returns the ids of the volumes of a group, in order.
func (s *State) GroupVolumes(id string) []string {
	var ids []string
	tree.EachChild(s.volumesOfGroup, id, func(key string, _ struct{}) bool {
		ids = append(ids, key[len(id)+1:])
		return true
	})
	return ids
}

func (s *State) addGroup(g *Group) {
	s.groups.Set(g.ID, g)
	s.groupOrder.Set(g.Index, g.ID)
	s.count(g.chargedProject(), Usage{Groups: 1})
}

func (s *State) putGroup(g *Group, m Meta) {
	g.UpdatedAt = max(g.UpdatedAt, m.At)
	s.groups.Set(g.ID, g)
}

func (s *State) dropGroup(g *Group) {
	s.tellGone(ofGroup, g.ID)
	s.count(g.chargedProject(), Usage{Groups: -1})
	s.groups.Delete(g.ID)
	s.groupOrder.Delete(g.Index)
}

// hasGroups reports whether a cluster has groups.
func (s *State) hasGroups(cluster string) bool {
	return s.hasGroup(func(g *Group) bool { return g.Cluster == cluster })
}

// hasGroup reports whether any group matches, retained or not.
func (s *State) hasGroup(matches func(*Group) bool) (found bool) {
	s.groups.Scan(func(_ string, g *Group) bool {
		found = matches(g)
		return !found
	})
	return found
}

// inGroup returns the error for a command that would take a volume from its group.
func inGroup(v *Volume) error {
	return refuseField(ErrConflict, VolumeInGroup, "volume_id", v.ID, v.GroupID)
}

func noGroup(id string) error {
	return refuseField(ErrNotFound, GroupNotFound, "group_id", id)
}

// editGroup returns a copy of a group, for the caller to change and store.
func (s *State) editGroup(id string) (*Group, error) {
	g, ok := s.groups.Get(id)
	if !ok {
		return nil, noGroup(id)
	}
	return new(*g), nil
}

// editVisibleGroup is editGroup for the commands of users.
func (s *State) editVisibleGroup(id string) (*Group, error) {
	g, err := s.editGroup(id)
	if err == nil && g.Retained {
		return nil, noGroup(id)
	}
	return g, err
}

// CreateGroup adds a group to a cluster. Unless the driver keeps groups, the storage learns
// of the group only with its first volume.
type CreateGroup struct {
	Group Group `cbor:"1,keyasint"`
}

// maxGroups is how many groups there may be. A failover of their cluster names all of
// them to the driver.
const maxGroups = 10_000

// maxGroupTypes is how many volume types a group may have.
const maxGroupTypes = 100

func (c CreateGroup) apply(s *State, m Meta) error {
	g := c.Group
	g.GroupSnapshotID, g.SourceGroupID = "", ""
	if err := s.admitGroup(&g, m); err != nil {
		return err
	}
	s.storeGroup(&g)
	s.addGroup(&g)
	return nil
}

// admitGroup rejects a new group that its cluster cannot take now, and fills in the initial fields
// of an accepted one.
func (s *State) admitGroup(g *Group, m Meta) error {
	if err := checkName("id", g.ID); err != nil {
		return err
	}
	if _, taken := s.groups.Get(g.ID); taken {
		return refuseField(ErrExists, GroupExists, "id", g.ID)
	}
	if len(g.VolumeTypes) == 0 || len(g.VolumeTypes) > maxGroupTypes {
		return refuseField(ErrInvalid, GroupNeedsVolumeTypes, "volume_types", len(g.VolumeTypes), maxGroupTypes)
	}
	if s.groups.Len() >= maxGroups {
		return refuseField(ErrTooLarge, TooManyGroups, "id", g.ID, maxGroups)
	}

	t, ok := s.groupTypes.Get(g.GroupType)
	if !ok {
		return noGroupType(g.GroupType)
	}
	cl, ok := s.clusters.Get(g.Cluster)
	if !ok {
		return refuseField(ErrNotFound, ClusterOrHostNotFound, "cluster", g.Cluster)
	}
	if err := s.serves(cl); err != nil {
		return err
	}
	if err := s.checkGroupQuota(g.ProjectID); err != nil {
		return err
	}

	g.ProjectID, g.UserID, g.Cluster = intern(g.ProjectID), intern(g.UserID), intern(g.Cluster)
	g.Status, g.Replicated, g.ReplicationStatus, g.Switch = GroupAvailable, t.Replicated(), "", GroupSwitch{}
	g.CreatedAt, g.UpdatedAt, g.Index = m.At, 0, s.place(m)
	g.ProviderData, g.Stored, g.Nominal = "", false, false
	g.WarningDismissed = false
	g.Retained = false
	return nil
}

// screen rejects a volume type that was deleted after the request was checked. The group
// could never fail over alone.
func (c CreateGroup) screen(s *State) error {
	if _, repeated := s.groups.Get(c.Group.ID); repeated {
		return nil
	}
	for _, id := range c.Group.VolumeTypes {
		if _, ok := s.TypeNamed(id); !ok { //mutant:group-of-a-deleted-type
			return refuseField(ErrNotFound, VolumeTypeNotFound, "volume_types", id)
		}
	}
	return nil
}

// EditGroup changes the name, the description and the volumes of a group. Fields that are
// nil or empty leave the group unchanged.
type EditGroup struct {
	ID          string   `cbor:"1,keyasint"`
	Name        *string  `cbor:"2,keyasint,omitempty"`
	Description *string  `cbor:"3,keyasint,omitempty"`
	Add         []string `cbor:"4,keyasint,omitempty" items:"1000"` // ids of volumes
	Remove      []string `cbor:"5,keyasint,omitempty" items:"1000"`

	DismissWarning bool `cbor:"6,keyasint,omitempty" json:",omitempty" since:"5"` // see [GroupWarning]
}

func (c EditGroup) apply(s *State, m Meta) error {
	g, err := s.editVisibleGroup(c.ID)
	if err != nil {
		return err
	}
	if g.Status == GroupDeleting || len(c.Add)+len(c.Remove) > 0 && g.Status != GroupAvailable {
		return groupRefusal(g, GroupNotAvailable)
	}

	if c.Name != nil {
		g.Name = *c.Name
	}
	if c.Description != nil {
		g.Description = *c.Description
	}
	if c.DismissWarning {
		g.WarningDismissed = true
	}

	if err := c.checkMoves(s, g); err != nil {
		return err
	}
	if len(c.Add)+len(c.Remove) > 0 {
		if err := s.changeStored(g, &Operation{Kind: OpUpdateGroup, Added: c.Add, Removed: c.Remove}); err != nil {
			return err
		}
	}

	for _, id := range c.Add {
		s.moveVolume(id, g.ID, m)
	}
	for _, id := range c.Remove {
		s.moveVolume(id, "", m)
	}

	s.putGroup(g, m)
	return nil
}

// checkMoves rejects volumes that cannot join or leave the group. The storage keeps the
// replicated volumes of a replication group apart from others, so they stay in the group
// in which they were created.
func (c EditGroup) checkMoves(s *State, g *Group) error {
	if len(s.GroupVolumes(g.ID))+len(c.Add) > maxGroupVolumes {
		return refuseField(ErrTooLarge, GroupFull, "add_volumes", len(c.Add), maxGroupVolumes)
	}

	for _, id := range slices.Concat(c.Add, c.Remove) {
		v, ok := s.stored(id)
		heldBack := s.refuseUse(id, UseAdminister)
		switch adds := slices.Contains(c.Add, id); {
		case !ok:
			return noVolume(id)
		case heldBack != nil:
			return heldBack
		case adds && v.GroupID != "":
			return refuseField(ErrConflict, VolumeInAnotherGroup, "add_volumes", id, v.GroupID)
		case adds && v.ClusterName() != g.Cluster:
			return refuseField(ErrConflict, VolumeOfAnotherCluster, "add_volumes", id, g.Cluster)
		case !adds && v.GroupID != g.ID:
			return refuseField(ErrConflict, VolumeNotInGroup, "remove_volumes", id, g.ID)
		case v.busy():
			return statusRefusal(v.Status, StatusAvailable, StatusInUse)
		case g.Replicated && v.Replicated:
			return refuseField(ErrConflict, VolumeStaysInGroup, "volume_id", id, g.ID)
		}
	}
	return nil
}

// moveVolume moves a volume into a group, or out of its group if group is empty.
func (s *State) moveVolume(id, group string, m Meta) {
	v, _, err := s.editVolume(id)
	if err != nil {
		return
	}
	if v.GroupID != "" {
		s.volumesOfGroup.Delete(tree.ChildKey(v.GroupID, id))
	}
	oldSite, oldEpoch := s.reach(v)
	v.GroupID = intern(group)
	if group != "" {
		s.volumesOfGroup.Set(tree.ChildKey(group, id), struct{}{})
	}
	s.putVolume(v, m)
	if s.has(keepsConnections) {
		s.keepConnections(v, oldSite, oldEpoch)
	}
}

// joinGroup rejects a new volume that its group cannot accept.
func (s *State) joinGroup(v *Volume) error {
	if v.GroupID == "" {
		return nil
	}
	g, ok := s.groups.Get(v.GroupID)
	switch {
	case !ok || g.Retained:
		return noGroup(v.GroupID)
	case g.Status == GroupDeleting || g.Status == GroupErrorDeleting || g.Status.changing():
		return groupRefusal(g, GroupTakesNoVolumes, g.Status)
	case g.Cluster != v.ClusterName():
		return refuseField(ErrConflict, GroupOfAnotherCluster, "group_id", g.ID, g.Cluster, v.ClusterName())
	case len(s.GroupVolumes(g.ID)) >= maxGroupVolumes:
		return refuseField(ErrTooLarge, GroupFull, "group_id", g.ID, maxGroupVolumes)
	}
	v.GroupID = intern(g.ID)
	return nil
}

// groupRefusal returns a conflict about a group.
func groupRefusal(g *Group, reason Reason, args ...any) error {
	return refuseField(ErrConflict, reason, "group_id", g.ID, args...)
}

// ResetGroup sets the status of a group at an administrator's request, because the
// recorded status is wrong.
type ResetGroup struct {
	ID     string      `cbor:"1,keyasint"`
	Status GroupStatus `cbor:"2,keyasint"`
}

func (c ResetGroup) apply(s *State, m Meta) error {
	g, err := s.editVisibleGroup(c.ID)
	if err != nil {
		return err
	}
	nominal := c.Status.changing() && s.has(resetsGroupsFreely)
	if !nominal && !slices.Contains([]GroupStatus{GroupAvailable, GroupError, GroupErrorDeleting, GroupInUse}, c.Status) {
		return refuseField(ErrInvalid, GroupStatusInvalid, "status", c.Status)
	}
	if g.Status == GroupDeleting {
		return groupRefusal(g, GroupBeingDeleted)
	}
	if g.busy() {
		return groupRefusal(g, GroupNotAvailable)
	}
	g.Status, g.Nominal = c.Status, nominal
	s.putGroup(g, m)
	return nil
}
