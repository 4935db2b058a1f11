package driverhost

import (
	"context"
	"time"
)

// BackupStore keeps volume backups in one of Cinder's formats. Any member may repeat or continue
// a call. An error of [RetryAfter] says that the store is unavailable, and any other fails the job. A request
// that makes no progress must end with an error. Errors of the [Disk] are wrapped, and users may see
// all others.
type BackupStore interface {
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

	// Measure returns the number of bytes in a finished backup. It may exceed b.Size by [MaxHeader].
	Measure(ctx context.Context, b Backup) (int64, error)

	// Delete removes a backup, finished or not, and no part of another. It succeeds if the backup is gone.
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

// MaxHeader is the most bytes by which an encrypted volume exceeds its size.
// Cinder's Ceph driver adds the LUKS header to the size.
const MaxHeader = 32 << 20

// loadStoredSize gives the backup of an encrypted volume the size that it has in its store.
func loadStoredSize(ctx context.Context, store BackupStore, b *Backup) error {
	if b.Volume.KeyID == "" {
		return nil
	}
	size, err := store.Measure(ctx, *b)
	includeHeader(b, size)
	return err
}

// includeHeader adds the encryption header to the size of a backup and of its ancestors.
func includeHeader(b *Backup, stored int64) {
	for link := b; link != nil; link = link.Parent {
		headerSize := stored - link.Size
		if headerSize <= 0 || headerSize > MaxHeader {
			return
		}
		link.Size = stored
	}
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

// Progress lets a copy continue where an earlier call with the same bytes has stopped.
type Progress struct {
	// From is zero, or a value of done that an earlier call has reported. That call may have got further.
	From int64

	// Reached reports how many bytes of its work a copy need not repeat. It is cheap, and is called
	// by one goroutine at a time.
	Reached func(done, total int64)
}

// Disk is the volume or snapshot that a job has opened. Its ranges may have any length, and those that do not overlap
// may be used concurrently.
type Disk interface {
	// Extents returns the parts of a range that may hold other bytes than zeros, in order.
	Extents(ctx context.Context, within Extent) ([]Extent, error)

	// Changed returns the parts that may differ from the backup's parent. Both lists may differ from
	// call to call, so they must not decide what is stored.
	Changed(ctx context.Context, within Extent) ([]Extent, error)

	Read(ctx context.Context, into []byte, offset int64) error
	Write(ctx context.Context, data []byte, offset int64) error
	Zero(ctx context.Context, part Extent) error
}
