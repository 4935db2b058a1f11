package fsm

import "strings"

// RestoreVolume overwrites a volume that is available, or whose last restore has failed. The bytes
// beyond the backup's size stay.
type RestoreVolume struct {
	ID       string `cbor:"1,keyasint"`
	BackupID string `cbor:"2,keyasint"`
	Host     string `cbor:"3,keyasint,omitempty"`

	KeyID string `cbor:"4,keyasint,omitempty"` // as in [ReimageVolume]
}

func (c RestoreVolume) apply(s *State, m Meta) error {
	v, seen, err := s.editVolume(c.ID)
	switch {
	case err != nil:
		return err
	case seen.Status != StatusAvailable && seen.Status != StatusErrorRestoring:
		return statusRefusal(seen.Status, StatusAvailable)
	case s.attached(v.ID): // an administrator has set its status //mutant:restored-under-a-server
		return refuseField(ErrConflict, VolumeAttached, "volume_id", v.ID)
	}
	if err := s.checkRestore(v, c.BackupID); err != nil {
		return err
	}
	op := &Operation{Kind: OpRestoreVolume, Host: s.ownerFor(v, c.Host), Job: Job{BackupID: c.BackupID}, KeyID: c.KeyID}
	v.InitialStatus = ""
	op.Job.Intact = s.has(guardsRestores) && seen.Status == StatusAvailable && !v.Partial
	return s.beginOverwrite(v, op, m)
}

// CheckRestoreInto returns why a cluster cannot restore a backup into a volume of a size in GiB.
func (s *State) CheckRestoreInto(cluster string, size int64, backup string) error {
	b, ok := s.VolumeBackup(backup)
	switch {
	case !ok:
		return noBackup(backup)
	case !b.Usable():
		return backupStatusRefusal(&b, "available")
	case size < b.Size:
		return refuseField(ErrInvalid, SmallerThanBackup, "size", size, b.Size)
	}
	stores, err := s.storesOf(cluster)
	if err != nil {
		return err
	}
	if _, ok := b.StoreAmong(stores); !ok {
		return noStore(&b)
	}
	return nil
}

// prepareCreateFromBackup marks a new volume as waiting for a backup, unless the backup's id is empty.
func (s *State) prepareCreateFromBackup(v *Volume, backup string) error {
	if backup == "" {
		return nil
	}
	if v.Partial || v.SnapshotID != "" || v.SourceVolumeID != "" {
		return refuseField(ErrInvalid, SeveralSources, "backup_id", backup)
	}
	v.Partial = true
	return s.checkRestore(v, backup)
}

func (s *State) checkRestore(v *Volume, backup string) error {
	if err := s.CheckRestoreInto(v.ClusterName(), v.Size, backup); err != nil {
		return err
	}
	b, _ := s.VolumeBackup(backup)
	then := s.EncryptionOf(b.TypeID) // zero if the type is unknown
	if s.has(guardsRestores) && b.KeyID != "" && then.ID != "" && !then.Like(s.EncryptionOf(v.VolumeType)) {
		return refuseField(ErrConflict, EncryptionDiffers, "backup_id", backup)
	}
	return sameEncryption("backup_id", backup, b.KeyID, v.KeyID)
}

// restoreIntoNewVolume owes the restore into a volume that the storage has just created for it.
func (s *State) restoreIntoNewVolume(created *Operation, m Meta) {
	if v, _, err := s.editVolume(created.VolumeID); err == nil {
		op := &Operation{Kind: OpRestoreVolume, Cluster: created.Cluster, Host: created.Host, VolumeID: v.ID, Job: created.Job}
		s.oweAs(v, StatusRestoringBackup, op, m)
	}
}

// ShownStatus returns the status on which Cinder's clients wait.
func (v *Volume) ShownStatus() VolumeStatus {
	isBeingFilled := v.busy() && (v.Status == StatusCreating || v.Status == StatusRestoringBackup)
	if isBeingFilled && v.InitialStatus != "" {
		return v.InitialStatus
	}
	return v.Status
}

