package fsm

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// VolumeBackup is a copy of a volume in a [BackupStore], with the meanings of Cinder's fields. It
// outlives its volume and its cluster. A [Backup] is a copy of the state instead.
type VolumeBackup struct {
	ID          string       `cbor:"1,keyasint"`
	VolumeID    string       `cbor:"2,keyasint,omitempty"`
	SnapshotID  string       `cbor:"3,keyasint,omitempty"`
	ParentID    string       `cbor:"4,keyasint,omitempty"` // of an incremental backup
	ProjectID   string       `cbor:"5,keyasint,omitempty"`
	UserID      string       `cbor:"6,keyasint,omitempty"`
	Name        string       `cbor:"7,keyasint,omitempty"`
	Description string       `cbor:"8,keyasint,omitempty"`
	Metadata    []KeyValue   `cbor:"9,keyasint,omitempty"`
	Status      VolumeStatus `cbor:"10,keyasint,omitempty"` // restoring is derived
	Problem     *Refusal     `cbor:"11,keyasint,omitempty"` // why it is in error, or see [ReportBackup]
	Size        int64        `cbor:"12,keyasint,omitempty"` // GiB
	Zone        string       `cbor:"13,keyasint,omitempty"`
	DataAt      Time         `cbor:"14,keyasint,omitempty"` // when the volume had these data
	CreatedAt   Time         `cbor:"15,keyasint,omitempty"`
	UpdatedAt   Time         `cbor:"16,keyasint,omitempty"`
	Index       uint64       `cbor:"17,keyasint,omitempty"` // log index of its creation, see nextIn

	Store     string `cbor:"18,keyasint,omitempty"` // empty after an import from Cinder, see [State.StoreOf]
	Service   string `cbor:"19,keyasint,omitempty"` // see [BackupStore]
	Account   string `cbor:"20,keyasint,omitempty"` // the project whose store account holds it, if not ProjectID
	Container string `cbor:"21,keyasint,omitempty"`
	Key       string `cbor:"22,keyasint,omitempty"` // Cinder's service_metadata
	Objects   int    `cbor:"23,keyasint,omitempty"`
	Stored    bool   `cbor:"24,keyasint,omitempty"` // the store may have a part of it, which its deletion removes
	Whole     bool   `cbor:"25,keyasint,omitempty"` // the store has all of it; required for the status available

	// Imported says that the record comes from [ImportVolumeBackup], so another deployment may have it too.
	Imported bool `cbor:"30,keyasint,omitempty" json:",omitempty" since:"5"`

	// Remains is the driver's note of a job that was not closed. The backup's deletion closes it.
	Remains string `cbor:"26,keyasint,omitempty" bytes:"16384"`

	// Only the backup of an encrypted volume has these. Its type may be unknown.
	KeyID  string `cbor:"27,keyasint,omitempty"`
	TypeID string `cbor:"28,keyasint,omitempty"`

	// Schedule names the [BackupSchedule] that has made the backup. It is empty if a user has.
	Schedule string `cbor:"41,keyasint,omitempty" json:",omitempty" since:"5"`

	// SuccessorID is the volume that replaces the lost VolumeID of an imported, scheduled backup.
	SuccessorID string `cbor:"42,keyasint,omitempty" json:",omitempty" since:"5"`

	// Position orders the data of a volume's backups, see [State.BackupPosition]. OwnerID is the project that
	// owned these data. It is empty for a scheduled backup, and if it is unknown.
	Position LogPosition `cbor:"43,keyasint,omitzero" json:",omitzero" since:"6"`
	OwnerID  string      `cbor:"44,keyasint,omitempty" json:",omitempty" since:"6"`

	DeletedAt Time `cbor:"45,keyasint,omitempty" json:",omitempty" since:"6"` // see [VolumeBackup.Retained]
	CheckedAt Time `cbor:"46,keyasint,omitempty" json:",omitempty" since:"6"` // when its store was last seen to have the chain
	WasWhole  bool `cbor:"47,keyasint,omitempty" json:",omitempty" since:"6"` // before its deletion began, which the store may refuse

	// The readings of the retention clock when the record was made, and when it last became Orphaned.
	CreatedOnClock  time.Duration `cbor:"48,keyasint,omitempty" json:",omitempty" since:"6"`
	OrphanedOnClock time.Duration `cbor:"49,keyasint,omitempty" json:",omitempty" since:"6"`
	Orphaned        bool          `cbor:"50,keyasint,omitempty" json:",omitempty" since:"6"` // its expiry by age has begun
}

// BackupUsage is what the backups of a project count for its quota.
type BackupUsage struct{ Backups, Gigabytes int64 }

type backupTable struct {
	backups     tree.Map[string, *VolumeBackup]
	backupOrder tree.Map[uint64, string]
	backupsOf   tree.Map[string, volumeBackups] // by volume
	inheritedBy tree.Map[string, string]        // successor id/backup id -> backup id
	increments  tree.Map[string, uint64]        // backup id -> number of its children
	backupUsage tree.Map[string, BackupUsage]
	restores    tree.Map[string, *VolumeRestore] // by volume

	retainedIncrements tree.Map[string, uint64] // backup id -> number of its retained children
	sparedKeys         tree.Map[uint64, string] // Index -> KeyID of each backup with a spare key
	backupsByProject   projectIndex
}

