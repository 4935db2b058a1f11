package fsm

import (
	"cmp"
	"slices"
)

// Copy gives the id for the copy of one volume or snapshot, because the state cannot generate random ids.
type Copy struct {
	ID     string `cbor:"1,keyasint"`
	Source string `cbor:"2,keyasint"`

	KeyID string `cbor:"3,keyasint,omitempty" json:",omitempty" since:"4"` // of a new volume whose source is encrypted
}

// checkCopies rejects copies that are not those of the sources, which may have changed since the
// request was checked.
func checkCopies(g *Group, copies []Copy, sources []string) error {
	if len(sources) == 0 {
		return groupRefusal(g, GroupEmpty)
	}
	if !slices.EqualFunc(copies, sources, func(c Copy, id string) bool { return c.Source == id }) { //mutant:copy-of-other-volumes
		return groupRefusal(g, GroupChanged)
	}
	return nil
}

// sourceGroup returns a group whose volumes may be copied now.
func (s *State) sourceGroup(id string, copies []Copy) (*Group, error) {
	g, ok := s.groups.Get(id)
	switch {
	case !ok:
		return nil, noGroup(id)
	case g.Status != GroupAvailable:
		return nil, groupRefusal(g, GroupNotCopyable, g.Status)
	}
	return g, checkCopies(g, copies, s.GroupVolumes(id))
}

// CopyGroup creates a group and its volumes from the group snapshot or the group that it names.
// Types and cluster are those of the source. The group is creating until its last volume is made.
type CopyGroup struct {
	Group  Group  `cbor:"1,keyasint"`
	Copies []Copy `cbor:"2,keyasint" items:"1000"` // in the order of [GroupSnapshot.Snapshots] or [State.GroupVolumes]
	Host   string `cbor:"3,keyasint,omitempty"`
}

func (c CopyGroup) apply(s *State, m Meta) error {
	source, err := c.source(s)
	if err != nil {
		return err
	}

	g := c.Group
	g.GroupType = source.GroupType
	g.VolumeTypes = source.VolumeTypes
	g.Cluster = source.Cluster
	if err := s.admitGroup(&g, m); err != nil {
		return err
	}

	// Add the records one by one, so that the quota check of each volume counts the earlier ones. A refusal
	// removes them again.
	s.addGroup(&g)
	for _, each := range c.Copies {
		v, err := CreateVolume{Volume: c.volume(s, each)}.admit(s, m)
		if err != nil {
			s.dropCopy(&g)
			return err
		}
		s.addVolume(&v)
	}

	// If the storage keeps groups, the volumes wait until it has created the group.
	s.storeGroup(&g)
	if !g.Stored {
		s.fillGroup(&g, m)
	}
	return nil
}

func (c CopyGroup) source(s *State) (*Group, error) {
	if c.Group.GroupSnapshotID == "" {
		return s.sourceGroup(c.Group.SourceGroupID, c.Copies)
	}
	gs, ok := s.GroupSnapshot(c.Group.GroupSnapshotID)
	if !ok {
		return nil, noGroupSnapshot(c.Group.GroupSnapshotID)
	}
	if gs.Status != StatusAvailable {
		return nil, statusRefusal(gs.Status, StatusAvailable)
	}
	g, err := s.editGroup(gs.GroupID)
	if err != nil {
		return nil, err
	}
	return g, checkCopies(g, c.Copies, gs.Snapshots)
}

// volume returns the volume that a copy asks for.
func (c CopyGroup) volume(s *State, each Copy) Volume {
	v := Volume{ID: each.ID, ProjectID: c.Group.ProjectID, UserID: c.Group.UserID, GroupID: c.Group.ID, KeyID: each.KeyID}

	// The source is a volume, or a snapshot of one.
	var sn Snapshot
	if c.Group.GroupSnapshotID == "" {
		v.SourceVolumeID = each.Source
	} else {
		sn, _ = s.Snapshot(each.Source)
		v.SnapshotID = sn.ID
	}

	from, _ := s.stored(cmp.Or(sn.VolumeID, v.SourceVolumeID))
	v.Size = cmp.Or(sn.Size, from.Size)
	v.Host = s.ownerFor(&from, c.Host)
	v.VolumeType = from.VolumeType
	v.Replicated = from.Replicated
	v.Multiattach = from.Multiattach
	v.Bootable = from.Bootable
	return v
}

// dropCopy takes back a group and the volumes that a refused command has added.
func (s *State) dropCopy(g *Group) {
	for _, id := range s.GroupVolumes(g.ID) {
		v, _ := s.stored(id)
		if s.has(refusalsKeepNoKey) {
			v.KeyID = "" // no data was written with it, so it is not retired
		}
		s.dropVolume(&v)
	}
	s.dropGroup(g)
}

// fillGroup adds the operations that create the volumes of a new group, once the storage is ready for them. The
// caller stores the group.
func (s *State) fillGroup(g *Group, m Meta) {
	for i, id := range s.GroupVolumes(g.ID) {
		v, _ := s.stored(id)
		g.Status = GroupCreating
		s.oweNth(&Operation{Kind: OpCreateVolume, VolumeID: id, Host: s.ownerFor(&v, v.Host), Cluster: g.Cluster}, i, m)
	}
}

// failCopies fails the volumes that have waited for a group which the storage did not create.
func (c EndOperation) failCopies(s *State, op *Operation, cl *Cluster, m Meta) {
	if op.Kind != OpCreateGroup {
		return
	}
	c.Update = VolumeUpdate{}
	for _, id := range s.GroupVolumes(op.GroupID) {
		c.endVolume(s, &Operation{Kind: OpCreateVolume, VolumeID: id}, cl, m)
	}
}

// settleCopy ends the creation of a group once the creation of each of its volumes has ended.
func (s *State) settleCopy(group string, m Meta) {
	if g, ok := s.groups.Get(group); !ok || !g.filling() {
		return
	}
	g, _ := deref(s.groups.Get(group))
	g.Status = GroupAvailable
	for _, id := range s.GroupVolumes(group) {
		switch v, _ := s.stored(id); {
		case v.Uncreated:
			g.Status = GroupError
		case v.unmade():
			return
		}
	}
	s.putGroup(&g, m)
}

// filling reports whether a group is still being created from a source.
func (g *Group) filling() bool {
	return g.Status == GroupCreating && !g.Nominal && (g.GroupSnapshotID != "" || g.SourceGroupID != "")
}

// copying reports whether a group is being created from a source that from accepts.
func (s *State) copying(from func(*Group) bool) (found bool) {
	s.groups.Scan(func(_ string, g *Group) bool {
		found = g.filling() && from(g)
		return !found
	})
	return found
}

// refuseSource rejects the deletion of a group on which group snapshots or a new group depend.
func (s *State) refuseSource(g *Group) error {
	if _, has := s.groupSnapshotsOf.Get(g.ID); has {
		return groupRefusal(g, GroupHasGroupSnapshots)
	}
	if s.copying(func(other *Group) bool { return other.SourceGroupID == g.ID }) {
		return groupRefusal(g, SourceBeingCopied)
	}
	return nil
}
