package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// keepVolumeBackups adds the backups of volumes that only the restored state knows. The present
// records all stay, because they describe the stores, and may be the last copies of lost volumes.
func (r *restoration) keepVolumeBackups(from *State) {
	checks := 0
	for b := range tree.Values(from.backups) {
		if _, exists := r.backups.Get(b.ID); exists || r.deleted(b.Index) {
			continue
		}
		if _, taken := r.backupOrder.Get(b.Index); taken {
			b.Index = r.nextIn(r.backupOrder, r.m)
		}
		b.CreatedOnClock = r.RetentionClock() // the restored state may have had another clock
		b.OrphanedOnClock = r.RetentionClock()
		r.addBackup(&b)
		if b.Usable() {
			checks++
			r.checkBackup(b, checks)
		}
	}

	// Correct the records: fail a backup whose job is gone, and end the orphan status of one whose volume is back.
	for _, b := range slices.Collect(tree.Values(r.backups)) {
		if b.Status.busy() && len(r.JobsOf(b.ID)) == 0 {
			b.Status = StatusError
			b.Problem = refuse(ErrConflict, OperationAbandoned)
			r.putBackup(&b, r.m)
		}
		if b.Orphaned && r.ownerHasVolume(&b) {
			r.setOrphaned(b, false)
		}
	}

	for _, last := range slices.Collect(tree.Values(r.restores)) {
		if _, exists := r.volumes.Get(last.VolumeID); !exists {
			r.restores.Delete(last.VolumeID)
		}
	}
}

// checkBackup has a member look for a backup that a user may have deleted since. If no cluster
// serves, the record stays as it is: after a disaster, a backup in error would help no one.
func (r *restoration) checkBackup(b VolumeBackup, nth int) {
	if op, err := r.storeOperation(OpImportBackup, &b); err == nil && nth < 1<<(64-maxIndexBits) {
		b.Status = StatusCreating
		r.putBackup(&b, r.m)
		r.oweNth(op, nth, r.m)
	}
}

// keepSchedulesAndKeys adds the backup schedules and retired keys that only the restored state knows. A present
// schedule stays as it is, and a deleted one stays deleted, because an older retention could delete backups.
// While retention is locked, no restored schedule takes over backups that are on record.
func (r *restoration) keepSchedulesAndKeys(from *State) {
	for schedule := range from.BackupSchedules() {
		_, exists := r.BackupSchedule(schedule.Name)
		bypassesLock := r.isRetentionLocked() && r.now.hasBackupsOfSchedule(schedule.Name)
		if !exists && !r.sameLog && !bypassesLock {
			r.backupSchedules.Set(schedule.Name, &schedule)
		}
	}
	for f := range tree.Values(from.followed) {
		_, exists := r.BackupSchedule(f.Schedule)
		if exists && !r.sameLog {
			r.putFollowed(&f)
		}
	}
	for k := range tree.Values(from.retiredKeys) {
		if _, exists := r.retiredKeys.Get(k.tableKey()); !exists {
			r.putRetiredKey(&k)
		}
	}

	// The data of a forgotten volume stay on the storage, and a backup that shares its key may be deleted.
	for v := range r.now.EncryptedVolumes() {
		if _, restored := r.volumes.Get(v.ID); !restored {
			r.retireKey(&v, KeyUseUnknown, r.m.At)
		}
	}
}
