package fsm

import (
	"cmp"
	"strings"
)

// CreateVolumeBackup requests a backup of a volume, or of one of its snapshots.
//
// An idle volume is backing-up meanwhile, which keeps servers away. A volume in use is read from a
// frozen copy and keeps its status, because its servers must be able to follow a failover.
type CreateVolumeBackup struct {
	Backup VolumeBackup `cbor:"1,keyasint"`           // its id, source, owner, description, zone and container count
	Force  bool         `cbor:"2,keyasint,omitempty"` // allow it while the volume is in use
	Host   string       `cbor:"3,keyasint,omitempty"`

	// Incremental needs an earlier backup of the same project. If that has another store, size or encryption, or
	// is in doubt, the new backup is a full one.
	Incremental bool `cbor:"4,keyasint,omitempty"`
}

func (c CreateVolumeBackup) apply(s *State, m Meta) error {
	v, seen, err := s.editVolume(c.Backup.VolumeID)
	if err != nil {
		return err
	}
	b := c.Backup.newRecord(s, m)
	if err := cmp.Or(c.setSource(s, b, &seen), c.setStoreAndParent(s, b, &seen), s.admitBackup(b), sameEncryption("volume_id", v.ID, v.KeyID, b.KeyID)); err != nil {
		return err
	}
	op := &Operation{Kind: OpBackUpVolume, Host: s.ownerFor(v, c.Host), SnapshotID: b.SnapshotID, Job: Job{BackupID: b.ID}}
	if b.SnapshotID != "" || s.attached(v.ID) {
		op.Kind = OpBackUpCopy
	}
	if err := s.admitOperation(v, op); err != nil {
		return err
	}
	s.addBackup(b)
	if op.Kind == OpBackUpCopy {
		s.owe(op, m)
	} else {
		s.oweAs(v, StatusBackingUp, op, m)
	}
	return nil
}

// newRecord returns the first record of a backup, with the fields that every request may set.
func (b *VolumeBackup) newRecord(s *State, m Meta) *VolumeBackup {
	return &VolumeBackup{
		ID: b.ID, VolumeID: b.VolumeID, SnapshotID: b.SnapshotID, ProjectID: b.ProjectID, UserID: b.UserID, Zone: b.Zone,
		Name: b.Name, Description: b.Description, Metadata: setPairs(nil, b.Metadata), Container: b.Container, KeyID: b.KeyID, TypeID: b.TypeID,
		Status: StatusCreating, CreatedAt: m.At, DataAt: m.At, Index: s.nextIn(s.backupOrder, m),
	}
}

// setSource gives a backup the size and the time of its source, if that can be read.
func (c CreateVolumeBackup) setSource(s *State, b *VolumeBackup, v *Volume) error {
	b.Size, b.Zone = v.Size, cmp.Or(b.Zone, s.ZoneOf(v))
	if b.SnapshotID == "" {
		if v.Status != StatusAvailable && (v.Status != StatusInUse || !c.Force) {
			return statusRefusal(v.Status, StatusAvailable)
		}
		return cmp.Or(v.refuseUnadopted(), s.refuseConcurrentBackup(v.ID))
	}
	sn, ok := s.Snapshot(b.SnapshotID)
	if !ok || sn.VolumeID != v.ID {
		return noSnapshot(b.SnapshotID)
	}
	b.Size, b.DataAt = sn.Size, sn.CreatedAt
	return sn.CheckSource()
}

// refuseConcurrentBackup allows one backup of a volume itself at a time, because its driver keeps one mark.
func (s *State) refuseConcurrentBackup(volume string) error {
	for op := range s.Jobs() {
		if op.VolumeID == volume && op.Freezes() {
			return statusRefusal(StatusBackingUp, StatusAvailable)
		}
	}
	return nil
}

// setStoreAndParent gives a backup its store, and its parent there.
func (c CreateVolumeBackup) setStoreAndParent(s *State, b *VolumeBackup, v *Volume) error {
	store, err := s.storeFor(v)
	if b.Store, b.Service = store.Name, store.Service; err != nil || !c.Incremental {
		return err
	}
	parent, err := s.parentFor(b)
	if err != nil {
		return err
	}
	at, _ := s.StoreOf(&parent)
	if at.Name == b.Store && parent.Size == b.Size && (parent.KeyID == "") == (b.KeyID == "") && len(s.BackupChain(parent.ID)) < maxChain && !s.BackupInDoubt(parent.ID) {
		b.ParentID = parent.ID
	}
	return nil
}

// parentFor returns the project's newest usable backup of the volume. For a snapshot, it prefers one
// with older data. No two backups of a chain are written at once.
func (s *State) parentFor(b *VolumeBackup) (parent VolumeBackup, err error) {
	for _, earlier := range s.BackupsOf(b.VolumeID) {
		switch {
		case earlier.ProjectID != b.ProjectID: //mutant:parent-of-another-project
		case earlier.Status.busy():
			return parent, refuseField(ErrConflict, BackupParentBusy, "incremental", earlier.ID, earlier.Status)
		case earlier.Usable() && (parent.ID == "" || b.SnapshotID != "" && parent.DataAt > b.DataAt):
			parent = earlier
		}
	}
	if parent.ID == "" {
		return parent, refuseField(ErrConflict, BackupParentMissing, "incremental", b.VolumeID)
	}
	return parent, nil
}

