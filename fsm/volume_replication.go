package fsm

// A volume type only requests replication. Some arrays mirror every volume whatever its type, and some
// drivers read extra specs of their own. So, as in Cinder, a driver's answer overrides the type.

// applyReplicaAnswer records whether the driver has given a replica to a new or retyped volume. Without
// an answer, the record stays as it is. The caller sets BackendID, and stores the volume.
func (s *State) applyReplicaAnswer(v *Volume, hasReplica *bool) {
	switch {
	case hasReplica == nil:
	case v.Role == RoleCache: // each site keeps its own cache
	case s.replicaGroup(v) != nil: // the replica is created when the group's replication is enabled
	default:
		v.Replicated = *hasReplica && s.hasTargets(v.ClusterName())
	}
}

// CorrectReplication records an operator's word on whether the storage replicates a volume. It calls no driver.
type CorrectReplication struct {
	ID         string `cbor:"1,keyasint"`
	Replicated bool   `cbor:"2,keyasint,omitempty"`
}

func (c CorrectReplication) apply(s *State, m Meta) error {
	v, seen, err := s.editVolume(c.ID)
	if err != nil || v.Replicated == c.Replicated {
		return err
	}
	if err := c.check(s, v); err != nil {
		return err
	}

	oldSite, oldEpoch := s.reach(v)
	v.Replicated = c.Replicated
	v.FailedEpoch = 0
	v.BackendID = ""
	if !v.Replicated {
		v.BackendID = seen.Site
	}
	s.putVolume(v, m)
	s.restartVerification(v.ID, m)
	s.keepConnections(v, oldSite, oldEpoch)
	return nil
}

// keepConnections follows a change of a volume's record that has moved no data. The epoch of a connection depends
// on whether the volume is replicated, and with which group. A current connection must stay current.
func (s *State) keepConnections(v *Volume, oldSite string, oldEpoch uint64) {
	_, newEpoch := s.reach(v)
	for _, a := range s.Attachments(v.ID) {
		if a.Site == oldSite && a.SiteEpoch == oldEpoch {
			a.SiteEpoch = newEpoch
		}
		if a.Export.Site == oldSite && a.Export.SiteEpoch == oldEpoch {
			a.Export.SiteEpoch = newEpoch
		}
		s.putAttachment(&a)
	}
}

func (c CorrectReplication) check(s *State, v *Volume) error {
	cl, placed := s.clusters.Get(v.ClusterName())
	group, grouped := s.groups.Get(v.GroupID)
	_, lost := s.derive(v)
	switch {
	case v.busy():
		return refuseField(ErrConflict, VolumeBusy, "volume_id", v.ID)
	case !placed || v.unmade():
		return refuseField(ErrConflict, VolumeNotCreated, "volume_id", v.ID)
	case lost: // no driver has promoted the volume, so the active site may have older data or none (G17)
		return refuseField(ErrConflict, VolumeLost, "volume_id", v.ID)
	case grouped && group.Replicated:
		return refuseField(ErrConflict, ReplicatedByGroup, "volume_id", v.ID, group.ID)
	case c.Replicated && !s.hasTargets(cl.Name):
		return refuseField(ErrConflict, NoReplicationTarget, "volume_id", v.ID, cl.Name)
	}
	if err := s.refuseUse(v.ID, UseAdminister); err != nil {
		return err
	}
	return s.serves(cl)
}
