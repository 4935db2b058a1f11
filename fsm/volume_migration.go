package fsm

import (
	"iter"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Migration moves a volume to another backend, pool or encryption. A volume with [RoleCopy] is created
// and filled there. Then one entry swaps what the two records say about the storage, and the
// other record is deleted with the source. Until that entry, only the source counts (G21).
//
// volume_migration_states.go has the state table, and the rule for deleting the source.
type Migration struct {
	ID       uint64         `cbor:"1,keyasint"` // log index of the request; names its job
	VolumeID string         `cbor:"2,keyasint"`
	CopyID   string         `cbor:"3,keyasint"` // the record of the copy; after the switch, that of the source
	From     MigrationEnd   `cbor:"4,keyasint"`
	To       MigrationEnd   `cbor:"5,keyasint"`
	Phase    MigrationPhase `cbor:"6,keyasint"`
	BeganAt  Time           `cbor:"7,keyasint,omitempty"`
	PhaseAt  Time           `cbor:"8,keyasint,omitempty"`

	Loan uint64 `cbor:"9,keyasint,omitempty"`  // id of the operation that keeps the source open
	Work uint64 `cbor:"10,keyasint,omitempty"` // id of this phase's operation at the destination
	Done bool   `cbor:"11,keyasint,omitempty"` // the work of this phase has succeeded

	Problem   *Refusal `cbor:"12,keyasint,omitempty"` // why it ends without the switch, or keeps the source after it
	Bandwidth int64    `cbor:"13,keyasint,omitempty"` // see [Job]
	Switched  bool     `cbor:"14,keyasint,omitempty"` // the volume uses the destination's storage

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

// The phases of a migration.
const (
	MigrationCreating    MigrationPhase = "creating"    // a member creates the copy, which then waits for a free slot
	MigrationLending     MigrationPhase = "lending"     // a member opens the source for reading
	MigrationCopying     MigrationPhase = "copying"     // a member at the destination copies and verifies the data
	MigrationSwapping    MigrationPhase = "swapping"    // Nova copies an attached volume
	MigrationReplicating MigrationPhase = "replicating" // a member waits for the replica of the complete copy
)

// Cinder's values of a volume's migration status. Nova reads the first.
const (
	migrating       = "migrating"
	migrated        = "success"
	migrationFailed = "error"
)

const (
	// maxMigrations limits unfinished migrations, because the leader checks all of them after each entry.
	maxMigrations = 256
	// MigrationsAtOnce is how many migrations may copy from one cluster, and how many to it.
	MigrationsAtOnce = 4
)

type migrationTable struct {
	migrations tree.Map[string, *Migration] // by volume
}

func (t *migrationTable) copyFrom(s *State) { t.migrations = tree.Copy(s.migrations) }

func (t *migrationTable) sections(s *State) []section {
	return []section{sectionOf(46, t.migrations, s.putMigration)}
}

// Migration returns the unfinished migration of a volume.
func (s *State) Migration(volume string) (Migration, bool) { return deref(s.migrations.Get(volume)) }

// Migrations yields the unfinished migrations, by volume.
func (s *State) Migrations() iter.Seq[Migration] { return tree.Values(s.migrations) }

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
