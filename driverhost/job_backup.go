package driverhost

import (
	"context"
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

// workOnBackup does what is left of a job on a backup.
func workOnBackup(ctx context.Context, j *job) (did done, err error) {
	switch {
	case j.op.BacksUp():
		return did, j.backUp(ctx)
	case j.op.Kind == fsm.OpRestoreVolume:
		did.restored, err = j.restore(ctx)
		return did, err
	case j.op.Kind == fsm.OpDeleteBackup:
		return did, j.unlessCancelled(ctx, j.deleteBackup)
	}
	return did, j.unlessCancelled(ctx, func(ctx context.Context) error {
		_, err := j.describe(ctx)
		return err
	})
}

func (j *job) backUp(ctx context.Context) error {
	failure := j.decide(ctx, j.save)
	if ctx.Err() != nil || j.progress.Epoch == 0 {
		return failure
	}
	j.closeBlocks(ctx)
	if j.progress.Error != "" { //mutant:finished-backup-cleaned-up
		if store, b, err := j.backup(); err != nil || store.Delete(ctx, b) != nil {
			j.logger.Warn("failed backup keeps its room at the store, delete it", "backup", j.op.Job.BackupID)
		}
	}
	return failure
}

// save begins again after a switch, so that no backup mixes two sites. Only the driver knows whether
// a frozen copy has arrived, and a new one would be of another moment.
func (j *job) save(ctx context.Context) error {
	if sn, ok := j.cfg.State.Applied().Snapshot(j.op.SnapshotID); ok && sn.Status != fsm.StatusAvailable {
		return fmt.Errorf("snapshot %s is %s at the site in use", sn.ID, sn.Status)
	}
	if j.progress.Epoch == 0 || j.switched() && !j.op.Freezes() { //mutant:backup-of-two-sites
		if err := j.locate(ctx); err != nil {
			return err
		}
	}
	store, b, err := j.backup()
	if err != nil {
		return err
	}
	disk, err := j.openBlocks(ctx, b.Size)
	if err != nil {
		return err
	}
	if b.Volume.KeyID != "" {
		b.resize(disk.size)
	}
	objects := 0
	if err := j.atStore(ctx, func(ctx context.Context) (err error) {
		objects, err = store.Save(ctx, b, disk, j.resumed())
		return err
	}); err != nil {
		return err
	}
	return j.copied(ctx, objects)
}

// locate gives the backup a new place, at which no late writer of an earlier beginning can spoil it.
func (j *job) locate(ctx context.Context) error {
	store, b, err := j.backup()
	if err == nil && j.switched() {
		j.closeBlocks(ctx)
		err = j.atStore(ctx, func(ctx context.Context) error { return store.Delete(ctx, b) })
	}
	if err != nil {
		return err
	}
	next := j.fresh()
	b.Time, b.Key = next.BeganAt.Time(), ""
	place, err := store.Locate(b)
	if err != nil {
		return err
	}
	next.Container, next.Key = place.Container, place.Key
	return j.commit(ctx, next)
}

func (j *job) restore(ctx context.Context) (was *fsm.BackedUpVolume, err error) {
	if err := j.beginHere(ctx); err != nil {
		return nil, err
	}
	defer j.closeBlocks(ctx)
	describe := func(ctx context.Context) (err error) {
		was, err = j.describe(ctx)
		return err
	}
	if j.progress.Copied {
		err = j.unlessCancelled(ctx, describe)
		return was, err
	}
	err = j.decide(ctx, func(ctx context.Context) error {
		if err := describe(ctx); err != nil { // before a byte of the volume is lost
			return err
		}
		return j.load(ctx)
	})
	return was, err
}

func (j *job) load(ctx context.Context) error {
	store, b, err := j.backup()
	if err == nil {
		err = j.atStore(ctx, func(ctx context.Context) error { return b.measure(ctx, store) })
	}
	if err != nil {
		return err
	}
	disk, err := j.openWithRoom(ctx, b.Size)
	if err != nil {
		return err
	}
	err = j.atStore(ctx, func(ctx context.Context) error { return store.Restore(ctx, b, disk, j.resumed()) })
	if !j.diskFailed.Load() {
		j.judgeBackup(ctx, b.ID, err)
	}
	if err != nil {
		return err
	}
	return j.copied(ctx, 0)
}

// describe checks that the store has the backup, and returns what that says about its volume.
func (j *job) describe(ctx context.Context) (*fsm.BackedUpVolume, error) {
	store, b, err := j.backup()
	if err != nil {
		return nil, err
	}
	var was BackedUpVolume
	err = j.atStore(ctx, func(ctx context.Context) (err error) {
		if err = b.measure(ctx, store); err == nil {
			was, err = store.Describe(ctx, b)
		}
		return err
	})
	if err != nil {
		j.judgeBackup(ctx, b.ID, err)
	}
	return was.forLog(), err
}

func (j *job) deleteBackup(ctx context.Context) error {
	store, b, err := j.backup()
	if err != nil {
		return err
	}
	j.closeBlocks(ctx)
	return j.atStore(ctx, func(ctx context.Context) error { return store.Delete(ctx, b) })
}

// backup describes the job's backup to its store.
func (j *job) backup() (BackupStore, Backup, error) {
	store, b, err := j.cfg.Backups.describe(j.cfg.State.Applied(), j.op.Job.BackupID)
	if err != nil {
		return nil, b, fmt.Errorf("node %s: %w", j.svc.Node, err)
	}
	if j.op.BacksUp() {
		b.Time = j.progress.BeganAt.Time()
	}
	return store, b, nil
}
