package fsm

import "cmp"

// checkSource rejects a new volume whose source cannot be copied. The source must exist,
// be complete, fit into the volume and belong to the same cluster.
func (s *State) checkSource(v *Volume) error {
	from := v.SourceVolumeID
	if v.SnapshotID != "" {
		sn, ok := s.VisibleSnapshot(v.SnapshotID)
		if !ok {
			return noSnapshot(v.SnapshotID)
		}
		if err := sn.CheckSource(); err != nil {
			return err
		}
		if v.Size < sn.Size {
			return refuseField(ErrInvalid, SmallerThanSnapshot, "size", v.Size, sn.Size)
		}
		from = sn.VolumeID
	}
	if from == "" {
		return nil
	}
	return s.checkOriginal(v, from)
}

// checkOriginal checks the source of a new volume: the volume that it clones, or whose snapshot it copies.
func (s *State) checkOriginal(v *Volume, from string) error {
	source, ok := s.Volume(from)
	if !ok {
		return noVolume(from)
	}

	if err := s.refuseFor(from, ConditionUnconfirmedOwner); err != nil {
		return err
	}
	if source.ClusterName() != v.ClusterName() {
		return refuseField(ErrConflict, VolumeOfAnotherCluster, "source_volid", from, v.ClusterName())
	}
	if v.KeyID+source.KeyID != "" && !s.EncryptionOf(v.VolumeType).Like(s.EncryptionOf(source.VolumeType)) {
		return refuseField(ErrConflict, EncryptionDiffers, "source_volid", from)
	}

	err := s.refuseUse(from, UseCopySnapshots)
	if v.SnapshotID == "" {
		err = cmp.Or(s.checkClone(source), s.refuseUse(from, UseCopy), v.checkSourceSize(&source))
	}
	if err != nil {
		return err
	}

	// The new volume must be created at the site that has its source.
	if made, _ := s.derive(v); made.Site != source.Site {
		return refuseField(ErrConflict, CopyAtAnotherSite, "source_volid", from, source.Site, made.Site)
	}
	return nil
}

// CheckSource returns an error if no volume can be created from the snapshot in its
// current state.
func (sn *Snapshot) CheckSource() error {
	if sn.Status == StatusAvailable {
		return sn.refuseUnadopted()
	}
	return refuseField(ErrConflict, SnapshotNotAvailable, "snapshot_id", sn.Status).allowing(string(StatusAvailable))
}

// CheckSource returns an error if the volume cannot be cloned in its current state.
func (v *Volume) CheckSource() error {
	if v.Status == StatusAvailable || v.Status == StatusInUse {
		return v.refuseUnadopted()
	}
	return refuseField(ErrConflict, SourceNotAvailable, "source_volid", v.Status).allowing(string(StatusAvailable), string(StatusInUse))
}

func (v *Volume) checkSourceSize(source *Volume) error {
	if v.Size < source.Size {
		return refuseField(ErrInvalid, SmallerThanSource, "size", v.Size, source.Size)
	}
	return nil
}
