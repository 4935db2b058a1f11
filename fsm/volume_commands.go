package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// CreateVolume requests a new volume. Host owes the driver call.
type CreateVolume struct {
	Volume Volume `cbor:"1,keyasint"`

	Image Image `cbor:"2,keyasint,omitzero" json:",omitzero" since:"3"` // to fill it with, if it has no other source

	// Choices replace the volume's host and pool. If all have filled up, it is recorded as by
	// [RecordUnplaced]. A copy or a member of a group is refused instead.
	Choices []Choice `cbor:"3,keyasint,omitempty" json:",omitempty" since:"4" items:"64"`

	BackupID string `cbor:"4,keyasint,omitempty" json:",omitempty" since:"4"` // to restore into it, once it is created

	CacheID string `cbor:"5,keyasint,omitempty" json:",omitempty" since:"4"` // a new UUID, with which the cluster may use its [ImageCache]

	Untyped bool `cbor:"10,keyasint,omitempty" json:",omitempty" since:"7"` // the volume has its type only by default, see volume_type_fallback.go
}

func (c CreateVolume) apply(s *State, m Meta) error {
	full := s.choose(&c.Volume, c.Choices) // sets the volume's host and pool
	if full != nil {
		tiedToCluster := c.Volume.SnapshotID != "" || c.Volume.SourceVolumeID != "" || c.Volume.GroupID != ""
		if tiedToCluster {
			return full
		}
		return s.recordUnplaced(&c.Volume, full, m)
	}

	v, err := c.admit(s, m)
	if err != nil {
		return err
	}

	op := &Operation{Kind: OpCreateVolume, VolumeID: v.ID, Host: v.Host, Cluster: v.ClusterName(), Image: c.Image, Job: Job{BackupID: c.BackupID}}
	copiesData := v.SnapshotID != "" || v.SourceVolumeID != "" || c.BackupID != ""
	if !copiesData {
		op.Untyped = c.Untyped
		op.Formats, err = s.needsLUKSFormat(&v, &c.Image)
		if err != nil {
			return err
		}
	}

	s.addVolume(&v)
	c.useCache(s, &v, op, m)
	s.owe(op, m)
	return nil
}

// admit returns the first record of the volume, or why it cannot be created.
func (c CreateVolume) admit(s *State, m Meta) (v Volume, err error) {
	v = c.Volume
	v.Reference = ""
	if err := v.checkNew(); err != nil {
		return v, err
	}
	if err := s.admitVolume(&v, m); err != nil {
		return v, err
	}

	// A volume from an image is partial until the image is written, and can have no other source.
	fromImage := c.Image.ID != ""
	isCopy := v.SnapshotID != "" || v.SourceVolumeID != ""
	if fromImage && isCopy {
		return v, refuseField(ErrInvalid, SeveralSources, "image_id", c.Image.ID)
	}
	v.Partial = fromImage

	// A copy takes the image metadata of its source instead of those in the request.
	v.ImageMetadata, err = setProperties(nil, c.Volume.ImageMetadata)
	if err != nil {
		return v, err
	}
	s.inheritImage(&v)

	// The order decides which refusal a command gets, so it must stay the same for a log to replay.
	if err := s.prepareCreateFromBackup(&v, c.BackupID); err != nil {
		return v, err
	}
	if err := s.joinGroup(&v); err != nil {
		return v, err
	}
	if err := s.checkSource(&v); err != nil {
		return v, err
	}
	err = s.checkQuota(&v, Usage{Volumes: 1, Gigabytes: v.Size})
	return v, err
}

func (v *Volume) checkNew() error {
	if err := checkName("id", v.ID); err != nil {
		return err
	}
	if v.Size < 1 {
		return refuseField(ErrInvalid, VolumeSizeInvalid, "size", v.Size)
	}
	return nil
}

// screen rejects a volume type that was deleted, renamed or changed after the request was checked.
func (c CreateVolume) screen(s *State) error { return s.screenType(&c.Volume) }

// screenType rejects a new volume of a type that does not exist. A later type of the same
// name would otherwise take the volume over, with another meaning.
func (s *State) screenType(v *Volume) error {
	if _, repeated := s.volumes.Get(v.ID); repeated || v.VolumeType == "" {
		return nil
	}
	t, ok := s.TypeNamed(v.VolumeType)
	if !ok { //mutant:volume-of-a-deleted-type
		return refuseField(ErrNotFound, VolumeTypeNotFound, "volume_type", v.VolumeType)
	}
	if t.Replicated() && !v.Replicated { // a failover would leave it behind //mutant:unreplicated-volume-of-a-replicated-type
		return refuseField(ErrConflict, VolumeTypeChanged, "volume_type", v.VolumeType)
	}
	return nil
}

