package fsm

import (
	"cmp"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// ImportVolumeBackup adds the record of a backup that a store has already. It is available once a
// member has found it there. If that fails, deleting the record leaves the store alone.
type ImportVolumeBackup struct {
	Backup VolumeBackup `cbor:"1,keyasint"`           // as for [CreateVolumeBackup], and with its size, times, parent and place
	Others bool         `cbor:"2,keyasint,omitempty"` // it may lead to the data of other projects

	// FromCatalog says that the record is a [CatalogEntry]. No quota applies, because the backup may be the
	// last copy of its volume. The record replaces that of a failed import.
	FromCatalog bool `cbor:"9,keyasint,omitempty" json:",omitempty" since:"5"`
}

// CatalogEntry is what a store keeps beside each backup, so that a deployment without any record can
// restore the backup for its owner.
type CatalogEntry struct {
	Backup VolumeBackup // as for [ImportVolumeBackup]

	// These describe the volume at the time when the entry was written.
	VolumeName    string
	VolumeType    string // by name, because a new deployment has other ids
	VolumeProject string
	VolumeUser    string
}

// IsFailedImport reports whether the record was imported, and no member has found its data.
func (b *VolumeBackup) IsFailedImport() bool {
	return b.Imported && b.Status == StatusError && !b.Stored
}

// maxBackupSize bounds the size in a record, in GiB, so that its bytes fit into an integer.
const maxBackupSize = 1 << 30

func (c ImportVolumeBackup) apply(s *State, m Meta) error {
	given := &c.Backup
	store, ok := s.StoreOf(given)
	if !ok {
		return noStore(given)
	}
	if given.Size < 1 || given.Size > maxBackupSize {
		return refuseField(ErrInvalid, VolumeSizeInvalid, "size", given.Size)
	}

	b := given.newRecord(s, m)
	b.Store = store.Name
	b.Service = given.Service
	b.Account = given.Account
	b.Imported = s.has(tracksStores)
	b.Key = given.Key
	b.Objects = max(given.Objects, 0)
	b.Size = given.Size
	b.ParentID = given.ParentID
	b.DataAt = min(cmp.Or(given.DataAt, given.CreatedAt, m.At), m.At) // never in the future
	if c.FromCatalog {                                                // a user's record must not escape the quota by naming a schedule
		b.Schedule = given.Schedule
		b.Position = given.Position
		b.OwnerID = given.OwnerID
	}
	err := cmp.Or(checkName("volume_id", b.VolumeID), c.admitRecord(s, b), c.checkParent(s, b), c.checkOwner(s, b))
	if err != nil {
		return err
	}

	// A member must find the backup in the store before it becomes available.
	op, err := s.storeOperation(OpImportBackup, b)
	if err != nil {
		return err
	}
	if failed, exists := s.backups.Get(b.ID); exists {
		s.removeBackup(failed)
	}
	s.addBackup(b)
	s.owe(op, m)
	return nil
}

// admitRecord is [State.admitBackup] with the exceptions for a catalog entry.
func (c ImportVolumeBackup) admitRecord(s *State, b *VolumeBackup) error {
	if !c.FromCatalog {
		return s.admitBackup(b)
	}

	// A replacement keeps its parent, so that no chain becomes a cycle.
	old, exists := s.backups.Get(b.ID)
	if exists && (!old.IsFailedImport() || old.ParentID != b.ParentID) {
		return refuseField(ErrExists, VolumeBackupExists, "id", b.ID)
	}
	return checkName("id", b.ID)
}

// checkParent rejects an incremental backup unless the user may read its parent in the same store.
func (c ImportVolumeBackup) checkParent(s *State, b *VolumeBackup) error {
	if b.ParentID == "" {
		return nil
	}
	parent, ok := s.VolumeBackup(b.ParentID)
	store, _ := s.StoreOf(&parent)
	accessible := c.Others || parent.ProjectID == b.ProjectID
	if !ok || !accessible || parent.Status == StatusDeleting || store.Name != b.Store {
		return refuseField(ErrConflict, BackupParentUnknown, "parent_id", b.ParentID)
	}
	return nil
}

// checkOwner rejects a record through which its user could restore the data of another project.
func (c ImportVolumeBackup) checkOwner(s *State, b *VolumeBackup) error {
	if !c.Others && s.mayReferToOtherProject(b) { //mutant:backup-of-another-project-imported
		return refuseField(ErrConflict, BackupOfAnotherProject, "backup_url", b.ID)
	}
	return nil
}

// mayReferToOtherProject reports whether a record may name the volume, account or backup of another project.
func (s *State) mayReferToOtherProject(b *VolumeBackup) bool {
	if v, known := s.stored(b.VolumeID); known && v.ProjectID != b.ProjectID {
		return true
	}
	if b.Account != "" && b.Account != b.ProjectID {
		return true
	}

	// In every store format, the key contains a backup id or a volume id. A JSON escape could hide that id.
	if strings.Contains(b.Key, `\`) {
		return true
	}
	for other := range tree.Values(s.backups) {
		if other.ProjectID == b.ProjectID || !other.Stored {
			continue
		}
		if other.VolumeID == b.VolumeID || strings.Contains(b.Key, other.ID) || strings.Contains(b.Key, other.VolumeID) {
			return true
		}
	}
	return false
}
