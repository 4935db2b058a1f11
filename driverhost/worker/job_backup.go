package worker

import (
	"cmp"
	"context"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/fsm"
)

// runBackupJob creates, restores or deletes a volume backup, or checks an imported backup record.
func runBackupJob(ctx context.Context, j *job) (callOutput, error) {
	switch {
	case j.op.BacksUp():
		return callOutput{}, j.createBackup(ctx)
	case j.op.Kind == fsm.OpRestoreVolume:
		metadata, err := j.restoreBackup(ctx)
		return callOutput{restored: metadata}, err
	case j.op.Kind == fsm.OpDeleteBackup:
		return callOutput{}, j.runCancellable(ctx, j.deleteBackup)
	default:
		return callOutput{}, j.runCancellable(ctx, func(ctx context.Context) error {
			_, err := j.readBackupMetadata(ctx)
			return err
		})
	}
}

// createBackup copies the volume to the store, and then cleans up.
func (j *job) createBackup(ctx context.Context) error {
	failure := j.copyUnlessFinished(ctx, j.copyToStore)

	// An interrupted attempt leaves everything to the next one. A job that never started has created nothing.
	if ctx.Err() != nil || !j.hasStarted() {
		return failure
	}
	j.closeDisk(ctx)
	if j.hasFailed() { //mutant:finished-backup-cleaned-up
		j.discardFailedBackup(ctx)
	}
	return failure
}

// discardFailedBackup tries only once, because an unavailable store may be why the backup failed.
// The volume stays locked meanwhile, so an outage of the store ends the attempt.
func (j *job) discardFailedBackup(ctx context.Context) {
	monitor := j.storeMonitor()
	ctx, stop := j.env.state.contextWhile(ctx, func(s *fsm.State) bool { return !monitor.isDown(s) })
	defer stop()
	if err := j.deleteFromStore(ctx); err != nil {
		j.env.logger.Warn("failed backup still uses capacity in its store, delete the backup",
			"backup", j.op.Job.BackupID, "error", err)
	}
}

func (j *job) copyToStore(ctx context.Context) error {
	snapshot, fromSnapshot := j.env.state.Applied().Snapshot(j.op.SnapshotID)
	if fromSnapshot && snapshot.Status != fsm.StatusAvailable {
		return fmt.Errorf("snapshot %s is %s at the active site", snapshot.ID, snapshot.Status)
	}

	// Start over after a failover, so that no backup mixes the data of two sites. The backup of an attached
	// volume cannot: a new frozen copy would be of another point in time. It continues if the driver finds
	// the frozen copy at the new site, and fails in openDisk otherwise.
	mustRestart := j.startedBeforeFailover() && !j.op.Freezes() //mutant:backup-of-two-sites
	if !j.hasStarted() || mustRestart {
		if err := j.startBackup(ctx); err != nil {
			return err
		}
	}

	store, backup, err := j.lookUpBackup()
	if err != nil {
		return err
	}
	disk, err := j.openDisk(ctx, backup.Size)
	if err != nil {
		return err
	}
	if backup.Volume.KeyID != "" {
		includeHeader(&backup, disk.size)
	}

	var objectCount int
	err = j.callWithRetry(ctx, func(ctx context.Context) (err error) {
		objectCount, err = store.Save(ctx, backup, disk, j.transfer.resumePoint())
		if err != nil {
			return err
		}
		return j.storeMonitor().addEntry(ctx, backup.ID, objectCount)
	})
	if err != nil {
		return err
	}
	return j.commitSuccess(ctx, objectCount)
}

// startBackup commits the backup's location before the store gets any data. A restarted backup gets a new
// location, where no delayed write of an earlier attempt can corrupt it.
func (j *job) startBackup(ctx context.Context) error {
	// Until the start is committed, the job can move to another member, and its record needs no cleanup.
	if err := j.awaitStore(ctx); err != nil {
		return err
	}
	mustBeFull, err := j.checkBeforeBackup(ctx)
	if err != nil {
		return err
	}

	store, backup, err := j.lookUpBackup()
	if err != nil {
		return err
	}

	next := j.initialProgress()
	if mustBeFull {
		next.Full = true
		backup.Parent = nil
	}
	backup.Time = next.BeganAt.Time()
	backup.Key = ""
	location, err := store.Locate(backup)
	if err != nil {
		return err
	}

	// After a failover, delete what the earlier attempt has written.
	if j.startedBeforeFailover() {
		// An append-only store keeps the earlier attempt. That harms the new one only at the same location.
		err := j.deleteBackup(ctx)
		if err != nil && (isRetryable(err) || location.Key == j.progress.Key) {
			return err
		}
	}

	next.Container = location.Container
	next.Key = location.Key
	return j.commitProgress(ctx, next)
}

