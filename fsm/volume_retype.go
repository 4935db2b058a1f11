package fsm

import "errors"

// RetypeVolume changes the type of a volume and leaves the volume where it is.
type RetypeVolume struct {
	ID   string `cbor:"1,keyasint"`
	Type string `cbor:"2,keyasint"` // id or name of the new type
	Host string `cbor:"3,keyasint,omitempty"`

	// CopyID allows a migration within the pool, if the driver cannot change the volume in place.
	CopyID string `cbor:"4,keyasint,omitempty" json:",omitempty" since:"4"`
}

func (c RetypeVolume) apply(s *State, m Meta) error {
	v, seen, err := s.editVolume(c.ID)
	if err != nil {
		return err
	}
	t, ok := s.TypeNamed(c.Type)
	if !ok {
		return refuseField(ErrNotFound, VolumeTypeNotFound, "new_type", c.Type)
	}

	if t.Multiattach() != v.Multiattach && seen.Status != StatusAvailable && s.has(retypesMultiattach) { //mutant:multiattach-changed-in-use
		return refuseField(ErrConflict, MultiattachFixed, "multiattach", seen.Status).allowing(string(StatusAvailable))
	}
	if seen.busy() || seen.Status != StatusAvailable && seen.Status != StatusInUse {
		return statusRefusal(seen.Status, StatusAvailable, StatusInUse)
	}
	if s.hasType(v, &t) {
		return refuseField(ErrConflict, VolumeTypeUnchanged, "new_type", c.Type, v.ID, t.Name)
	}
	if t.Replicated() && len(s.Targets(v.ClusterName())) == 0 {
		return refuseField(ErrConflict, NoReplicationTarget, "new_type", c.Type, v.ClusterName())
	}
	if err := s.refuseStranding(v.ClusterName(), t.Name); err != nil && !t.Replicated() {
		return err
	}

	snapshots, busy := s.snapshotsIn(v.ID)
	switch {
	case s.unlessReplayingOldLog(v.refuseUnadopted()) != nil:
		return v.refuseUnadopted()
	case !t.Encryption.Like(s.EncryptionOf(v.VolumeType)):
		return refuseField(ErrConflict, EncryptionDiffers, "new_type", t.Name)
	case v.GroupID != "":
		return inGroup(v)
	case busy:
		return refuseField(ErrConflict, SnapshotBusy, "volume_id", v.ID)
	case len(snapshots) > maxCascade:
		return refuseField(ErrTooLarge, TooManySnapshots, "volume_id", v.ID, maxCascade)
	}

	// The operation reserves quota of the new type until it ends.
	reserved, err := s.checkTypeQuota(v, t.Name)
	if err != nil {
		return err
	}
	if cl, ok := s.clusters.Get(v.ClusterName()); ok {
		if err := cl.enabled(); err != nil {
			return err
		}
	}

	return s.begin(v, &Operation{
		Kind: OpRetypeVolume, Host: s.ownerFor(v, c.Host), Snapshots: snapshots, Reserved: reserved, VolumeType: t.Name, Replicated: t.Replicated(), Multiattach: t.Multiattach(),
		CopyID: c.CopyID,
	}, m)
}

// hasType reports whether a volume has a type already. A survey may have found that the storage
// does not replicate it as the type says.
func (s *State) hasType(v *Volume, t *VolumeType) bool {
	return t.Name == v.VolumeType && (t.Replicated() == v.Replicated || !s.has(recordsSites))
}

// retype gives a volume another type, and moves its usage there. The caller stores the volume.
func (s *State) retype(v *Volume, name string) {
	s.eachUse(v, func(project string, u Usage) {
		s.count(typeKey(project, v.VolumeType), u.negative())
		s.count(typeKey(project, name), u)
	})
	v.VolumeType = intern(name)
}

func endRetype(e *ending) {
	if e.why == nil {
		wasReplicated := e.v.Replicated
		oldSite, oldEpoch := e.reach(e.v)
		before := *e.v

		e.retype(e.v, e.op.VolumeType)
		e.passSchedules(&before, e.v)
		if !e.v.Replicated {
			e.skipFailoverMessages(e.v, e.m.At)
			e.restartVerification(e.v.ID, e.m)
		}

		e.v.Replicated, e.v.Multiattach, e.v.BackendID = e.op.Replicated, e.op.Multiattach, ""
		e.recordDataLocation()
		if e.has(keepsConnections) {
			e.keepConnections(e.v, oldSite, oldEpoch)
		}

		if !wasReplicated {
			e.noteFirstCopy(e.v, e.m)
		} else if !e.v.Replicated {
			e.noteFormerReplica(e.v, e.m)
		}

		// The driver has deleted its snapshots of points, and a later retype would not bring them back.
		if !e.v.Replicated { //mutant:retype-back-revives-points
			e.replaceInPoints(e.v.ID, "")
		}
	}

	e.followAttachments(e.v)
}

// retypeByMigration begins a migration for a retype that the driver cannot do in place.
func (s *State) retypeByMigration(op *Operation, m Meta) {
	v, _ := s.stored(op.VolumeID)
	why, _ := errors.AsType[*Refusal](MigrateVolume{ID: v.ID, CopyID: op.CopyID, Type: op.VolumeType, Host: op.Host, Pool: v.PoolName()}.apply(s, m))
	s.noteEnd(op, why, m)
}
