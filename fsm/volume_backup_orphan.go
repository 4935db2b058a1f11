package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// A scheduled backup is orphaned when its project no longer has the volume. No newer backup will replace it,
// so it expires by age, if its schedule says so. The age counts from the purge or the transfer of the volume.
// A volume that was forgotten, unmanaged or lost in a state restore starts no expiry, because its backups
// may be the last copy of data that no user has given up.

// IsOrphaned reports whether a backup is scheduled, and its project no longer has the volume.
func (s *State) IsOrphaned(b *VolumeBackup) bool {
	return b.Schedule != "" && (!s.ownerHasVolume(b) || s.isRetained(b.retentionVolumeID()))
}

// ownerHasVolume is also true for a retained volume, which an operator can give back.
func (s *State) ownerHasVolume(b *VolumeBackup) bool {
	v, exists := s.volumes.Get(b.retentionVolumeID())
	return exists && v.project == b.ProjectID
}

// markOrphans starts the expiry of a volume's scheduled backups, except for those that pass a filter.
func (s *State) markOrphans(volume string, isKept func(*VolumeBackup) bool) {
	if !s.has(protectsBackups) {
		return
	}
	for _, b := range s.scheduledBackupsOf(volume) {
		s.setOrphaned(*b, !isKept(b))
	}
}

// markOrphansOfSchedule starts the expiry of the backups that are orphaned when an operator turns it on.
// It spares imported backups whose volume has not been restored yet.
func (s *State) markOrphansOfSchedule(name string) {
	for b := range tree.Values(tree.Copy(s.backups)) {
		awaitsRestore := b.Imported && b.SuccessorID == "" && !b.Orphaned
		if b.Schedule == name && !s.ownerHasVolume(&b) && !awaitsRestore {
			s.setOrphaned(b, true)
		}
	}
}

func (s *State) setOrphaned(b VolumeBackup, isOrphaned bool) {
	b.Orphaned = isOrphaned
	b.OrphanedOnClock = s.RetentionClock()
	s.setBackup(&b)
}

// ExpiredOrphans returns the ids of the orphaned backups that can be deleted now. It looks at all backups.
func (s *State) ExpiredOrphans(now Time) (ids []string) {
	for b := range s.StoredBackups() {
		if s.isExpiredOrphan(b, now) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

func (s *State) isExpiredOrphan(b *VolumeBackup, now Time) bool {
	if !b.Orphaned || s.ownerHasVolume(b) {
		return false
	}
	schedule, _ := s.BackupSchedule(b.Schedule)
	if !schedule.ExpireOrphaned { //mutant:orphans-expire-without-consent
		return false
	}
	return s.RetentionClock()-b.OrphanedOnClock >= schedule.History() && s.isDeletable(b, now)
}
