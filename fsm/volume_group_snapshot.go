package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// GroupSnapshot has a snapshot of each volume that a group had. One operation takes them all, and
// one deletes them.
type GroupSnapshot struct {
	ID          string       `cbor:"1,keyasint"`
	GroupID     string       `cbor:"2,keyasint"`
	GroupType   string       `cbor:"3,keyasint,omitempty"` // id
	ProjectID   string       `cbor:"4,keyasint,omitempty"`
	UserID      string       `cbor:"5,keyasint,omitempty"`
	Name        string       `cbor:"6,keyasint,omitempty"`
	Description string       `cbor:"7,keyasint,omitempty"`
	Status      VolumeStatus `cbor:"8,keyasint,omitempty"`
	Snapshots   []string     `cbor:"9,keyasint,omitempty" items:"1000"` // ids
	CreatedAt   Time         `cbor:"10,keyasint,omitempty"`
	UpdatedAt   Time         `cbor:"11,keyasint,omitempty"`
	Index       uint64       `cbor:"12,keyasint,omitempty"` // its place in lists, see place
	Nominal     bool         `cbor:"13,keyasint,omitempty"` // an administrator set its status: no operation is behind it
}

func (gs *GroupSnapshot) busy() bool { return gs.Status.busy() && !gs.Nominal }

type groupSnapshotTable struct {
	groupSnapshots     tree.Map[string, *GroupSnapshot]
	groupSnapshotOrder tree.Map[uint64, string]
	groupSnapshotsOf   tree.Map[string, uint64] // group id -> how many it has
}

func (t *groupSnapshotTable) copyFrom(s *State) {
	t.groupSnapshots = tree.Copy(s.groupSnapshots)
	t.groupSnapshotOrder = tree.Copy(s.groupSnapshotOrder)
	t.groupSnapshotsOf = tree.Copy(s.groupSnapshotsOf)
}

func (t *groupSnapshotTable) sections(*State) []section {
	return []section{sectionOf(32, t.groupSnapshots, t.addGroupSnapshot)}
}

func (t *groupSnapshotTable) addGroupSnapshot(gs *GroupSnapshot) {
	t.groupSnapshots.Set(gs.ID, gs)
	t.groupSnapshotOrder.Set(gs.Index, gs.ID)
	add(t.groupSnapshotsOf, gs.GroupID, 1)
}

func (t *groupSnapshotTable) putGroupSnapshot(gs *GroupSnapshot, m Meta) {
	gs.UpdatedAt = max(gs.UpdatedAt, m.At)
	t.groupSnapshots.Set(gs.ID, gs)
}

func (s *State) dropGroupSnapshot(gs *GroupSnapshot) {
	s.tellGone(ofGroupSnapshot, gs.ID)
	s.groupSnapshots.Delete(gs.ID)
	s.groupSnapshotOrder.Delete(gs.Index)
	add(s.groupSnapshotsOf, gs.GroupID, -1)
}

// GroupSnapshot returns a group snapshot. It is in error while one of its snapshots is, as after a
// failover that left a volume behind.
func (s *State) GroupSnapshot(id string) (GroupSnapshot, bool) {
	gs, ok := deref(s.groupSnapshots.Get(id))
	failed := func(id string) bool {
		sn, _ := s.Snapshot(id)
		return sn.Status.failed()
	}
	if gs.Status == StatusAvailable && slices.ContainsFunc(gs.Snapshots, failed) {
		gs.Status = StatusError
	}
	return gs, ok
}

// GroupSnapshots yields the group snapshots created before a log index, newest first. A before of
// zero starts with the newest.
func (s *State) GroupSnapshots(before uint64) iter.Seq[GroupSnapshot] {
	return tree.NewestFirst(s.groupSnapshotOrder, s.GroupSnapshot, before)
}

func noGroupSnapshot(id string) error {
	return refuseField(ErrNotFound, GroupSnapshotNotFound, "group_snapshot_id", id)
}

// refuseGrouped rejects a command that would take a snapshot from its group snapshot.
func (sn *Snapshot) refuseGrouped() error {
	if sn.GroupSnapshotID == "" {
		return nil
	}
	return refuseField(ErrConflict, SnapshotInGroup, "snapshot_id", sn.ID, sn.GroupSnapshotID)
}

// leaveGroupSnapshot takes the snapshot of a forgotten volume from its group snapshot, which is
// not whole without it.
func (s *State) leaveGroupSnapshot(sn *Snapshot) {
	if gs, ok := deref(s.groupSnapshots.Get(sn.GroupSnapshotID)); ok {
		gs.Snapshots = slices.DeleteFunc(slices.Clone(gs.Snapshots), func(id string) bool { return id == sn.ID })
		gs.Status = StatusError
		gs.Nominal = false
		s.groupSnapshots.Set(gs.ID, &gs)
	}
}

// CreateGroupSnapshot requests a snapshot of each volume of a group, attached or not.
type CreateGroupSnapshot struct {
	GroupSnapshot GroupSnapshot `cbor:"1,keyasint"`
	Copies        []Copy        `cbor:"2,keyasint" items:"1000"` // in the order of [State.GroupVolumes]
	Host          string        `cbor:"3,keyasint,omitempty"`
}