// admitVolume rejects a new volume that its host cannot take now, and fills in the
// initial fields of an accepted one.
func (s *State) admitVolume(v *Volume, m Meta) error {
	if err := s.placeVolume(v, m); err != nil {
		return err
	}

	cl, _ := s.clusters.Get(v.ClusterName())
	if err := cl.enabled(); err != nil {
		return err
	}
	if v.Replicated {
		return nil
	}
	return s.refuseStranding(cl.Name, v.VolumeType)
}

// placeVolume is admitVolume, also for a cluster that is disabled.
func (s *State) placeVolume(v *Volume, m Meta) error {
	if _, ok := s.volumes.Get(v.ID); ok {
		return refuseField(ErrExists, VolumeExists, "id", v.ID)
	}
	if err := s.unlessReplayingOldLog(s.refuseAdopting(v.ID)); err != nil {
		return err
	}

	svc, ok := s.services.Get(v.Host)
	if !ok {
		return serviceNotFound(v.Host)
	}
	cl, _ := s.clusters.Get(svc.ClusterName())
	if err := s.serves(cl); err != nil {
		return err
	}

	// Set the fields that a request may not choose.
	v.Host = svc.Host
	v.Cluster = svc.Cluster
	v.Status = StatusCreating
	v.CreatedAt = m.At
	v.Index = s.nextIn(s.volumeOrder, m)

	// Many volumes have the same values here, so they share the memory.
	v.ProjectID = intern(v.ProjectID)
	v.UserID = intern(v.UserID)
	v.VolumeType = intern(v.VolumeType)

	// Clear the other fields that a request may not choose.
	v.BackendID = ""
	v.FailedEpoch = 0
	v.PreviousStatus = ""
	v.Nominal = false
	v.UpdatedAt = 0
	v.ImageMetadata = nil
	v.Copying = false
	v.Partial = false
	v.ReplicationStatus = ""
	v.MigrationStatus = ""
	v.AdminMetadata = nil
	v.NameID = ""
	v.Origin = VolumeOrigin{}
	v.Role = ""
	v.Cached = ""
	v.RescuedFrom = ""
	v.Disk = nil
	v.Retention = VolumeRetention{}
	v.MessagesAfter = 0

	s.recordZones(v, cl)
	return s.checkKey(v)
}

// enabled rejects new volumes, copies and extensions while a cluster is disabled.
func (c *Cluster) enabled() error {
	if !c.Disabled {
		return nil
	}
	return refuseField(ErrDisabled, ClusterDisabled, "cluster", c.Name, c.DisabledReason)
}

func noVolume(id string) error {
	return refuseField(ErrNotFound, VolumeNotFound, "volume_id", id)
}

func endCreate(e *ending) {
	e.recordDataLocation()
	if e.why != nil {
		e.v.Uncreated = e.has(marksUncreated) //mutant:failed-creation-promoted
		return
	}

	e.v.Status = StatusAvailable
	e.noteFilled(e.v, e.op, e.m)

	// A volume from a backup stays partial, because the restore is still to come.
	filledFromImage := e.v.Partial && e.op.Job.BackupID == ""
	if filledFromImage {
		e.v.Partial = false
		e.v.Bootable = true
	}
}

// DeleteVolume requests the deletion of a volume. Host is the member that should do it.
// The state rejects it for a volume that is reserved or has snapshots, unless Force or
// Cascade allows that. The [RetentionPolicy] may postpone the deletion of its data.
type DeleteVolume struct {
	ID      string `cbor:"1,keyasint"`
	Host    string `cbor:"2,keyasint,omitempty"`
	Cascade bool   `cbor:"3,keyasint,omitempty"` // delete its snapshots too
	Force   bool   `cbor:"4,keyasint,omitempty"` // allow any status, unless a member owes an operation or a server is connected

	Others bool `cbor:"5,keyasint,omitempty" json:",omitempty" since:"4"` // let a cascade delete the snapshots of other projects, as Force does
}

// maxCascade is how many snapshots one command deletes at most.
const maxCascade = 1000

func (c DeleteVolume) apply(s *State, m Meta) error {
	// The status checks use the volume as API readers see it. Changes go to its record.
	record, visible, err := s.editVolume(c.ID)
	if err != nil {
		return err
	}

	// Force overrides the status and the attachments, but not an operation in progress.
	needsForce := !visible.Status.deletable() || s.attached(c.ID)
	if visible.busy() || (needsForce && !c.Force) {
		return statusRefusal(visible.Status, StatusAvailable, StatusError, StatusErrorDeleting, StatusErrorExtending)
	}
	if err := s.refuseLost(record); err != nil {
		return err
	}
	if record.GroupID != "" {
		return inGroup(record)
	}

	// A volume that was never placed has no data, so no driver call is needed.
	if record.unplaced() {
		s.dropWith(&Operation{}, record)
		return nil
	}

	snapshots, err := s.cascade(c)
	if err != nil {
		return err
	}
	op := &Operation{Kind: record.deletion(), Host: s.ownerFor(record, c.Host), Snapshots: snapshots}
	if err := s.admitOperation(record, op); err != nil {
		return err
	}

	if s.shouldRetain(record.ID) { //mutant:retention-skipped
		s.retainVolume(record.ID, m)
		if c.Force && s.has(protectsPoints) {
			s.noteForcedDeletion(record.ID, m)
		}
		s.limitRetained([]string{record.ID}, m)
	} else {
		s.oweAs(record, StatusDeleting, op, m)
	}
	return nil
}

