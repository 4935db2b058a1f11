package fsm

import "strings"

// A volume that is restored from a store's catalog has a new id, while the imported backups keep the id of
// the lost volume. This file connects the two.

const catalogSourcePrefix = "catalog/"

// CatalogSource returns the [Volume].RescuedFrom of a volume that is restored from a [CatalogEntry].
func CatalogSource(backup string) string { return catalogSourcePrefix + backup }

// CatalogBackupID returns the backup in a store's catalog from which the volume was created, or "".
func (v *Volume) CatalogBackupID() string {
	if id, isFromCatalog := strings.CutPrefix(v.RescuedFrom, catalogSourcePrefix); isFromCatalog {
		return id
	}
	return ""
}

// BackupsProtecting returns [State.BackupsOf] a volume, followed by the catalog backup that it was created from.
func (s *State) BackupsProtecting(v *Volume) []VolumeBackup {
	backups := s.BackupsOf(v.ID)
	if source, exists := s.VolumeBackup(v.CatalogBackupID()); exists {
		backups = append(backups, source)
	}
	return backups
}

// inheritBackups makes a volume that has just been restored from a catalog the successor of the lost volume's
// scheduled backups. Backups that are newer than the restored one are left out, since no volume has their data.
func (s *State) inheritBackups(v *Volume) {
	source, exists := s.backups.Get(v.CatalogBackupID())
	if !exists {
		return
	}
	for _, listed := range s.BackupsOf(source.VolumeID) {
		b, _ := deref(s.backups.Get(listed.ID)) // without the derived status
		_, hasVolume := s.volumes.Get(b.retentionVolumeID())
		if hasVolume || !b.Imported || b.Schedule == "" || s.hasOlderData(source, &b) {
			continue
		}
		s.removeBackup(&b)
		b.SuccessorID = v.ID
		b.Orphaned = false
		s.addBackup(&b)
	}
}

// retentionVolumeID returns the volume whose [BackupSeries] decides when a scheduled backup expires.
func (b *VolumeBackup) retentionVolumeID() string {
	if b.SuccessorID != "" {
		return b.SuccessorID
	}
	return b.VolumeID
}
