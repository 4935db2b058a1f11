package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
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
	Index       uint64       `cbor:"12,keyasint,omitempty"` // log index of its creation, see nextIn
	Nominal     bool         `cbor:"14,keyasint,omitempty"` // an administrator set its status: no operation is behind it
	Whole       bool         `cbor:"-"`                     // derived: it was created, wherever its volume is now

	// What the driver reported when it took the snapshot.
	ProviderID       string `cbor:"15,keyasint,omitempty"`
	ProviderLocation string `cbor:"16,keyasint,omitempty" chars:"4096"`

	// AbsentAt are the sites that were found to lack it. It is in error while its volume is at one.
	AbsentAt []string `cbor:"17,keyasint,omitempty" since:"3"`

	ImageMetadata   []Property `cbor:"18,keyasint,omitempty" json:",omitempty" since:"3"` // of the volume when it was taken
	GroupSnapshotID string     `cbor:"19,keyasint,omitempty" json:",omitempty" since:"3"`
	Progress        string     `cbor:"20,keyasint,omitempty" json:",omitempty" since:"3"`              // only if [UpdateSnapshotStatus] has set one
	Reference       string     `cbor:"21,keyasint,omitempty" json:",omitempty" since:"3" chars:"1024"` // its name on the storage, until it is adopted

	KeyID string `cbor:"22,keyasint,omitempty" json:",omitempty" since:"4"` // that its volume had
}

// busy reports whether a member owes an operation on the snapshot.
func (sn *Snapshot) busy() bool { return sn.Status.busy() && !sn.Nominal }

type snapshotTable struct {
	snapshots     tree.Map[string, *Snapshot]
	snapshotOrder tree.Map[uint64, string]
	snapshotsOf   tree.Map[string, struct{}] // volume id/snapshot id

	snapshotsByProject projectIndex
}

func (t *snapshotTable) copyFrom(s *State) {
	t.snapshots = tree.Copy(s.snapshots)
	t.snapshotOrder = tree.Copy(s.snapshotOrder)
	t.snapshotsOf = tree.Copy(s.snapshotsOf)
	t.snapshotsByProject = copyOfListed(s.snapshotsByProject)
}

func (t *snapshotTable) sections(s *State) []section {
	return []section{sectionOf(9, t.snapshots, s.restoreSnapshot)}
}

// Snapshot returns a snapshot as the last committed switch of its volume's cluster leaves
// it.
func (s *State) Snapshot(id string) (Snapshot, bool) {
	sn, ok := s.snapshots.Get(id)
	if !ok {
		return Snapshot{}, false
	}

	out := *sn
	out.Whole = sn.Status != StatusCreating && sn.Status != StatusError && sn.Reference == ""
	v, ok := s.stored(sn.VolumeID)
	if !ok || sn.busy() {
		return out, true
	}

	// The state of the volume overrides the stored status. Each of these cases takes precedence over the earlier ones.
	if v.reverting() && s.LatestSnapshot(v.ID) == id {
		out.Status = StatusRestoring
	}
	seen, lost := s.derive(&v)
	if lost || slices.Contains(sn.AbsentAt, seen.Site) { //mutant:absent-snapshot-looks-whole
		out.Status = StatusError
		out.Nominal = false
	}
	if seen.Blocked != 0 || s.hasFormerOwnersDamage(sn, seen.Site) { //mutant:snapshot-of-a-blocked-volume
		out.Status = StatusError
		out.Nominal = false
	}
	if v.Status == StatusDeleting && v.busy() { // all its snapshots are deleted with it
		out.Status = StatusDeleting
		out.Nominal = false
	}
	return out, true
}

func noSnapshot(id string) error {
	return refuseField(ErrNotFound, SnapshotNotFound, "snapshot_id", id)
}

// Snapshots yields the snapshots created before a log index, newest first. A before of
// zero starts with the newest.
func (s *State) Snapshots(before uint64) iter.Seq[Snapshot] {
	return tree.NewestFirst(s.snapshotOrder, s.VisibleSnapshot, before)
}

