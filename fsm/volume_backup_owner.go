package fsm

import "cmp"

// dataOwner returns the project that owned the data when the backup was made, or "" if that is unknown.
func (b *VolumeBackup) dataOwner() string {
	if b.Schedule != "" {
		return b.ProjectID
	}
	return b.OwnerID
}

// HoldsOwnersData reports whether a backup may be restored for the present owner of a volume. That includes
// an operator's backup of the owner's data. No timestamp decides it, because a clock may have been wrong.
func (s *State) HoldsOwnersData(b *VolumeBackup, v *Volume) bool {
	if b.ProjectID == v.ProjectID {
		return true
	}
	if owner := b.dataOwner(); owner != "" {
		return owner == v.ProjectID //mutant:fallback-of-an-earlier-owner
	}

	// An older or imported record names no owner, so it counts only if the volume has never had another.
	if transfer, _ := s.Owner(v.ID); transfer.Since != 0 { //mutant:old-backup-follows-a-transfer
		return false
	}
	if b.ID == v.CatalogBackupID() { // the catalog has named the volume's first owner
		return true
	}
	wasInCinder := s.move.Imported && v.Index < firstOwnPlace // transfers in Cinder are unknown
	madeHere := !b.WasImported() && b.Index >= firstOwnPlace && b.SnapshotID == ""
	return b.VolumeID == v.ID && (!wasInCinder || madeHere)
}

// Owner returns the project and the user for which the backup of a catalog entry is restored.
func (e *CatalogEntry) Owner() (project, user string) {
	if owner := e.Backup.dataOwner(); owner != "" && owner != e.VolumeProject {
		return owner, e.Backup.UserID
	}
	return cmp.Or(e.VolumeProject, e.Backup.ProjectID), e.VolumeUser
}
