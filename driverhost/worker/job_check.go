package worker

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/time/rate"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/fsm"
)

// One check of a backup's chain and key precedes every incremental backup, restore, drill and rescue. The quick
// form finds what is missing. The full form also reads every chunk. Both record their result in the Raft log,
// unless the store or Barbican has failed to answer, which says nothing about the backup.

// ErrKeyMissing is wrapped by an error of [Config].Key if Barbican has answered that it lacks the key.
var ErrKeyMissing = errors.New("not in Barbican")

// CheckBackup makes the full check of a backup. It needs no volume, and does not pass the gate.
func (h *Host) CheckBackup(ctx context.Context, id string) error {
	check, err := h.newBackupCheck(id)
	if err != nil {
		return err
	}
	if err := check.runQuick(ctx); err != nil {
		return err
	}
	return check.readAll(ctx, nullDisk{}, backupstore.Progress{Reached: func(int64, int64) {}})
}

// QuickCheckBackup is like [Host.CheckBackup], but reads no data.
func (h *Host) QuickCheckBackup(ctx context.Context, id string) error {
	check, err := h.newBackupCheck(id)
	if err != nil {
		return err
	}
	return check.runQuick(ctx)
}

func (h *Host) newBackupCheck(id string) (*backupCheck, error) {
	if len(h.workers) == 0 {
		return nil, errors.New("a node without a backend cannot check backups: ask another node")
	}
	return h.workers[0].jobEnv.newBackupCheck(id) // only a member may report, and any member will do
}

// backupCheck checks one backup together with its ancestors.
type backupCheck struct {
	env    jobEnv
	store  backupstore.Store
	backup backupstore.Backup // has its stored size after checkChain

	onlySpareKey bool // checkKey has found the key deleted, and its spare present
}

func (e jobEnv) newBackupCheck(id string) (*backupCheck, error) {
	store, backup, err := e.backups.lookUp(e.state.Applied(), id)
	if err != nil {
		return nil, fmt.Errorf("node %s: %w", e.node, err)
	}
	return &backupCheck{env: e, store: store, backup: backup}, nil
}

func (c *backupCheck) runQuick(ctx context.Context) error {
	err := c.callStore(ctx, c.checkChain)
	if err == nil {
		err = c.checkKey(ctx)
	}
	c.record(ctx, fsm.ReportBackup{Quick: true, KeyMissing: errors.Is(err, ErrKeyMissing)}, err)
	return err
}

// callStore keeps an unmounted store from looking like missing backups.
func (c *backupCheck) callStore(ctx context.Context, call func(context.Context) error) error {
	return c.env.monitorOfBackup(c.backup.ID).guardCall(ctx, call)
}

func (c *backupCheck) checkChain(ctx context.Context) error {
	if err := loadStoredSize(ctx, c.store, &c.backup); err != nil {
		return c.classify(err)
	}
	if checker, ok := c.store.(backupstore.ChainChecker); ok {
		return checker.CheckChain(ctx, c.backup)
	}
	_, err := c.store.Describe(ctx, c.backup)
	return c.classify(err)
}

// checkKey accepts a key that the nodes may not read, such as one from Cinder. Only its owner needs it.
func (c *backupCheck) checkKey(ctx context.Context) error {
	if c.backup.Volume.KeyID == "" || c.env.readKey == nil {
		return nil
	}
	_, err := c.env.readKey(ctx, c.backup.Volume.KeyID)

	// A restore of a scheduled backup can use the spare of a deleted key.
	record, _ := c.env.state.Applied().VolumeBackup(c.backup.ID)
	if errors.Is(err, ErrKeyMissing) && record.HasSpareKey() && c.env.checkSpare != nil {
		if spareErr := c.env.checkSpare(ctx, record.KeyID); spareErr == nil || isRetryable(spareErr) {
			err = spareErr
			c.onlySpareKey = spareErr == nil
		}
	}
	switch {
	case errors.Is(err, ErrKeyMissing): //mutant:backup-without-its-key
		return WithCause(fsm.KeyUnavailable, &backupstore.BrokenBackupError{ID: c.backup.ID, Err: err})
	case isRetryable(err):
		return WithCause(fsm.KeyUnavailable, err)
	default:
		return nil
	}
}

