package fsm

import "cmp"

// MigrateVolume begins a [Migration]. The volume must have no snapshots, and be in no group.
type MigrateVolume struct {
	ID     string `cbor:"1,keyasint"`
	CopyID string `cbor:"2,keyasint"`           // a new UUID, by which the storage will know the volume
	Type   string `cbor:"3,keyasint,omitempty"` // name of a new type
	KeyID  string `cbor:"4,keyasint,omitempty"` // a new key, if that type has another encryption

	Host    string   `cbor:"5,keyasint"` // a member at the destination
	Pool    string   `cbor:"6,keyasint,omitempty"`
	Choices []Choice `cbor:"7,keyasint,omitempty" items:"64"` // as in [CreateVolume]
}

func (c MigrateVolume) apply(s *State, m Meta) error {
	v, seen, err := s.editVolume(c.ID) // seen also has the effects of failovers that are not written yet
	if err != nil {
		return err
	}
	if err := cmp.Or(s.CheckMigration(&seen, c.Type), s.refuseLosingPoints(v.ID)); err != nil {
		return err
	}
	dest, err := c.newCopy(s, v, m)
	if err != nil {
		return err
	}
	mg := &Migration{
		ID:       m.Index,
		VolumeID: v.ID,
		CopyID:   dest.ID,
		From:     s.migrationEndOf(v),
		To:       s.migrationEndOf(dest),
		BeganAt:  m.At,
	}

	// A retype reserves quota of the new type now, so that the switch cannot exceed it.
	status := StatusMaintenance
	if dest.VolumeType != v.VolumeType {
		mg.Reserved, err = s.checkTypeQuota(v, dest.VolumeType)
		if err != nil {
			return err
		}
		mg.Type = dest.VolumeType
		mg.ProjectID = v.ProjectID
		status = StatusRetyping
	}

	// An attached volume stays in use. A detached one gets a status that prevents attachments.
	if attachments := s.Attachments(v.ID); len(attachments) > 0 {
		mg.Server = attachments[0].Instance
		mg.Attachment = attachments[0].ID
	} else {
		v.Status = status
		v.Nominal = s.nominal(status)
	}
	v.MigrationStatus = migrating
	s.noteEnd(&Operation{Kind: OpReceiveVolume, VolumeID: v.ID}, nil, m) // clears the failure of an earlier request
	s.putVolume(v, m)

	s.addVolume(dest)
	mg.setPhase(MigrationCreating, m)
	mg.Work = s.startMigrationOperation(mg, OpCreateVolume, dest.ID, m)
	s.putMigration(mg)
	return nil
}

// CheckMigration returns why a volume, as [State.Volume] returned it, cannot migrate now. The new type may be empty.
func (s *State) CheckMigration(v *Volume, volumeType string) error {
	t, known := s.TypeNamed(cmp.Or(volumeType, v.VolumeType, DefaultTypeName))
	_, alreadyMigrating := s.migrations.Get(v.ID)
	snapshots, _ := s.snapshotsIn(v.ID)
	cl, _ := s.Cluster(v.ClusterName())

	switch {
	case !known:
		return refuseField(ErrNotFound, VolumeTypeNotFound, "new_type", volumeType)
	case alreadyMigrating, v.Role != "":
		return refuseField(ErrConflict, VolumeMigrating, "volume_id", v.ID)
	case v.Status != StatusAvailable && v.Status != StatusInUse:
		return statusRefusal(v.Status, StatusAvailable, StatusInUse)
	case v.GroupID != "":
		return inGroup(v)
	case len(snapshots) > 0: //mutant:migration-drops-snapshots
		return refuseField(ErrConflict, MigrationOfSnapshots, "volume_id", v.ID)
	case s.workedOn(v.ID):
		return s.heldRefusal("volume_id", v.ID)
	case s.migrations.Len() >= maxMigrations:
		return refuse(ErrConflict, TooManyMigrations, maxMigrations)
	}

	return cmp.Or(
		v.refuseUnadopted(),
		s.refuseUse(v.ID, UseChange),
		s.serves(&cl),
		s.CheckClusterCanMigrate(cl.Name),
		s.checkSwap(v, &t),
		s.checkSize(t.Name, v.Size),
	)
}

// CheckClusterCanMigrate returns an error unless a cluster can be the source or the destination of a migration.
func (s *State) CheckClusterCanMigrate(cluster string) error {
	if able, _ := s.Abilities(cluster); !able.Blocks || !able.NameID {
		return refuseField(ErrConflict, MigrationUnsupported, "cluster", cluster)
	}
	return nil
}

// newCopy returns the record of the destination volume, without storing it.
func (c MigrateVolume) newCopy(s *State, v *Volume, m Meta) (*Volume, error) {
	dest := &Volume{
		ID: c.CopyID, Name: v.Name, Size: v.Size, Metadata: v.Metadata, Host: c.Host, Pool: c.Pool,
		VolumeType: v.VolumeType, Replicated: v.Replicated, Multiattach: v.Multiattach, KeyID: v.KeyID,
	}

	// A new type may change the replication and the encryption.
	if t, retypes := s.TypeNamed(c.Type); retypes {
		dest.VolumeType = t.Name
		dest.Replicated = t.Replicated()
		dest.Multiattach = t.Multiattach()
		if !t.Encryption.Like(s.EncryptionOf(v.VolumeType)) {
			dest.KeyID = c.KeyID
			if err := cmp.Or(s.refuseForeignCipher(t.Name), s.refuseForeignCipher(v.VolumeType)); err != nil {
				return nil, err
			}
		}
	}
	if v.KeyID == "" && dest.KeyID != "" {
		if err := s.checkQuotaForHeader(v, dest.VolumeType); err != nil {
			return nil, err
		}
	}

	// Place and admit the copy like any new volume.
	if refusal := s.choose(dest, c.Choices); refusal != nil {
		return nil, refusal
	}
	if _, taken := s.VolumeStoredAs(dest.ID); taken { // by an earlier try of the request
		return nil, refuseField(ErrExists, VolumeExists, "id", dest.ID)
	}
	if err := cmp.Or(dest.checkNew(), s.admitVolume(dest, m)); err != nil {
		return nil, err
	}
	if dest.Replicated && len(s.Targets(dest.ClusterName())) == 0 {
		return nil, refuseField(ErrConflict, NoReplicationTarget, "new_type", dest.VolumeType, dest.ClusterName())
	}
	dest.Role = RoleCopy
	dest.MigrationStatus = copyStatusPrefix + v.ID
	return dest, s.CheckClusterCanMigrate(dest.ClusterName())
}

func (s *State) migrationEndOf(v *Volume) MigrationEnd {
	cl, _ := s.Cluster(v.ClusterName())
	return MigrationEnd{Cluster: cl.Name, SiteEpoch: cl.SiteEpoch}
}