// BackedUpVolume is what a backup keeps of a volume beside its bytes.
type BackedUpVolume struct {
	Name          string     `cbor:"1,keyasint,omitempty"`
	Description   string     `cbor:"2,keyasint,omitempty"`
	Bootable      bool       `cbor:"3,keyasint,omitempty"`
	Metadata      []KeyValue `cbor:"4,keyasint,omitempty" items:"1000"`
	ImageMetadata []Property `cbor:"5,keyasint,omitempty"`
}

// RestoredNamePrefix begins the name of a volume that takes the name in its backup.
const RestoredNamePrefix = "restore_backup_"

// SourceBackupKey is the key of a restored volume's metadata that names its backup, if that is of another volume.
const SourceBackupKey = "src_backup_id"

// endRestore gives a volume what its backup has kept, by Cinder's rules.
func endRestore(e *ending) {
	endOverwrite(e)
	e.v.InitialStatus = ""
	if e.why != nil {
		// Only the member's own report proves that nothing was written. A recovery may have lost later entries.
		if e.op.Job.Intact && e.report.Operation != 0 {
			e.v.Status = StatusAvailable
			e.v.Partial = false
		}
		return
	}

	// A name that the user has chosen stays. Saved metadata replace the volume's own.
	saved, _ := deref(e.report.Restored, true)
	if saved.Name != "" && (e.v.Name == "" || strings.HasPrefix(e.v.Name, RestoredNamePrefix)) {
		e.v.Name = saved.Name
		e.v.Description = saved.Description
	}
	if len(saved.Metadata) > 0 {
		e.v.Metadata = setPairs(nil, saved.Metadata)
	}
	if image, _ := setProperties(nil, saved.ImageMetadata); len(image) > 0 { // none, if they exceed the bound
		e.v.ImageMetadata = image
	}
	e.v.Bootable = e.v.Bootable || saved.Bootable || len(saved.ImageMetadata) > 0

	// Record where the data came from.
	if b, _ := e.VolumeBackup(e.op.Job.BackupID); b.VolumeID != e.v.ID {
		e.v.Metadata = setPairs(e.v.Metadata, []KeyValue{{Key: SourceBackupKey, Value: b.ID}})
	}
	e.restores.Set(e.v.ID, &VolumeRestore{VolumeID: e.v.ID, BackupID: e.op.Job.BackupID, At: e.m.At, Epoch: e.report.Epoch})
	e.supersedeOriginal(e.v, e.op.Job.BackupID, e.m)
	if e.op.Job.BackupID == e.v.CatalogBackupID() {
		e.inheritBackups(e.v)
	}
}

// VolumeRestore is the last restore of a volume. A replica that is older may have half of it.
type VolumeRestore struct {
	VolumeID string `cbor:"1,keyasint"`
	BackupID string `cbor:"2,keyasint"`
	At       Time   `cbor:"3,keyasint"` // of its end
	Epoch    uint64 `cbor:"4,keyasint"`
	Failed   bool   `cbor:"5,keyasint,omitempty" json:",omitempty" since:"5"`
}

// LastRestore returns the last restore of a volume, if that has succeeded.
func (s *State) LastRestore(volume string) (VolumeRestore, bool) {
	last, ok := deref(s.restores.Get(volume))
	if last.Failed {
		return VolumeRestore{}, false
	}
	return last, ok
}

// FailedRestore returns the restore that has left a volume without usable data, if any.
func (s *State) FailedRestore(v *Volume) (VolumeRestore, bool) {
	last, _ := deref(s.restores.Get(v.ID))
	if !last.Failed || !v.Partial || v.busy() {
		return VolumeRestore{}, false
	}
	return last, true
}

// recordFailedRestore remembers the backup that a volume should have got, for a rescue.
func (s *State) recordFailedRestore(op *Operation, m Meta) {
	if v, _ := s.stored(op.VolumeID); v.Partial && s.has(guardsRestores) {
		cl, _ := s.Cluster(op.Cluster)
		s.restores.Set(v.ID, &VolumeRestore{VolumeID: v.ID, BackupID: op.Job.BackupID, At: m.At, Epoch: cl.Epoch, Failed: true})
	}
}