func (c CreateGroupSnapshot) apply(s *State, m Meta) error {
	gs := c.GroupSnapshot
	if _, taken := s.groupSnapshots.Get(gs.ID); taken {
		return refuseField(ErrExists, SnapshotExists, "id", gs.ID)
	}
	g, err := s.sourceGroup(gs.GroupID, c.Copies)
	if err := cmp.Or(checkName("id", gs.ID), err); err != nil {
		return err
	}

	// Set the fields that a request may not choose.
	gs.GroupType = g.GroupType
	gs.Status = StatusCreating
	gs.Nominal = false
	gs.Snapshots = nil
	gs.CreatedAt = m.At
	gs.UpdatedAt = 0
	gs.Index = s.place(m)

	// Add the snapshots one by one, so that the quota check of each counts the earlier ones. A refusal removes
	// them again.
	host := c.Host
	for _, each := range c.Copies {
		asked := Snapshot{
			ID:          each.ID,
			VolumeID:    each.Source,
			ProjectID:   gs.ProjectID,
			UserID:      gs.UserID,
			Name:        gs.Name,
			Description: gs.Description,
		}
		sn, op, err := CreateSnapshot{Snapshot: asked, Force: true, Host: host}.admit(s, m)
		if err != nil {
			s.dropSnapshots(gs.Snapshots)
			return err
		}

		sn.GroupSnapshotID = gs.ID
		s.addSnapshot(sn)
		gs.Snapshots = append(gs.Snapshots, sn.ID)
		host = op.Host // one member takes all snapshots
	}

	s.addGroupSnapshot(&gs)
	s.owe(&Operation{Kind: OpCreateGroupSnapshot, GroupSnapshotID: gs.ID, Snapshots: gs.Snapshots, Host: host, Cluster: g.Cluster}, m)
	return nil
}

func (s *State) dropSnapshots(ids []string) {
	for _, id := range ids {
		if sn, ok := s.snapshots.Get(id); ok {
			s.dropSnapshot(sn)
		}
	}
}

// DeleteGroupSnapshot requests the deletion of a group snapshot with its snapshots.
type DeleteGroupSnapshot struct {
	ID   string `cbor:"1,keyasint"`
	Host string `cbor:"2,keyasint,omitempty"`
}

func (c DeleteGroupSnapshot) apply(s *State, m Meta) (err error) {
	gs, ok := s.GroupSnapshot(c.ID)
	switch {
	case !ok:
		return noGroupSnapshot(c.ID)
	case !gs.Status.deletable():
		return statusRefusal(gs.Status, StatusAvailable, StatusError)
	case s.copying(func(g *Group) bool { return g.GroupSnapshotID == gs.ID }):
		return refuseField(ErrConflict, SourceBeingCopied, "group_snapshot_id", gs.ID)
	case len(gs.Snapshots) == 0:
		s.dropGroupSnapshot(&gs)
		return nil
	}

	// Check all snapshots before changing any. They are in one cluster, so the last check's member can delete them all.
	var op *Operation
	for _, id := range gs.Snapshots {
		if op, err = s.snapshotRemoval(id, c.Host); err != nil {
			return err
		}
	}

	for _, id := range gs.Snapshots {
		s.announce(id, StatusDeleting, m)
	}
	gs.Status = StatusDeleting
	gs.Nominal = false
	s.putGroupSnapshot(&gs, m)
	s.owe(&Operation{Kind: OpDeleteGroupSnapshot, GroupSnapshotID: gs.ID, Snapshots: gs.Snapshots, Host: op.Host, Cluster: op.Cluster}, m)
	return nil
}

// ResetGroupSnapshot sets the status of a group snapshot, under the same conditions as
// [ResetVolume].
type ResetGroupSnapshot struct {
	ID     string       `cbor:"1,keyasint"`
	Status VolumeStatus `cbor:"2,keyasint"`
}

func (c ResetGroupSnapshot) apply(s *State, m Meta) error {
	gs, ok := s.GroupSnapshot(c.ID)
	if !ok {
		return noGroupSnapshot(c.ID)
	}
	if gs.busy() {
		return busyRefusal(gs.Status)
	}
	gs.Status = c.Status
	gs.Nominal = s.nominal(c.Status)
	s.putGroupSnapshot(&gs, m)
	return nil
}

// SnapshotUpdate is what a driver reports about one snapshot of a group snapshot.
type SnapshotUpdate struct {
	ID               string `cbor:"1,keyasint"`
	ProviderID       string `cbor:"2,keyasint,omitempty"`
	ProviderLocation string `cbor:"3,keyasint,omitempty" chars:"4096"`
}

func (c EndOperation) endGroupSnapshot(s *State, op *Operation, m Meta) {
	gs, ok := s.GroupSnapshot(op.GroupSnapshotID)
	if !ok {
		return
	}

	kind := OpCreateSnapshot
	switch {
	case op.hasFlag(removesRecord) && c.Error == "":
		for _, id := range gs.Snapshots {
			s.rememberDeletion(id)
		}
		s.dropGroupSnapshot(&gs)
		s.dropSnapshots(gs.Snapshots)
		return
	case op.hasFlag(removesRecord):
		kind = OpDeleteSnapshot
	}

	gs.Status = op.statusAfter(c.why(), StatusAvailable)
	s.putGroupSnapshot(&gs, m)

	// End each snapshot as if it had an operation of its own.
	updates := map[string]VolumeUpdate{}
	reported, _ := deref(c.Snapshots, true)
	for _, u := range reported {
		updates[u.ID] = VolumeUpdate{ProviderID: u.ProviderID, ProviderLocation: u.ProviderLocation}
	}
	for _, id := range gs.Snapshots {
		sn, _ := deref(s.snapshots.Get(id))
		c.Update = updates[id]
		c.endSnapshot(s, &Operation{Kind: kind, VolumeID: sn.VolumeID, SnapshotID: id}, m)
	}
}