// readAll completes the full check, after the quick one. The disk must not fail.
func (c *backupCheck) readAll(ctx context.Context, discard backupstore.Disk, progress backupstore.Progress) error {
	err := c.callStore(ctx, func(ctx context.Context) error {
		return c.classify(c.store.Restore(ctx, c.backup, discard, progress))
	})
	c.record(ctx, fsm.ReportBackup{}, err)
	return err
}

// classify blames the backup itself for a permanent error of a store that is no [backupstore.ChainChecker].
func (c *backupCheck) classify(err error) error {
	if _, classifies := c.store.(backupstore.ChainChecker); classifies || err == nil || isRetryable(err) {
		return err
	}
	return &backupstore.BrokenBackupError{ID: c.backup.ID, Err: err}
}

// asBrokenBackup returns the fault of a backup that an error proves, if any.
func asBrokenBackup(ctx context.Context, err error) (*backupstore.BrokenBackupError, bool) {
	broken, ok := errors.AsType[*backupstore.BrokenBackupError](err)
	return broken, ok && !isRetryable(err) && ctx.Err() == nil
}

// record commits a fault, or a pass that the state needs. The caller says in cmd how thorough the check was.
func (c *backupCheck) record(ctx context.Context, cmd fsm.ReportBackup, result error) {
	state := c.env.state.Applied()
	broken, isBroken := asBrokenBackup(ctx, result)
	switch {
	case isBroken:
		cmd.ID = broken.ID
		cmd.Error = sanitizeText(result.Error())
	case result == nil && state.NeedsPassedChecks(c.backup.ID):
		cmd.ID = c.backup.ID
	default:
		return
	}
	cmd.Host = c.env.host
	if err := c.env.member.report(ctx, cmd); err != nil {
		c.env.logger.Warn("result of a backup check not recorded", "backup", cmd.ID, "error", err)
	}
}

// checkBeforeBackup checks the key of a new backup and the chain that it extends. It reports whether an
// incremental backup must become a full one.
func (j *job) checkBeforeBackup(ctx context.Context) (mustBeFull bool, _ error) {
	own, err := j.env.newBackupCheck(j.op.Job.BackupID)
	if err != nil {
		return false, err
	}
	if err := j.callWithRetry(ctx, own.checkKey); err != nil || own.backup.Parent == nil {
		return false, err
	}
	parent, err := j.env.newBackupCheck(own.backup.Parent.ID)
	if err != nil {
		return false, err
	}
	err = j.callWithRetry(ctx, parent.runAsParent)
	if _, isBroken := asBrokenBackup(ctx, err); isBroken {
		j.env.logger.Warn("backup chain is broken, making a full backup", "backup", own.backup.ID, "error", err)
		return true, nil
	}
	return false, err
}

// runAsParent records only the result of the quick check, because an unfit parent may still be restorable.
func (c *backupCheck) runAsParent(ctx context.Context) error {
	if err := c.runQuick(ctx); err != nil {
		return err
	}
	if checker, ok := c.store.(backupstore.ChainChecker); ok {
		return checker.CheckParent(ctx, c.backup)
	}
	return nil
}

// checkBeforeRestore makes the full check if the volume has data to lose, and the quick check otherwise.
func (j *job) checkBeforeRestore(ctx context.Context, check *backupCheck) error {
	if err := j.callWithRetry(ctx, check.runQuick); err != nil {
		return err
	}
	if !j.op.Job.Intact { //mutant:overwritten-with-a-corrupt-backup
		return nil
	}

	// While the volume is intact, the job's progress is that of the check. The copy then starts from zero.
	discard := throttledNullDisk{limit: driverDisk{job: j, limiter: rate.NewLimiter(rate.Inf, driverhost.MaxBlocks)}}
	err := j.callWithRetry(ctx, func(ctx context.Context) error {
		return check.readAll(ctx, discard, j.transfer.resumePoint())
	})
	if err != nil {
		return err
	}
	next := j.progress
	next.Done = 0 //mutant:restore-skips-the-checked-part
	return j.commitProgress(ctx, next)
}

// throttledNullDisk discards data within the bandwidth limit of a job.
type throttledNullDisk struct {
	nullDisk

	limit driverDisk
}

func (d throttledNullDisk) Write(ctx context.Context, data []byte, _ int64) error {
	for part := range (driverhost.Extent{Length: int64(len(data))}).Split(driverhost.MaxBlocks) {
		if err := d.limit.throttle(ctx, part.Length); err != nil {
			return err
		}
	}
	return nil
}