// restoreBackup overwrites the volume, and returns the volume metadata that the backup contains.
func (j *job) restoreBackup(ctx context.Context) (*fsm.BackedUpVolume, error) {
	if err := j.commitStart(ctx); err != nil {
		return nil, err
	}
	defer j.closeDisk(ctx)

	var metadata *fsm.BackedUpVolume
	readMetadata := func(ctx context.Context) (err error) {
		metadata, err = j.readBackupMetadata(ctx)
		return err
	}

	// The progress does not hold the metadata, so read it even if an earlier attempt has copied the data.
	if j.progress.Copied {
		err := j.runCancellable(ctx, readMetadata)
		return metadata, err
	}

	err := j.copyUnlessFinished(ctx, func(ctx context.Context) error {
		check, err := j.env.newBackupCheck(j.op.Job.BackupID)
		if err != nil {
			return err
		}
		if err := j.checkBeforeRestore(ctx, check); err != nil {
			return err
		}
		if err := j.refuseDeletedKey(check); err != nil {
			return err
		}
		if err := readMetadata(ctx); err != nil {
			return err
		}
		return j.copyFromStore(ctx, check)
	})
	return metadata, err
}

// refuseDeletedKey fails a restore that would leave the volume with a deleted key, and not with a copy of its spare.
func (j *job) refuseDeletedKey(check *backupCheck) error {
	v, _ := j.env.state.Applied().Volume(j.op.VolumeID)
	key := cmp.Or(j.op.KeyID, v.KeyID)
	if !check.onlySpareKey || key != check.backup.Volume.KeyID {
		return nil
	}
	return WithCause(fsm.OnlySpareKey, fmt.Errorf("the key %s is deleted, and only a restore of the store uses its spare", key))
}

// copyFromStore writes a checked backup to the volume. That reads every chunk, so it counts as a full check.
func (j *job) copyFromStore(ctx context.Context, check *backupCheck) error {
	disk, err := j.openOrExtendDisk(ctx, check.backup.Size)
	if err != nil {
		return err
	}

	err = j.callWithRetry(ctx, func(ctx context.Context) error {
		return check.classify(check.store.Restore(ctx, check.backup, disk, j.transfer.resumePoint()))
	})
	if !j.driverFailed.Load() {
		check.record(ctx, fsm.ReportBackup{}, err)
	}
	if err != nil {
		return err
	}
	return j.commitSuccess(ctx, 0)
}

// readBackupMetadata checks that the store has the finished backup, and returns its volume metadata.
func (j *job) readBackupMetadata(ctx context.Context) (*fsm.BackedUpVolume, error) {
	store, backup, err := j.lookUpBackup()
	if err != nil {
		return nil, err
	}
	var metadata backupstore.BackedUpVolume
	err = j.callWithRetry(ctx, func(ctx context.Context) (err error) {
		if err := loadStoredSize(ctx, store, &backup); err != nil {
			return err
		}
		metadata, err = store.Describe(ctx, backup)
		return err
	})
	return metadataForLog(metadata), err
}

// deleteBackup removes what the backup has left on the volume's storage, and then its data in the store.
func (j *job) deleteBackup(ctx context.Context) error {
	j.closeDisk(ctx)
	return j.callWithRetry(ctx, j.deleteFromStore)
}

// deleteFromStore removes the catalog entry last, so that a store which refuses the deletion still lists
// the backup.
func (j *job) deleteFromStore(ctx context.Context) error {
	store, backup, err := j.lookUpBackup()
	if err != nil {
		return err
	}

	// The log refuses such a deletion, unless no member had read the marker at the time.
	monitor := j.storeMonitor()
	s := j.env.state.Applied()
	if record, _ := s.VolumeBackup(backup.ID); monitor.isForeignBackup(s, &record) {
		return fmt.Errorf("backup store %s belongs to another deployment, so %w", monitor.name, backupstore.ErrNotDeletable)
	}
	if err := store.Delete(ctx, backup); err != nil {
		return err
	}
	return monitor.removeEntry(ctx, backup.ID)
}

// lookUpBackup returns the job's backup and its store, according to the current state.
func (j *job) lookUpBackup() (backupstore.Store, backupstore.Backup, error) {
	store, backup, err := j.env.backups.lookUp(j.env.state.Applied(), j.op.Job.BackupID)
	if err != nil {
		return nil, backupstore.Backup{}, fmt.Errorf("node %s: %w", j.env.node, err)
	}
	if j.op.BacksUp() {
		backup.Time = j.progress.BeganAt.Time()
	}
	return store, backup, nil
}
