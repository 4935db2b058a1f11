package fsm

import (
	"cmp"
	"iter"
	"slices"
)

// Migration moves a volume to another backend, pool or encryption. A volume with [RoleCopy] is created
// and filled there. Then one entry swaps what the two records say about the storage, and the
// other record is deleted with the source. Until that entry, only the source counts (G21).
type Migration struct {
	ID       uint64         `cbor:"1,keyasint"` // log index of the request; names its job
	VolumeID string         `cbor:"2,keyasint"`
	CopyID   string         `cbor:"3,keyasint"`
	From     MigrationEnd   `cbor:"4,keyasint"`
	To       MigrationEnd   `cbor:"5,keyasint"`
	Phase    MigrationPhase `cbor:"6,keyasint"`
	BeganAt  Time           `cbor:"7,keyasint,omitempty"`
	PhaseAt  Time           `cbor:"8,keyasint,omitempty"`

	Loan uint64 `cbor:"9,keyasint,omitempty"`  // the operation that reads the source
	Work uint64 `cbor:"10,keyasint,omitempty"` // the operation of this phase at the destination
	Done bool   `cbor:"11,keyasint,omitempty"` // the work of this phase has succeeded

	Problem   *Refusal `cbor:"12,keyasint,omitempty"` // why it ends without the switch, or keeps the source after it
	Bandwidth int64    `cbor:"13,keyasint,omitempty"` // see [Job]
	Switched  bool     `cbor:"14,keyasint,omitempty"`

	// Only a retype has these. The volume's size counts for the new type's quota meanwhile.
	Type      string `cbor:"15,keyasint,omitempty"`
	ProjectID string `cbor:"16,keyasint,omitempty"`
	Reserved  Usage  `cbor:"17,keyasint,omitzero"`

	// Only the migration of an attached volume has these. Nova copies it.
	Server     string `cbor:"18,keyasint,omitempty"`
	Attachment string `cbor:"19,keyasint,omitempty"` // to the source
	Connected  bool   `cbor:"20,keyasint,omitempty"` // the server may have written to the copy
}

// MigrationEnd is the source or the destination of a migration.
type MigrationEnd struct {
	Cluster   string `cbor:"1,keyasint"`
	SiteEpoch uint64 `cbor:"2,keyasint,omitempty"` // of the cluster when the migration began
}

// MigrationPhase says what a migration waits for.
type MigrationPhase string

// The phases. A detached volume switches after the last one. An attached one does when Nova has copied it.
const (
	MigrationCreating    MigrationPhase = "creating" // the copy, and then its turn
	MigrationLending     MigrationPhase = "lending"  // a member opens the source
	MigrationCopying     MigrationPhase = "copying"  // a member at the destination copies and compares
	MigrationSwapping    MigrationPhase = "swapping" // Nova copies
	MigrationReplicating MigrationPhase = "replicating"
)

// Cinder's values of a volume's migration status. Nova reads the first.
const (
	migrating       = "migrating"
	migrated        = "success"
	migrationFailed = "error"
)

const (
	// maxMigrations bounds those that are under way or wait, because the leader looks at all after each entry.
	maxMigrations = 256
	// MigrationsAtOnce is how many migrations may copy from one cluster, and how many to it.
	MigrationsAtOnce = 4
)

type migrationTable struct {
	migrations tree[string, *Migration] // by volume
}

func (t *migrationTable) copyFrom(s *State) { t.migrations = copyOf(s.migrations) }

func (t *migrationTable) sections(s *State) []section {
	return []section{sectionOf(46, t.migrations, s.putMigration)}
}

// Migration returns the unfinished migration of a volume.
func (s *State) Migration(volume string) (Migration, bool) { return deref(s.migrations.Get(volume)) }

// Migrations yields the unfinished migrations, by volume.
func (s *State) Migrations() iter.Seq[Migration] { return values(s.migrations) }

func (s *State) putMigration(mg *Migration) {
	s.dropMigration(mg.VolumeID)
	s.migrations.Set(mg.VolumeID, mg)
	s.count(typeKey(mg.ProjectID, mg.Type), mg.Reserved)
}

func (s *State) dropMigration(volume string) {
	if mg, ok := s.migrations.Delete(volume); ok {
		s.count(typeKey(mg.ProjectID, mg.Type), mg.Reserved.negative())
	}
}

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
	v, seen, err := s.editVolume(c.ID)
	if err := cmp.Or(err, s.CheckMigration(&seen, c.Type)); err != nil {
		return err
	}
	made, err := c.newCopy(s, v, m)
	if err != nil {
		return err
	}
	mg := &Migration{ID: m.Index, VolumeID: v.ID, CopyID: made.ID, From: s.migrationEndOf(v), To: s.migrationEndOf(made), BeganAt: m.At}
	status := StatusMaintenance
	if made.VolumeType != v.VolumeType {
		if mg.Reserved, err = s.checkTypeQuota(v, made.VolumeType); err != nil {
			return err
		}
		mg.Type, mg.ProjectID, status = made.VolumeType, v.ProjectID, StatusRetyping
	}
	if all := s.Attachments(v.ID); len(all) > 0 {
		mg.Server, mg.Attachment = all[0].Instance, all[0].ID
	} else {
		v.Status, v.Nominal = status, s.nominal(status)
	}
	v.MigrationStatus = migrating
	s.noteEnd(&Operation{Kind: OpReceiveVolume, VolumeID: v.ID}, nil, m) // the failure of an earlier request is over
	s.putVolume(v, m)
	s.addVolume(made)
	mg.setPhase(MigrationCreating, m)
	mg.Work = s.startMigrationOperation(mg, OpCreateVolume, made.ID, m)
	s.putMigration(mg)
	return nil
}

