package backupstore

import (
	"context"
	"errors"
	"time"
)

// Store keeps volume backups in one of Cinder's formats. Any member may repeat or continue
// a call. An error of [driverhost.RetryAfter] says that the store is unavailable, and any other fails the job. A request
// that makes no progress must end with an error. Errors of the [Disk] are wrapped, and users may see
// all others.
type Store interface {
	// Locate returns the place of a new backup, without asking the store. It honours a container that
	// the user has chosen, or says why that is not allowed. Another Time gives another Key, if the
	// format allows that.
	Locate(b Backup) (BackupPlace, error)

	// Save copies a disk into the store, and returns the number of its objects. A backup that was not
	// saved to its end cannot be described or restored.
	Save(ctx context.Context, b Backup, from Disk, progress Progress) (objects int, err error)

	// Restore gives the first b.Size bytes of a disk the content of a backup. It checks all that it reads.
	Restore(ctx context.Context, b Backup, to Disk, progress Progress) error

	// Describe checks that the store has a finished backup which agrees with b, and returns what that
	// says about its volume. It reads no data.
	Describe(ctx context.Context, b Backup) (BackedUpVolume, error)

	// Measure returns the number of bytes in a finished backup. It may exceed b.Size by [driverhost.MaxHeader].
	Measure(ctx context.Context, b Backup) (int64, error)

	// Delete removes a backup, finished or not, and no part of another. It succeeds if the backup is gone.
	// It returns [ErrNotDeletable] for data that it must never touch.
	Delete(ctx context.Context, b Backup) error
}

// Backup describes a backup of a volume. An imported record may be forged in every field, and may
// have another ID than the backup at its place.
type Backup struct {
	BackupPlace

	ID, VolumeID      string
	Name, Description string
	Account           string    // the project in whose account it lies, if the store has accounts
	Zone              string    // availability zone
	Time              time.Time // at which saving began
	Size              int64     // in bytes
	Parent            *Backup   // of an incremental backup

	Volume BackedUpVolume // only for Save
}

// BackupPlace says where a store has a backup.
type BackupPlace struct {
	Container string
	Key       string // Cinder's service_metadata
}

// BackedUpVolume is the volume metadata that a backup contains.
type BackedUpVolume struct {
	Name, Description string
	KeyID, TypeID     string // only of an encrypted one; Cinder restores by them
	Bootable          bool
	Metadata          map[string]string
	ImageMetadata     map[string]string
}

// ChainChecker is a [Store] that can tell a broken backup from a failure of the store. Its methods,
// Measure and Restore return a [*BrokenBackupError] for the former.
type ChainChecker interface {
	// CheckChain checks that the store has every part that a restore of b reads. It reads no data.
	CheckChain(ctx context.Context, b Backup) error

	// CheckParent checks whatever else an incremental backup needs of its parent b.
	CheckParent(ctx context.Context, b Backup) error
}

// ErrNotDeletable means that no retry will delete a backup's data. An operator can still drop its record.
var ErrNotDeletable = errors.New("the backup can only be forgotten")

// BrokenBackupError names the link of a chain that is missing or corrupt, or whose key is gone.
type BrokenBackupError struct {
	ID  string
	Err error
}

// Error implements error.
func (e *BrokenBackupError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *BrokenBackupError) Unwrap() error { return e.Err }
