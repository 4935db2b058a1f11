package fsm

// EditVolumeBackup changes the description of a backup.
type EditVolumeBackup struct {
	ID   string `cbor:"1,keyasint"`
	Edit Edit   `cbor:"2,keyasint"`
}

func (c EditVolumeBackup) apply(s *State, m Meta) error {
	b, ok := deref(s.backups.Get(c.ID))
	if !ok {
		return noBackup(c.ID)
	}
	if err := c.Edit.change(&b.Name, &b.Description, &b.Metadata); err != nil {
		return err
	}
	s.putBackup(&b, m)
	return nil
}

// ResetVolumeBackup sets the status of a backup to available or error. As in Cinder, that cancels its
// restores. The state rejects it while the backup is being made or deleted. After a failed deletion, the
// backup is in doubt until a check has found it in its store.
type ResetVolumeBackup struct {
	ID     string       `cbor:"1,keyasint"`
	Status VolumeStatus `cbor:"2,keyasint"`
}

func (c ResetVolumeBackup) apply(s *State, m Meta) error {
	b, ok := deref(s.backups.Get(c.ID))
	switch {
	case !ok:
		return noBackup(c.ID)
	case b.Status.busy():
		return backupStatusRefusal(&b, "available", "restoring", "error")
	case c.Status == StatusError:
		b.Problem = refuse(ErrConflict, StatusSet)
	case c.Status != StatusAvailable:
		return statusRefusal(c.Status, StatusAvailable, StatusError)
	case b.WasWhole:
		b.Whole = true
		b.WasWhole = false
		b.Problem = refuse(ErrConflict, BackupUnchecked)
	case !b.Whole: //mutant:half-made-backup-available
		return refuseField(ErrConflict, VolumeBackupPartial, "status", c.Status, b.ID)
	default:
		b.Problem = nil
	}

	b.Status = c.Status
	s.putBackup(&b, m)

	// Only restores can still be running, because a busy backup was refused above.
	for _, op := range s.JobsOf(b.ID) {
		op.Job.Cancelled = true
		s.replaceOperation(&op)
	}
	return nil
}

// DeleteVolumeBackup requests the deletion of a backup that no other backup and no restore needs. A finished
// scheduled backup is only retained if Retain or the retention lock says so, or if a retained one builds on it.
type DeleteVolumeBackup struct {
	ID     string `cbor:"1,keyasint"`
	Force  bool   `cbor:"2,keyasint,omitempty"` // cancel its creation, and delete it then
	Forget bool   `cbor:"3,keyasint,omitempty"` // drop only the record, as for a store that is lost for good

	Retain bool `cbor:"4,keyasint,omitempty" json:",omitempty" since:"6"` // the request is not an operator's

	RequestedBy string `cbor:"5,keyasint,omitempty" json:",omitempty" since:"6"` // for a [DelayedChange]
}

func (c DeleteVolumeBackup) apply(s *State, m Meta) error {
	b, _ := s.VolumeBackup(c.ID)
	isLocked := s.isRetentionLocked()
	switch {
	case b.Retained() && !c.Forget:
		return noBackup(c.ID)
	case !s.isProtected(&b):
	case c.Forget && isLocked: // or the backup could be imported as a user's, and deleted //mutant:locked-backup-forgotten
		return s.delayBackupRemoval(ChangeForgetBackup, &b, c.RequestedBy, m)
	case c.Forget:
	case c.Retain || isLocked || s.Increments(b.ID) > 0: //mutant:scheduled-backup-destroyed
		return s.retainBackup(&b, m)
	}
	return c.destroy(s, 0, m)
}

// destroy ignores what protects a scheduled backup. It may owe the nth operation of this entry.
func (c DeleteVolumeBackup) destroy(s *State, n int, m Meta) error {
	b, ok := s.VolumeBackup(c.ID)
	if !ok {
		return noBackup(c.ID)
	}
	jobs := s.JobsOf(c.ID)
	cancelsCreation := c.Force && !c.Forget && b.Status == StatusCreating
	switch {
	case len(jobs) > 0 && !cancelsCreation: //mutant:backup-deleted-during-a-restore
		return backupStatusRefusal(&b, "available", "error")
	case s.Increments(b.ID) > 0: //mutant:parent-backup-deleted
		return hasIncrements(b.ID)
	}

	// The end of the cancelled job repeats this command, see endJob.
	if len(jobs) > 0 {
		creation := &jobs[0]
		creation.Job.Cancelled = true
		creation.Job.Discard = true
		s.replaceOperation(creation)
		return nil
	}
	if c.Forget || !b.Stored {
		s.retainKeyOfForgotten(&b, m)
		s.dropBackup(&b)
		return nil
	}

	if err := s.refuseForeignDeletion(&b); err != nil {
		return err
	}

	// A member deletes the data. It also closes a leftover job, which could disconnect another job on the volume.
	if b.Remains != "" && s.workedOn(b.VolumeID) {
		return refuseField(ErrConflict, SourceBeingCopied, "volume_id", b.VolumeID)
	}
	op, err := s.storeOperation(OpDeleteBackup, &b)
	if err != nil {
		return err
	}
	b.Status = StatusDeleting
	b.WasWhole = s.has(protectsBackups) && (b.Whole || b.WasWhole)
	b.Whole = false
	b.Problem = nil
	s.putBackup(&b, m)
	s.oweNth(op, n, m)
	return nil
}

// endBackupDeletion drops a backup, or leaves it in error as Cinder does.
func (s *State) endBackupDeletion(op *Operation, failure *Refusal, m Meta) {
	b, ok := deref(s.backups.Get(op.Job.BackupID))
	if !ok {
		return
	}
	if failure == nil {
		s.dropBackup(&b)
		return
	}
	b.Status = StatusError
	b.Problem = refuse(ErrConflict, DeletionFailed).because(failure)
	s.putBackup(&b, m)
}

func (s *State) dropBackup(b *VolumeBackup) {
	s.tellGone(ofBackup, b.ID)
	s.cancelChange(ChangePurgeBackup, b.ID)
	s.removeBackup(b)
	s.queueSpareOfDropped(b)
}