// CheckMigration returns why a volume, as [State.Volume] returned it, cannot migrate now. The new type may be empty.
func (s *State) CheckMigration(v *Volume, volumeType string) error {
	t, known := s.TypeNamed(cmp.Or(volumeType, v.VolumeType, DefaultTypeName))
	_, again := s.migrations.Get(v.ID)
	snapshots, _ := s.snapshotsIn(v.ID)
	cl, _ := s.Cluster(v.clusterName())
	switch {
	case !known:
		return refuseField(ErrNotFound, VolumeTypeNotFound, "new_type", volumeType)
	case again, v.Role != "":
		return refuseField(ErrConflict, VolumeMigrating, "volume_id", v.ID)
	case v.Status != StatusAvailable && v.Status != StatusInUse:
		return statusRefusal(v.Status, StatusAvailable, StatusInUse)
	case v.GroupID != "":
		return inGroup(v)
	case len(snapshots) > 0: //mutant:migration-drops-snapshots
		return refuseField(ErrConflict, MigrationOfSnapshots, "volume_id", v.ID)
	case s.workedOn(v.ID):
		return refuseField(ErrConflict, SourceBeingCopied, "volume_id", v.ID)
	case s.migrations.Len() >= maxMigrations:
		return refuse(ErrConflict, TooManyMigrations, maxMigrations)
	}
	return cmp.Or(v.refuseUnadopted(), s.refuseHeld("volume_id", v.ID), s.serves(&cl), s.CheckMigrates(cl.Name), s.checkSwap(v, &t), s.checkSize(t.Name, v.Size))
}

// CheckMigrates returns an error unless a cluster can be an end of a migration.
func (s *State) CheckMigrates(cluster string) error {
	if able, _ := s.Abilities(cluster); !able.Blocks || !able.NameID {
		return refuseField(ErrConflict, MigrationUnsupported, "cluster", cluster)
	}
	return nil
}

// newCopy returns the first record of the copy.
func (c MigrateVolume) newCopy(s *State, v *Volume, m Meta) (*Volume, error) {
	made := &Volume{
		ID: c.CopyID, Name: v.Name, Size: v.Size, Metadata: v.Metadata, Host: c.Host, Pool: c.Pool,
		VolumeType: v.VolumeType, Replicated: v.Replicated, Multiattach: v.Multiattach, KeyID: v.KeyID,
	}
	if t, retypes := s.TypeNamed(c.Type); retypes {
		made.VolumeType, made.Replicated, made.Multiattach = t.Name, t.Replicated(), t.Multiattach()
		if !t.Encryption.Like(s.EncryptionOf(v.VolumeType)) {
			made.KeyID = c.KeyID
			if err := cmp.Or(s.refuseForeignCipher(t.Name), s.refuseForeignCipher(v.VolumeType)); err != nil {
				return nil, err
			}
		}
	}
	if v.KeyID == "" && made.KeyID != "" {
		if err := s.checkRoomForHeader(v, made.VolumeType); err != nil {
			return nil, err
		}
	}
	if full := s.choose(made, c.Choices); full != nil {
		return nil, full
	}
	if _, taken := s.VolumeStoredAs(made.ID); taken { // by an earlier try of the request
		return nil, refuseField(ErrExists, VolumeExists, "id", made.ID)
	}
	if err := cmp.Or(made.checkNew(), s.admitVolume(made, m)); err != nil {
		return nil, err
	}
	if made.Replicated && len(s.Targets(made.clusterName())) == 0 {
		return nil, refuseField(ErrConflict, NoReplicationTarget, "new_type", made.VolumeType, made.clusterName())
	}
	made.Role, made.MigrationStatus = RoleCopy, copyStatusPrefix+v.ID
	return made, s.CheckMigrates(made.clusterName())
}

func (s *State) migrationEndOf(v *Volume) MigrationEnd {
	cl, _ := s.Cluster(v.clusterName())
	return MigrationEnd{Cluster: cl.Name, SiteEpoch: cl.SiteEpoch}
}

// refuseMigrating rejects work on a volume that is about to leave its storage, or that is not a user's.
func (s *State) refuseMigrating(v *Volume) error {
	if mg, ok := s.migrations.Get(v.ID); ok && !mg.Switched || v.Role != "" { //mutant:volume-changed-while-it-migrates
		return refuseField(ErrConflict, VolumeMigrating, "volume_id", v.ID)
	}
	return nil
}

// steerMigration is [SteerJob] for a migration.
func (c SteerJob) steerMigration(s *State, mg Migration) error {
	if c.Cancel && mg.Connected && !mg.Switched {
		return refuseField(ErrConflict, NovaIsCopying, "job", mg.ID, mg.VolumeID)
	}
	if mg.Bandwidth = *cmp.Or(c.Bandwidth, &mg.Bandwidth); c.Cancel {
		mg.Problem = cmp.Or(mg.Problem, refuse(ErrConflict, MigrationCancelled))
	}
	mg.editJobs(s, func(j *Job) { j.Bandwidth = mg.Bandwidth })
	return nil
}

// abandonMigrations ends those of a state that lacks the end of its log. Any of them may have switched
// there, so each keeps both sides.
func (s *State) abandonMigrations(m Meta) {
	for _, mg := range slices.Collect(s.Migrations()) {
		if op, ok := s.Operation(mg.Work); ok {
			s.abandonOperation(&op, m)
		}
		mg.Problem, mg.Connected = refuse(ErrConflict, OperationAbandoned), true //mutant:recovery-deletes-the-copy
		mg.finish(s, m)
	}
}
