package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/tidwall/btree"
)

// Snapshot is a snapshot of a volume. While a failover has put the volume out of reach,
// readers see its snapshots in error.
type Snapshot struct {
	ID          string       `cbor:"1,keyasint"`
	VolumeID    string       `cbor:"2,keyasint"`
	ProjectID   string       `cbor:"3,keyasint,omitempty"`
	UserID      string       `cbor:"4,keyasint,omitempty"`
	Name        string       `cbor:"5,keyasint,omitempty"`
	Description string       `cbor:"6,keyasint,omitempty"`
	Status      VolumeStatus `cbor:"7,keyasint"`
	Size        int64        `cbor:"8,keyasint"` // GiB, of the volume when it was taken
	Metadata    []KeyValue   `cbor:"9,keyasint,omitempty"`
	CreatedAt   Time         `cbor:"10,keyasint,omitempty"`
	UpdatedAt   Time         `cbor:"11,keyasint,omitempty"`
	Index       uint64       `cbor:"12,keyasint,omitempty"` // log index of its creation
	Nominal     bool         `cbor:"14,keyasint,omitempty"` // an administrator set its status: no operation is behind it
	Whole       bool         `cbor:"-"`                     // derived: it was created, wherever its volume is now

	// What the driver reported when it took the snapshot.
	ProviderID       string `cbor:"15,keyasint,omitempty"`
	ProviderLocation string `cbor:"16,keyasint,omitempty" chars:"4096"`

	// AbsentAt are the sites that were found to lack it. It is in error while its volume is at one.
	AbsentAt []string `cbor:"17,keyasint,omitempty" since:"3"`
}

// busy reports whether a member owes an operation on the snapshot.
func (sn *Snapshot) busy() bool { return sn.Status.busy() && !sn.Nominal }

type snapshotTable struct {
	snapshots     btree.Map[string, *Snapshot]
	snapshotOrder btree.Map[uint64, string]
	snapshotsOf   btree.Map[string, struct{}] // volume id/snapshot id
}

func (t *snapshotTable) copyFrom(s *State) {
	copyTree(&t.snapshots, &s.snapshots)
	copyTree(&t.snapshotOrder, &s.snapshotOrder)
	copyTree(&t.snapshotsOf, &s.snapshotsOf)
}

func (t *snapshotTable) sections(s *State) []section {
	return []section{sectionOf(9, &t.snapshots, s.restoreSnapshot)}
}

// Snapshot returns a snapshot as the last committed switch of its volume's cluster leaves
// it.
func (s *State) Snapshot(id string) (Snapshot, bool) {
	sn, ok := s.snapshots.Get(id)
	if !ok {
		return Snapshot{}, false
	}
	out := *sn
	out.Whole = sn.Status != StatusCreating && sn.Status != StatusError
	v, ok := s.stored(sn.VolumeID)
	if !ok || sn.busy() {
		return out, true
	}
	if seen, lost := s.derive(&v); lost || slices.Contains(sn.AbsentAt, seen.Site) { //mutant:absent-snapshot-looks-whole
		out.Status, out.Nominal = StatusError, false
	}
	if v.Status == StatusDeleting && v.busy() { // all its snapshots are deleted with it
		out.Status, out.Nominal = StatusDeleting, false
	}
	return out, true
}

func noSnapshot(id string) error {
	return refuseField(ErrNotFound, SnapshotNotFound, "snapshot_id", id)
}

// Snapshots yields the snapshots created before a log index, newest first. A before of
// zero starts with the newest.
func (s *State) Snapshots(before uint64) iter.Seq[Snapshot] {
	return newestFirst(&s.snapshotOrder, s.Snapshot, before)
}

// SnapshotsIn yields the snapshots of a cluster that are on its storage or should be, by id.
func (s *State) SnapshotsIn(cluster string) iter.Seq[Snapshot] {
	return func(yield func(Snapshot) bool) {
		s.snapshots.Scan(func(_ string, sn *Snapshot) bool {
			of, _ := s.clusterOfVolume(sn.VolumeID)
			return of != cluster || sn.busy() || yield(*sn)
		})
	}
}

// CreateSnapshot requests a snapshot of a volume.
type CreateSnapshot struct {
	Snapshot Snapshot `cbor:"1,keyasint"`
	Force    bool     `cbor:"2,keyasint,omitempty"` // allow it while the volume is in use
	Host     string   `cbor:"3,keyasint,omitempty"`
}

func (c CreateSnapshot) apply(s *State, m Meta) error {
	sn := c.Snapshot
	if err := checkName("id", sn.ID); err != nil {
		return err
	}
	if _, ok := s.snapshots.Get(sn.ID); ok {
		return refuseField(ErrExists, SnapshotExists, "id", sn.ID)
	}
	v, ok := s.stored(sn.VolumeID)
	if !ok {
		return noVolume(sn.VolumeID)
	}
	seen, _ := s.derive(&v)
	if seen.Status != StatusAvailable && (seen.Status != StatusInUse || !c.Force) {
		return statusRefusal(seen.Status, StatusAvailable)
	}
	cl, ok := s.clusters.Get(v.clusterName())
	host := s.ownerFor(&v, c.Host)
	if !ok || host == "" {
		return refuseField(ErrConflict, NoServiceLeft, "volume_id", v.ID, v.clusterName())
	}
	if err := cmp.Or(s.newRule(v.refuseUnadopted()), s.serves(cl), cl.enabled()); err != nil {
		return err
	}
	sn.Status, sn.Size, sn.Index, sn.CreatedAt, sn.UpdatedAt = StatusCreating, v.Size, m.Index, m.At, 0
	sn.ProjectID, sn.UserID, sn.VolumeID, sn.Nominal, sn.AbsentAt = intern(sn.ProjectID), intern(sn.UserID), v.ID, false, nil
	if err := s.checkQuota(&Volume{ProjectID: sn.ProjectID, VolumeType: v.VolumeType}, Usage{Snapshots: 1, Gigabytes: sn.Size}); err != nil {
		return err
	}
	s.addSnapshot(&sn)
	s.owe(&Operation{Kind: OpCreateSnapshot, VolumeID: v.ID, SnapshotID: sn.ID, Host: host, Cluster: cl.Name}, m)
	return nil
}

