package fsm

// An image, a snapshot or a backup overwrites a volume. Unlike other driver calls, that leaves a mixture if
// it stops half-way, and destroys data if it is repeated after its end.

// beginOverwrite owes a reimage, a revert or a restore, unless something still needs the present data.
func (s *State) beginOverwrite(v *Volume, op *Operation, m Meta) error {
	_, lost := s.lostAt(v)
	switch {
	case lost:
		return refuseField(ErrConflict, VolumeLost, "volume_id", v.ID)
	case v.unmade():
		return refuseField(ErrConflict, VolumeNotCreated, "volume_id", v.ID)
	case s.workedOn(v.ID), s.oldCloned(v.ID): //mutant:overwritten-while-copied
		return s.heldRefusal("volume_id", v.ID)
	}
	v.Partial = true
	if err := s.begin(v, op, m); err != nil {
		return err
	}
	s.noteWriteAccess(v.ID)
	s.outdatePoints(v.ID)
	return nil
}

// endOverwrite ends one of the three, or the copy of a migration. None is harmless, or a client that waits would take
// the old data for the new.
func endOverwrite(e *ending) {
	if e.why != nil {
		return
	}
	formerKey := e.v.KeyID
	e.v.Status = StatusReserved
	e.v.Partial = false
	e.replaceKey(e.v, e.op.KeyID, KeyDataReplaced, e.m)
	e.followAttachments(e.v)
	e.forgetFailure(e.v.ID, "")
	if e.op.Image.ID != "" {
		e.v.ImageMetadata, e.v.Bootable = e.op.ImageMetadata, true
	} else if sn, ok := e.snapshots.Get(e.op.SnapshotID); ok {
		e.v.followImage(sn.ImageMetadata)
		e.replaceKey(e.v, sn.KeyID, KeyDataReplaced, e.m)
	}

	// A replica may have the earlier data, or a mixture.
	causes := map[OperationKind]DivergenceCauses{OpRestoreVolume: CauseRestore, OpReimageVolume: CauseReimage, OpRevertVolume: CauseRevert}[e.op.Kind]
	if e.v.KeyID != formerKey {
		causes |= CauseNewKey
	}
	e.noteChange(e.v, causes, e.m) //mutant:overwrite-ignores-the-replica
}