// deletable reports whether a volume of this status can be deleted.
func (st VolumeStatus) deletable() bool {
	return slices.Contains([]VolumeStatus{
		StatusAvailable, StatusError, StatusErrorDeleting, StatusErrorExtending, StatusErrorManaging, StatusErrorRestoring,
	}, st)
}

// cascade returns the snapshots that are deleted with a volume.
func (s *State) cascade(c DeleteVolume) ([]string, error) {
	ids, busy := s.snapshotsIn(c.ID)
	switch {
	case len(ids) == 0:
		return nil, nil
	case !c.Cascade:
		return nil, refuseField(ErrConflict, VolumeHasSnapshots, "volume_id", c.ID)
	case busy:
		return nil, refuseField(ErrConflict, SnapshotBusy, "volume_id", c.ID)
	case len(ids) > maxCascade:
		return nil, refuseField(ErrTooLarge, TooManySnapshots, "volume_id", c.ID, maxCascade)
	}
	for _, id := range ids {
		sn, _ := deref(s.snapshots.Get(id))
		if err := sn.refuseGrouped(); err != nil {
			return nil, err
		}
		if err := sn.refuseUnadopted(); err != nil {
			return nil, err
		}
	}
	return ids, nil
}

// snapshotsIn returns the ids of a volume's snapshots, and whether a member owes an
// operation on one of them. It returns at most maxCascade+1 ids.
func (s *State) snapshotsIn(volume string) (ids []string, busy bool) {
	tree.EachChild(s.snapshotsOf, volume, func(key string, _ struct{}) bool {
		id := key[len(volume)+1:]
		sn, ok := s.snapshots.Get(id)
		if ok && sn.busy() {
			busy = true
		}
		ids = append(ids, id)
		return len(ids) <= maxCascade
	})
	return ids, busy
}

// ExtendVolume requests the extension of a volume to Size GiB.
type ExtendVolume struct {
	ID    string `cbor:"1,keyasint"`
	Size  int64  `cbor:"2,keyasint"`
	Host  string `cbor:"3,keyasint,omitempty"`
	InUse bool   `cbor:"4,keyasint,omitempty"` // allow it while the volume is in use

	Room Room `cbor:"5,keyasint,omitzero" json:",omitzero" since:"4"`
}

func (c ExtendVolume) apply(s *State, m Meta) error {
	// The status check uses the volume as API readers see it. Changes go to its record.
	record, visible, err := s.editVolume(c.ID)
	if err != nil {
		return err
	}

	extendable := visible.Status == StatusAvailable || (visible.Status == StatusInUse && c.InUse)
	if !extendable {
		return statusRefusal(visible.Status, StatusAvailable)
	}
	if err := s.unlessReplayingOldLog(record.refuseUnadopted()); err != nil {
		return err
	}
	if c.Size <= record.Size {
		return refuseField(ErrInvalid, VolumeSizeNotGreater, "new_size", c.Size, record.Size)
	}

	// The project's quota, the cluster and the pool must all allow the additional size.
	growth := c.Size - record.Size
	if err := s.checkQuota(record, Usage{Gigabytes: growth}); err != nil {
		return err
	}
	if cl, ok := s.clusters.Get(record.ClusterName()); ok {
		if err := cl.enabled(); err != nil {
			return err
		}
	}
	if !c.Room.hasCapacity(s, record.ClusterName(), growth) {
		return poolsFilled(record.ClusterName())
	}

	op := &Operation{Kind: OpExtendVolume, Size: c.Size, Reserved: Usage{Gigabytes: growth}, Host: s.ownerFor(record, c.Host)}
	return s.begin(record, op, m)
}

func statusRefusal(is VolumeStatus, allowed ...VolumeStatus) error {
	r := refuseField(ErrConflict, VolumeStatusInvalid, "status", is)
	for _, status := range allowed {
		r.Allowed = append(r.Allowed, string(status))
	}
	return r
}

// busyRefusal rejects a change that the end of an operation would contradict.
func busyRefusal(is VolumeStatus) error {
	return refuseField(ErrConflict, VolumeStatusBusy, "status", is)
}

func endExtend(e *ending) {
	if e.why == nil {
		e.v.Size = e.op.Size
		if e.v.Status != StatusInUse {
			e.v.Status = StatusAvailable
		}
	}
	e.followAttachments(e.v) // the volume may have been detached meanwhile //mutant:detached-during-an-operation
}