// SnapshotsIn yields the snapshots of a cluster that are on its storage or should be, by id.
func (s *State) SnapshotsIn(cluster string) iter.Seq[Snapshot] {
	return func(yield func(Snapshot) bool) {
		s.snapshots.Scan(func(_ string, sn *Snapshot) bool {
			volumeCluster, _ := s.clusterOfVolume(sn.VolumeID)
			if volumeCluster != cluster || sn.busy() || sn.Reference != "" {
				return true // skip it
			}
			return yield(*sn)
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
	sn, op, err := c.admit(s, m)
	if err != nil {
		return err
	}
	s.addSnapshot(sn)
	s.owe(op, m)
	return nil
}

// admit returns the first record of the snapshot and its operation, or why it cannot be taken.
func (c CreateSnapshot) admit(s *State, m Meta) (*Snapshot, *Operation, error) {
	sn := c.Snapshot
	if err := checkName("id", sn.ID); err != nil {
		return nil, nil, err
	}
	if _, ok := s.snapshots.Get(sn.ID); ok {
		return nil, nil, refuseField(ErrExists, SnapshotExists, "id", sn.ID)
	}

	v, ok := s.stored(sn.VolumeID)
	if !ok {
		return nil, nil, noVolume(sn.VolumeID)
	}
	seen, _ := s.derive(&v)
	if seen.Status != StatusAvailable && (seen.Status != StatusInUse || !c.Force) {
		return nil, nil, statusRefusal(seen.Status, StatusAvailable)
	}

	cl, ok := s.clusters.Get(v.ClusterName())
	host := s.ownerFor(&v, c.Host)
	if !ok || host == "" {
		return nil, nil, refuseField(ErrConflict, NoServiceLeft, "volume_id", v.ID, v.ClusterName())
	}
	err := cmp.Or(
		s.unlessReplayingOldLog(v.refuseUnadopted()),
		s.refuseUse(v.ID, UseCopy),
		s.serves(cl),
		cl.enabled(),
	)
	if err != nil {
		return nil, nil, err
	}

	// Set the fields that a request may not choose.
	sn.Status = StatusCreating
	sn.Nominal = false
	sn.Index = s.nextIn(s.snapshotOrder, m)
	sn.CreatedAt = m.At
	sn.UpdatedAt = 0
	sn.AbsentAt = nil
	sn.GroupSnapshotID = ""
	sn.Progress = ""
	sn.Reference = ""

	// A snapshot inherits these from its volume.
	sn.VolumeID = v.ID
	sn.Size = v.Size
	sn.ImageMetadata = v.ImageMetadata
	sn.KeyID = v.KeyID

	sn.ProjectID = intern(sn.ProjectID)
	sn.UserID = intern(sn.UserID)
	usage := Usage{Snapshots: 1, Gigabytes: sn.Size}
	if err := s.checkQuota(&Volume{ProjectID: sn.ProjectID, VolumeType: v.VolumeType}, usage); err != nil {
		return nil, nil, err
	}
	return &sn, &Operation{Kind: OpCreateSnapshot, VolumeID: v.ID, SnapshotID: sn.ID, Host: host, Cluster: cl.Name}, nil
}

// DeleteSnapshot requests the deletion of a snapshot.
type DeleteSnapshot struct {
	ID   string `cbor:"1,keyasint"`
	Host string `cbor:"2,keyasint,omitempty"`

	Force bool `cbor:"3,keyasint,omitempty" json:",omitempty" since:"3"` // allow any status, unless a member owes an operation
}

func (c DeleteSnapshot) apply(s *State, m Meta) error { return c.begin(s, OpDeleteSnapshot, m) }

// begin adds the operation that deletes or unmanages the snapshot.
func (c DeleteSnapshot) begin(s *State, kind OperationKind, m Meta) error {
	seen, ok := s.VisibleSnapshot(c.ID)
	if !ok {
		return noSnapshot(c.ID)
	}
	isDeletable := seen.Status == StatusAvailable || seen.Status == StatusError || seen.Status == StatusErrorDeleting
	if seen.busy() || (!c.Force && !isDeletable) {
		return statusRefusal(seen.Status, StatusAvailable, StatusError)
	}

	op, err := s.snapshotRemoval(c.ID, c.Host)
	if err := cmp.Or(seen.refuseGrouped(), err); err != nil {
		return err
	}
	if err := s.refuseUse(seen.VolumeID, UseCopySnapshots); err != nil && kind == OpUnmanageSnapshot {
		return err
	}

	// The data of a snapshot whose adoption never finished are not Lockstep's to delete, so it is only unmanaged.
	op.Kind = kind
	if seen.Reference != "" { //mutant:unadopted-snapshot-deleted
		op.Kind = OpUnmanageSnapshot
	}

	s.announce(c.ID, kind.rules().status, m)
	s.owe(op, m)
	return nil
}

// snapshotRemoval returns the operation that deletes a snapshot, or why its volume forbids that.
func (s *State) snapshotRemoval(id, asked string) (*Operation, error) {
	sn, _ := deref(s.snapshots.Get(id))
	v, ok := s.stored(sn.VolumeID)
	if !ok {
		return nil, refuse(ErrInternal, SnapshotWithoutVolume, id)
	}
	if v.reverting() {
		return nil, refuseField(ErrConflict, SourceBeingCopied, "snapshot_id", s.LatestSnapshot(v.ID))
	}
	cl, ok := s.clusters.Get(v.ClusterName())
	host := s.ownerFor(&v, asked)
	if !ok || host == "" {
		return nil, refuseField(ErrConflict, NoServiceLeft, "snapshot_id", id, v.ClusterName())
	}

	op := &Operation{Kind: OpDeleteSnapshot, VolumeID: v.ID, SnapshotID: id, Host: host, Cluster: cl.Name}
	return op, cmp.Or(s.serves(cl), s.refuseLost(&v), s.refuseUse(v.ID, UseDeleteSnapshots), s.refuseHeld("snapshot_id", id))
}

// announce gives a snapshot the status of an operation that a member owes.
func (s *State) announce(snapshot string, status VolumeStatus, m Meta) {
	if sn, ok := deref(s.snapshots.Get(snapshot)); ok {
		sn.Status = status
		sn.Nominal = false
		s.putSnapshot(&sn, m)
	}
}

// addSnapshot stores a record that is new to the state.
func (s *State) addSnapshot(sn *Snapshot) {
	s.setSnapshot(sn)
	s.snapshotOrder.Set(sn.Index, sn.ID)
	s.snapshotsOf.Set(tree.ChildKey(sn.VolumeID, sn.ID), struct{}{})
	s.chargeSnapshot(sn, Usage{Snapshots: 1, Gigabytes: sn.Size})
}

func (s *State) putSnapshot(sn *Snapshot, m Meta) {
	sn.UpdatedAt = max(sn.UpdatedAt, m.At)
	s.setSnapshot(sn)
}

func (s *State) setSnapshot(sn *Snapshot) {
	if old, replaced := s.snapshots.Set(sn.ID, sn); replaced {
		s.snapshotsByProject.Delete(listed{old.ProjectID, old.Index})
	}
	s.snapshotsByProject.Set(listed{sn.ProjectID, sn.Index})
}

func (s *State) dropSnapshot(sn *Snapshot) {
	s.tellGone(ofSnapshot, sn.ID)
	s.leaveGroupSnapshot(sn)
	s.dropChangedSnapshots(sn.VolumeID, func(c *ChangedSnapshot) bool { return c.SnapshotID == sn.ID })
	s.comparedSnapshots.Delete(sn.ID)
	s.removeSnapshot(sn)
}

// removeSnapshot drops a snapshot, and leaves its group snapshot as it is.
func (s *State) removeSnapshot(sn *Snapshot) {
	s.chargeSnapshot(sn, Usage{Snapshots: -1, Gigabytes: -sn.Size})
	s.forgetFailure(sn.VolumeID, sn.ID)
	if old, existed := s.snapshots.Delete(sn.ID); existed {
		s.snapshotsByProject.Delete(listed{old.ProjectID, old.Index})
	}
	s.snapshotOrder.Delete(sn.Index)
	s.snapshotsOf.Delete(tree.ChildKey(sn.VolumeID, sn.ID))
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
	if err := c.Edit.change(&sn.Name, &sn.Description, &sn.Metadata); err != nil {
		return err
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
	sn.Status = VolumeStatus(intern(string(c.Status)))
	sn.Nominal = s.nominal(c.Status)
	sn.Progress = ""
	s.forgetFailure(sn.VolumeID, sn.ID)
	s.putSnapshot(sn, m)
	return nil
}

// UpdateSnapshotStatus reports the progress of another service, such as Nova, with a snapshot that is creating or
// deleting. While a member owes the operation, the state takes it only as the report of an [Assist].
type UpdateSnapshotStatus struct {
	ID       string       `cbor:"1,keyasint"`
	Status   VolumeStatus `cbor:"2,keyasint"`
	Progress string       `cbor:"3,keyasint,omitempty"`
}

func (c UpdateSnapshotStatus) apply(s *State, m Meta) error {
	sn, ok := s.Snapshot(c.ID)
	next := map[VolumeStatus][]VolumeStatus{
		StatusCreating: {StatusCreating, StatusAvailable, StatusError},
		StatusDeleting: {StatusDeleting, StatusErrorDeleting},
	}
	switch {
	case !ok:
		return noSnapshot(c.ID)
	case sn.busy():
		return c.reportAssist(s, sn.Status)
	case !slices.Contains(next[sn.Status], c.Status):
		return refuseField(ErrConflict, SnapshotStepInvalid, "status", c.Status, sn.Status)
	}

	sn.Status = c.Status
	sn.Nominal = s.nominal(c.Status)
	sn.Progress = cmp.Or(c.Progress, sn.Progress)
	sn.Whole = false
	s.putSnapshot(&sn, m)
	return nil
}

func (s *State) restoreSnapshot(v *Snapshot) {
	v.ProjectID = intern(v.ProjectID)
	v.UserID = intern(v.UserID)
	v.Status = VolumeStatus(intern(string(v.Status)))
	s.addSnapshot(v)
}
