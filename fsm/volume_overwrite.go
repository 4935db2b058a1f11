package fsm

import "slices"

// An image or a snapshot overwrites a volume. Unlike other driver calls, that leaves a mixture if
// it stops half-way, and destroys data if it is repeated after its end.

// beginOverwrite owes a reimage or a revert, unless something still needs the present data.
func (s *State) beginOverwrite(v *Volume, status VolumeStatus, op *Operation, m Meta) error {
	_, lost := s.lostAt(v)
	switch {
	case lost:
		return refuseField(ErrConflict, VolumeLost, "volume_id", v.ID)
	case v.unmade():
		return refuseField(ErrConflict, VolumeNotCreated, "volume_id", v.ID)
	case s.beingRead(v.ID): //mutant:overwritten-while-copied
		return refuseField(ErrConflict, SourceBeingCopied, "volume_id", v.ID)
	}
	v.Copying, v.Partial = true, true
	return s.begin(v, status, op, m)
}

// beingRead reports whether a member owes a clone of a volume, or work on one of its snapshots.
func (s *State) beingRead(volume string) bool {
	for op := range values(s.operations) {
		made := []string{op.VolumeID}
		if op.Kind == OpCreateGroup {
			made = s.GroupVolumes(op.GroupID)
		}
		for _, id := range made {
			if v, _ := s.stored(id); v.SourceVolumeID == volume && v.Status == StatusCreating {
				return true
			}
		}
		if slices.Contains(s.worksOn(&op), volume) {
			return true
		}
	}
	return false
}

// endOverwrite ends a reimage or a revert. Every failure leads to an error, or a client that waits
// would take the old data for the new.
func (c EndOperation) endOverwrite(s *State, op *Operation, v *Volume) {
	if c.Error != "" {
		v.Status = StatusError //mutant:half-overwritten-looks-whole
		return
	}
	v.Status, v.Partial = StatusReserved, false
	s.followAttachments(v)
	s.forgetFailure(v.ID, "")
	if op.Kind == OpReimageVolume {
		v.ImageMetadata, v.Bootable = op.ImageMetadata, true
	} else if sn, ok := s.snapshots.Get(op.SnapshotID); ok {
		v.followImage(sn.ImageMetadata)
	}
}

// abandonCopies fails the copies that a recovered state owes. They may have ended in the part of
// the log that is lost, and servers may have written to the volumes since.
func (s *State) abandonCopies(m Meta) {
	for _, op := range slices.Collect(values(s.operations)) {
		if op.Image.ID != "" || op.Kind == OpRevertVolume {
			s.abandonOperation(&op, m)
		}
	}
}