// DeleteSnapshot requests the deletion of a snapshot.
type DeleteSnapshot struct {
	ID   string `cbor:"1,keyasint"`
	Host string `cbor:"2,keyasint,omitempty"`
}

func (c DeleteSnapshot) apply(s *State, m Meta) error {
	seen, ok := s.Snapshot(c.ID)
	if !ok {
		return noSnapshot(c.ID)
	}
	if seen.Status != StatusAvailable && seen.Status != StatusError && seen.Status != StatusErrorDeleting {
		return statusRefusal(seen.Status, StatusAvailable, StatusError)
	}
	v, ok := s.stored(seen.VolumeID)
	if !ok {
		return refuse(ErrInternal, SnapshotWithoutVolume, c.ID)
	}
	cl, ok := s.clusters.Get(v.clusterName())
	host := s.ownerFor(&v, c.Host)
	if !ok || host == "" {
		return refuseField(ErrConflict, NoServiceLeft, "snapshot_id", c.ID, v.clusterName())
	}
	if err := cmp.Or(s.serves(cl), s.refuseLost(&v)); err != nil {
		return err
	}
	sn, _ := s.snapshots.Get(c.ID)
	next := new(*sn)
	next.Status, next.Nominal = StatusDeleting, false
	s.putSnapshot(next, m)
	s.owe(&Operation{Kind: OpDeleteSnapshot, VolumeID: v.ID, SnapshotID: sn.ID, Host: host, Cluster: cl.Name}, m)
	return nil
}

// addSnapshot stores a record that is new to the state.
func (s *State) addSnapshot(sn *Snapshot) {
	s.snapshots.Set(sn.ID, sn)
	s.snapshotOrder.Set(sn.Index, sn.ID)
	s.snapshotsOf.Set(childKey(sn.VolumeID, sn.ID), struct{}{})
	s.use(sn.ProjectID, s.typeOf(sn), Usage{Snapshots: 1, Gigabytes: sn.Size})
}

func (s *State) putSnapshot(sn *Snapshot, m Meta) {
	sn.UpdatedAt = max(sn.UpdatedAt, m.At)
	s.snapshots.Set(sn.ID, sn)
}

func (s *State) dropSnapshot(sn *Snapshot) {
	s.use(sn.ProjectID, s.typeOf(sn), Usage{Snapshots: -1, Gigabytes: -sn.Size})
	s.forgetFailure(sn.VolumeID, sn.ID)
	s.snapshots.Delete(sn.ID)
	s.snapshotOrder.Delete(sn.Index)
	s.snapshotsOf.Delete(childKey(sn.VolumeID, sn.ID))
}

// EditSnapshot changes the description of a snapshot.
type EditSnapshot struct {
	ID   string `cbor:"1,keyasint"`
	Edit Edit   `cbor:"2,keyasint"`
}

func (c EditSnapshot) apply(s *State, m Meta) error {
	old, ok := s.snapshots.Get(c.ID)
	if !ok {
		return noSnapshot(c.ID)
	}
	sn := new(*old)
	var err error
	if sn.Metadata, err = c.Edit.metadata(sn.Metadata); err != nil {
		return err
	}
	if c.Edit.Name != nil {
		sn.Name = *c.Edit.Name
	}
	if c.Edit.Description != nil {
		sn.Description = *c.Edit.Description
	}
	s.putSnapshot(sn, m)
	return nil
}

// ResetSnapshot sets the status of a snapshot, under the same conditions as
// [ResetVolume].
type ResetSnapshot struct {
	ID     string       `cbor:"1,keyasint"`
	Status VolumeStatus `cbor:"2,keyasint"`
}

func (c ResetSnapshot) apply(s *State, m Meta) error {
	old, ok := s.snapshots.Get(c.ID)
	if !ok {
		return noSnapshot(c.ID)
	}
	if seen, _ := s.Snapshot(c.ID); seen.busy() {
		return busyRefusal(seen.Status)
	}
	sn := new(*old)
	sn.Status, sn.Nominal = VolumeStatus(intern(string(c.Status))), s.nominal(c.Status)
	s.forgetFailure(sn.VolumeID, sn.ID)
	s.putSnapshot(sn, m)
	return nil
}

func (s *State) restoreSnapshot(v *Snapshot) {
	v.ProjectID, v.UserID = intern(v.ProjectID), intern(v.UserID)
	v.Status = VolumeStatus(intern(string(v.Status)))
	s.addSnapshot(v)
}