// admitBackup rejects a new record whose id is taken, or that exceeds a quota.
func (s *State) admitBackup(b *VolumeBackup) error {
	if _, taken := s.backups.Get(b.ID); taken {
		return refuseField(ErrExists, VolumeBackupExists, "id", b.ID)
	}
	if err := checkName("id", b.ID); err != nil || b.ProjectID == "" {
		return err
	}
	has := s.BackupUsage(b.ProjectID)
	if limit := s.Limit(b.ProjectID, ResourceBackupGigabytes); limit >= 0 && has.Gigabytes+b.Size > limit {
		return overQuota(ResourceBackupGigabytes, b.Size, BackupGigabytesExceeded, limit, has.Gigabytes)
	}
	if limit := s.Limit(b.ProjectID, ResourceBackups); limit >= 0 && has.Backups >= limit {
		return overQuota(ResourceBackups, 1, BackupsExceeded, limit)
	}
	return nil
}

// ImportVolumeBackup adds the record of a backup that a store has already. It is available once a
// member has found it there. If that fails, deleting the record leaves the store alone.
type ImportVolumeBackup struct {
	Backup VolumeBackup `cbor:"1,keyasint"`           // as for [CreateVolumeBackup], and with its size, times, parent and place
	Others bool         `cbor:"2,keyasint,omitempty"` // it may lead to the data of other projects
}

// maxBackupSize bounds the size in a record, in GiB, so that its bytes fit into an integer.
const maxBackupSize = 1 << 30

func (c ImportVolumeBackup) apply(s *State, m Meta) error {
	told, b := &c.Backup, c.Backup.newRecord(s, m)
	store, ok := s.StoreOf(told)
	if !ok {
		return noStore(told)
	}
	if told.Size < 1 || told.Size > maxBackupSize {
		return refuseField(ErrInvalid, VolumeSizeInvalid, "size", told.Size)
	}
	b.Store, b.Service, b.Account, b.Key, b.Objects = store.Name, told.Service, told.Account, told.Key, max(told.Objects, 0)
	b.Size, b.ParentID, b.DataAt = told.Size, told.ParentID, min(cmp.Or(told.DataAt, told.CreatedAt, m.At), m.At)
	op, err := s.storeOperation(OpImportBackup, b)
	if err := cmp.Or(checkName("volume_id", b.VolumeID), s.admitBackup(b), c.checkParent(s, b), c.checkOwner(s, b), err); err != nil {
		return err
	}
	s.addBackup(b)
	s.owe(op, m)
	return nil
}

func (c ImportVolumeBackup) checkParent(s *State, b *VolumeBackup) error {
	if b.ParentID == "" {
		return nil
	}
	parent, ok := s.VolumeBackup(b.ParentID)
	if store, _ := s.StoreOf(&parent); !ok || parent.Status == StatusDeleting || store.Name != b.Store || parent.ProjectID != b.ProjectID && !c.Others {
		return refuseField(ErrConflict, BackupParentUnknown, "parent_id", b.ParentID)
	}
	return nil
}

// checkOwner rejects a record that names the account, the volume or the backup of another project.
// Every format has one of the last two in its key, unless an escape of JSON hides it.
func (c ImportVolumeBackup) checkOwner(s *State, b *VolumeBackup) error {
	if c.Others {
		return nil
	}
	v, known := s.stored(b.VolumeID)
	foreign := known && v.ProjectID != b.ProjectID || cmp.Or(b.Account, b.ProjectID) != b.ProjectID || strings.Contains(b.Key, `\`)
	s.backups.Scan(func(_ string, other *VolumeBackup) bool {
		named := other.VolumeID == b.VolumeID || strings.Contains(b.Key, other.ID) || strings.Contains(b.Key, other.VolumeID)
		foreign = foreign || named && other.ProjectID != b.ProjectID && other.Stored
		return !foreign
	})
	if foreign { //mutant:backup-of-another-project-imported
		return refuseField(ErrConflict, BackupOfAnotherProject, "backup_url", b.ID)
	}
	return nil
}

// endBackup ends the job that makes or imports a backup.
func (s *State) endBackup(op *Operation, why *Refusal, m Meta) {
	b, ok := deref(s.backups.Get(op.Job.BackupID))
	if !ok {
		return
	}
	if b.Remains = cmp.Or(op.Job.Note, b.Remains); why == nil {
		b.Status, b.Stored, b.Whole = StatusAvailable, true, true
	} else {
		b.Status, b.Problem = StatusError, why
	}
	s.putBackup(&b, m)
}
