package fsm

import (
	"slices"
	"time"
)

// retryExpiryAfter is the pause after a store has failed to delete an expired backup.
const retryExpiryAfter = 6 * time.Hour

// Expired returns the backups that can be deleted now. A backup that a kept one builds on is not among them,
// so a chain expires as a whole, from its newest link to its full backup.
func (r BackupSeries) Expired(now Time) (ids []string) {
	if !r.state.has(protectsBackups) {
		return r.expiredInFormat5(now)
	}
	for i, b := range r.backups {
		if i > 0 && !b.Whole && r.state.isDeletable(b, now) { // the last attempt stays, to show its error
			ids = append(ids, b.ID)
		}
	}
	for _, surplus := range r.surplus(now) {
		if r.isRecentlyChecked(surplus.replacement, now) { //mutant:expired-for-an-unchecked-backup
			ids = append(ids, surplus.backup.ID)
		}
	}
	return ids
}

// AwaitedChecks returns the kept backups that must pass a check before older ones can expire. Making a backup
// checks its chain, so this is empty unless new backups fail, as they do in a full store.
func (r BackupSeries) AwaitedChecks(now Time) (ids []string) {
	if !r.state.has(protectsBackups) {
		return nil
	}
	for _, surplus := range r.surplus(now) {
		if !r.isRecentlyChecked(surplus.replacement, now) && !slices.Contains(ids, surplus.replacement.ID) {
			ids = append(ids, surplus.replacement.ID)
		}
	}
	return ids
}

// surplusBackup is a backup beyond the retention, with the newest of the kept backups that replace it.
type surplusBackup struct{ backup, replacement *VolumeBackup }

// surplus returns the deletable backups that enough newer ones replace. Only off-site backups replace an
// off-site one, because the others would be lost together with the volume.
func (r BackupSeries) surplus(now Time) (all []surplusBackup) {
	if len(r.backups)+len(r.imported) <= r.schedule.Keep {
		return nil
	}
	restorable := slices.DeleteFunc(slices.Clone(r.backups), func(b *VolumeBackup) bool {
		return !r.isRestorable(b) //mutant:retention-deletes-the-last-backup
	})
	offSite := slices.DeleteFunc(slices.Clone(restorable), func(b *VolumeBackup) bool { return !r.isOffSite(b) })
	finished := slices.DeleteFunc(slices.Clone(r.backups), func(b *VolumeBackup) bool { return !b.Whole })

	for _, b := range slices.Concat(finished, r.imported) {
		kept := restorable
		if r.isOffSite(b) { //mutant:on-site-backup-displaces-an-off-site-one
			kept = offSite
		}
		if len(kept) < r.schedule.Keep {
			continue
		}

		// The positions of an inherited backup and of its successor's backups are in different logs.
		isReplaced := b.SuccessorID != "" || r.state.hasOlderData(b, kept[r.schedule.Keep-1])
		if isReplaced && !r.isLocked(b) && r.state.isDeletable(b, now) {
			all = append(all, surplusBackup{backup: b, replacement: kept[0]})
		}
	}
	return all
}

// isLocked reports whether the retention lock still holds a backup. Without a least age, an administrator or
// a wrong clock could displace the whole history by making new backups due.
func (r BackupSeries) isLocked(b *VolumeBackup) bool {
	age := r.state.RetentionClock() - b.CreatedOnClock
	return r.state.isRetentionLocked() && age < r.schedule.History() //mutant:locked-history-displaced
}

// isRecentlyChecked is false for a backup that its store may have lost unnoticed.
func (r BackupSeries) isRecentlyChecked(b *VolumeBackup, now Time) bool {
	return now.Sub(b.CheckedAt).Abs() <= max(r.schedule.Every, time.Hour)
}

// isDeletable reports whether a member can start to delete an expired backup now.
func (s *State) isDeletable(b *VolumeBackup, now Time) bool {
	backsOff := b.hasProblem(DeletionFailed) && now.Sub(b.UpdatedAt) < retryExpiryAfter
	if backsOff || s.Increments(b.ID) > 0 || len(s.JobsOf(b.ID)) > 0 || s.refuseForeignDeletion(b) != nil {
		return false
	}
	_, err := s.storeOperation(OpDeleteBackup, b)
	return err == nil
}

// ExpireBackup deletes a scheduled backup, if it is among [BackupSeries.Expired] or [State.ExpiredOrphans].
type ExpireBackup struct {
	ID string `cbor:"1,keyasint"`
}

func (c ExpireBackup) apply(s *State, m Meta) error {
	b, _ := s.VolumeBackup(c.ID)
	if !s.isExpiredOrphan(&b, m.At) {
		_, series, err := s.seriesOf(b.Schedule, b.retentionVolumeID())
		if err != nil {
			return err
		}
		if !slices.Contains(series.Expired(m.At), c.ID) {
			return overtaken()
		}
	}
	return DeleteVolumeBackup{ID: c.ID}.destroy(s, 0, m)
}