func (t *backupTable) copyFrom(s *State) {
	t.backups = tree.Copy(s.backups)
	t.backupOrder = tree.Copy(s.backupOrder)
	t.backupsOf = tree.Copy(s.backupsOf)
	t.sparedKeys = tree.Copy(s.sparedKeys)
	t.backupsByProject = copyOfListed(s.backupsByProject)
	t.inheritedBy = tree.Copy(s.inheritedBy)
	t.increments = tree.Copy(s.increments)
	t.retainedIncrements = tree.Copy(s.retainedIncrements)
	t.backupUsage = tree.Copy(s.backupUsage)
	t.restores = tree.Copy(s.restores)
}

func (t *backupTable) sections(s *State) []section {
	return []section{
		sectionOf(44, t.backups, s.addBackup),
		sectionOf(45, t.restores, func(v *VolumeRestore) { t.restores.Set(v.VolumeID, v) }),
	}
}

// VolumeBackup returns a backup of a volume.
func (s *State) VolumeBackup(id string) (VolumeBackup, bool) {
	b, ok := deref(s.backups.Get(id))
	return s.deriveBackup(b), ok
}

func (s *State) deriveBackup(b VolumeBackup) VolumeBackup {
	if b.Status == StatusAvailable && len(s.JobsOf(b.ID)) > 0 {
		b.Status = StatusRestoring
	}
	return b
}

// VolumeBackups yields the backups created before a log index, newest first. A before of zero starts
// with the newest.
func (s *State) VolumeBackups(before uint64) iter.Seq[VolumeBackup] {
	return tree.NewestFirst(s.backupOrder, s.VolumeBackup, before)
}

// BackupsOf returns the backups that any project has of a volume, those with the newest data first.
func (s *State) BackupsOf(volume string) (all []VolumeBackup) {
	of, _ := s.backupsOf.Get(volume)
	for _, stored := range of.all {
		all = append(all, s.deriveBackup(*stored))
	}
	slices.SortFunc(all, func(x, y VolumeBackup) int { return cmp.Compare(y.Index, x.Index) })
	SortNewestFirst(all, func(b *VolumeBackup) (LogPosition, Time) { return s.BackupPosition(b), b.DataAt })
	return all
}

// BackupAge returns the age of a backup's data. The retention clock corrects a timestamp from the future.
func (s *State) BackupAge(b *VolumeBackup, now Time) time.Duration {
	return max(now.Sub(b.DataAt), s.RetentionClock()-b.CreatedOnClock-maxClockStep, 0)
}

// maxChain bounds the backups that one restore reads.
const maxChain = 10000

// BackupChain returns a backup and its ancestors, the full one last. It is empty if one is missing.
func (s *State) BackupChain(id string) (chain []VolumeBackup) {
	for id != "" {
		b, ok := s.VolumeBackup(id)
		if !ok || len(chain) == maxChain {
			return nil
		}
		chain = append(chain, b)
		id = b.ParentID
	}
	return chain
}

// Increments returns how many incremental backups have a backup as their parent.
func (s *State) Increments(id string) uint64 {
	n, _ := s.increments.Get(id)
	return n
}

// BackupUsage returns what the backups of a project count.
func (s *State) BackupUsage(project string) BackupUsage {
	u, _ := s.backupUsage.Get(project)
	return u
}

// Usable reports whether the backup can be restored, and be a parent.
func (b *VolumeBackup) Usable() bool {
	return b.Status == StatusAvailable || b.Status == StatusRestoring
}

func (s *State) addBackup(b *VolumeBackup) {
	s.setBackup(b)
	s.countBackup(b, 1)
}

func (s *State) putBackup(b *VolumeBackup, m Meta) {
	b.UpdatedAt = max(b.UpdatedAt, m.At)
	s.setBackup(b)
}

func (s *State) removeBackup(b *VolumeBackup) {
	if old, existed := s.backups.Delete(b.ID); existed {
		s.unlistBackup(old)
	}
	s.countBackup(b, -1)
}

// countBackup updates the quota usage and the parent's child count. By is 1 or -1.
func (s *State) countBackup(b *VolumeBackup, by int) {
	if b.ParentID != "" {
		add(s.increments, b.ParentID, by)
	}
	if b.ParentID != "" && b.Retained() {
		add(s.retainedIncrements, b.ParentID, by)
	}
	if b.Schedule != "" {
		return
	}
	u := s.BackupUsage(b.ProjectID)
	u.Backups += int64(by)
	u.Gigabytes += int64(by) * b.Size
	if u.Backups == 0 {
		s.backupUsage.Delete(b.ProjectID)
		return
	}
	s.backupUsage.Set(b.ProjectID, u)
}

func noBackup(id string) error {
	return refuseField(ErrNotFound, VolumeBackupNotFound, "backup_id", id)
}

func hasIncrements(id string) error {
	return refuseField(ErrConflict, VolumeBackupHasIncrements, "backup_id", id)
}

func backupStatusRefusal(b *VolumeBackup, allowed ...string) error {
	return refuseField(ErrConflict, VolumeBackupStatusInvalid, "status", b.Status, b.ID).allowing(allowed...)
}
