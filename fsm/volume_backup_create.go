package fsm

import "cmp"

// CreateVolumeBackup requests a backup of a volume, or of one of its snapshots.
//
// An idle volume is backing-up meanwhile, which keeps servers away. A volume in use is read from a
// frozen copy and keeps its status, because its servers must be able to follow a failover.
type CreateVolumeBackup struct {
	Backup VolumeBackup `cbor:"1,keyasint"`           // only id, source, owner, description, zone and container are used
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
	if err := c.setSource(s, b, &seen); err != nil {
		return err
	}
	if err := c.setStoreAndParent(s, b, &seen); err != nil {
		return err
	}
	if err := cmp.Or(s.admitBackup(b), sameEncryption("volume_id", v.ID, v.KeyID, b.KeyID)); err != nil {
		return err
	}

	// Only a backup that reads the volume itself changes the volume's status.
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

// newRecord returns the initial record of a backup. It takes from b only the fields that every request may set.
func (b *VolumeBackup) newRecord(s *State, m Meta) *VolumeBackup {
	return &VolumeBackup{
		ID:          b.ID,
		VolumeID:    b.VolumeID,
		SnapshotID:  b.SnapshotID,
		ProjectID:   b.ProjectID,
		UserID:      b.UserID,
		Zone:        b.Zone,
		Name:        b.Name,
		Description: b.Description,
		Metadata:    setPairs(nil, b.Metadata),
		Container:   b.Container,
		KeyID:       b.KeyID,
		TypeID:      b.TypeID,
		Status:      StatusCreating,
		CreatedAt:   m.At,
		DataAt:      m.At,
		Index:       s.nextIn(s.backupOrder, m),

		CreatedOnClock: s.RetentionClock(),
	}
}

// setSource gives a backup the size, the time and the owner of its source, if that can be read.
func (c CreateVolumeBackup) setSource(s *State, b *VolumeBackup, v *Volume) error {
	b.Size = v.Size
	b.Zone = cmp.Or(b.Zone, s.ZoneOf(v))

	if b.SnapshotID == "" {
		// The volume of a shelved instance stays reserved for months.
		isScheduledWhileReserved := v.Status == StatusReserved && b.Schedule != "" && s.has(protectsBackups)
		readable := v.Status == StatusAvailable || (v.Status == StatusInUse && c.Force) || isScheduledWhileReserved
		if !readable {
			return statusRefusal(v.Status, StatusAvailable)
		}
		s.recordOrigin(b, b.Index, v.ProjectID)
		return cmp.Or(v.refuseUnadopted(), s.refuseConcurrentBackup(v.ID))
	}

	sn, ok := s.Snapshot(b.SnapshotID)
	if !ok || sn.VolumeID != v.ID {
		return noSnapshot(b.SnapshotID)
	}
	b.Size = sn.Size
	b.DataAt = sn.CreatedAt
	s.recordOrigin(b, min(sn.Index, b.Index), sn.ProjectID)
	return sn.CheckSource()
}

// recordOrigin notes at which place in the log the source had a backup's data, and which project owned them.
func (s *State) recordOrigin(b *VolumeBackup, place uint64, owner string) {
	if !s.has(ordersBackupsByLog) {
		return
	}
	b.Position = s.positionOf(place)
	if b.Schedule == "" {
		b.OwnerID = owner
	}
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

// setStoreAndParent chooses the store of a backup, and the parent of an incremental one.
func (c CreateVolumeBackup) setStoreAndParent(s *State, b *VolumeBackup, v *Volume) error {
	store, err := s.storeFor(v, c.Backup.Zone, s.ownerFor(v, c.Host))
	if err != nil {
		return err
	}
	b.Store = store.Name
	b.Service = store.Service
	if b.Schedule != "" {
		b.Account = store.ServiceAccount
	}
	if !c.Incremental {
		return nil
	}

	parent, err := s.parentFor(b)
	if err != nil {
		return err
	}
	if s.canExtendChain(&parent, b) { // otherwise b becomes a full backup
		b.ParentID = parent.ID
	}
	return nil
}

// canExtendChain reports whether b can be stored as an increment of parent.
func (s *State) canExtendChain(parent, b *VolumeBackup) bool {
	store, _ := s.StoreOf(parent)
	encryptionMatches := (parent.KeyID == "") == (b.KeyID == "")
	compatible := store.Name == b.Store && parent.Size == b.Size && encryptionMatches
	sameRetention := parent.Schedule == b.Schedule // a user's increment would keep a scheduled chain from expiring

	// An increment in the service's account must not depend on a parent that the project can delete.
	isParentAsSafe := b.Account == "" || parent.Account == b.Account
	return compatible && sameRetention && isParentAsSafe && len(s.BackupChain(parent.ID)) < maxChain && !s.BackupInDoubt(parent.ID)
}

// parentFor returns the project's newest usable backup of the volume. For a snapshot, it prefers one
// with older data. No two backups of a chain are written at once.
func (s *State) parentFor(b *VolumeBackup) (parent VolumeBackup, err error) {
	var scheduled VolumeBackup // only if there is no other, so that the request gets a full backup and no error
	backups := s.BackupsOf(b.VolumeID)
	if !s.has(ordersBackupsByLog) {
		sortByTimestamp(backups)
	}

	for _, earlier := range backups {
		newerThanSnapshot := b.SnapshotID != "" && s.hasOlderData(b, &parent)
		switch {
		case earlier.ProjectID != b.ProjectID: //mutant:parent-of-another-project
		case earlier.Schedule != "":
			scheduled = earlier
		case earlier.Status.busy():
			return parent, refuseField(ErrConflict, BackupParentBusy, "incremental", earlier.ID, earlier.Status)
		case earlier.Usable() && (parent.ID == "" || newerThanSnapshot):
			parent = earlier
		}
	}

	if parent.ID == "" {
		parent = scheduled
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
	if err := checkName("id", b.ID); err != nil {
		return err
	}
	if b.ProjectID == "" || b.Schedule != "" {
		return nil // no quota applies
	}
	used := s.BackupUsage(b.ProjectID)
	if limit := s.Limit(b.ProjectID, ResourceBackupGigabytes); limit >= 0 && used.Gigabytes+b.Size > limit {
		return overQuota(ResourceBackupGigabytes, b.Size, BackupGigabytesExceeded, limit, used.Gigabytes)
	}
	if limit := s.Limit(b.ProjectID, ResourceBackups); limit >= 0 && used.Backups >= limit {
		return overQuota(ResourceBackups, 1, BackupsExceeded, limit)
	}
	return nil
}

// endBackup ends the job that makes or imports a backup.
func (s *State) endBackup(op *Operation, why *Refusal, m Meta) {
	b, ok := deref(s.backups.Get(op.Job.BackupID))
	if !ok {
		return
	}
	b.Remains = cmp.Or(op.Job.Note, b.Remains)
	if why == nil {
		b.Status = StatusAvailable
		b.Stored = true
		b.Whole = true
		if op.BacksUp() && s.has(protectsBackups) {
			b.CheckedAt = m.At
		}
	} else {
		b.Status = StatusError
		b.Problem = why
		if op.Job.Cancelled && s.has(namesCancellation) {
			b.Problem = refuse(ErrConflict, BackupCancelled)
		}
	}
	s.putBackup(&b, m)
}
