package driverhost

import (
	"context"

	"github.com/lockstep-storage/lockstep/fsm"
)

// CheckBackup reads a backup and its parents, so that the store verifies every chunk. It discards the data,
// so it needs no volume and does not pass the gate.
func (h *Host) CheckBackup(ctx context.Context, id string) error {
	store, backup, err := h.backups.lookUp(h.state.Applied(), id)
	if err != nil {
		return err
	}
	readBackup := func(ctx context.Context) error {
		if err := backup.loadStoredSize(ctx, store); err != nil {
			return err
		}
		return store.Restore(ctx, backup, nullDisk{}, Progress{Reached: func(int64, int64) {}})
	}
	if len(h.workers) == 0 {
		return readBackup(ctx)
	}
	env := &h.workers[0].jobEnv // only a member may report, and any member will do
	err = env.monitorOfBackup(id).guardCall(ctx, readBackup)
	env.reportBackupHealth(ctx, id, err)
	return err
}

// reportBackupHealth records that a backup could not be read, or clears that record if readErr is nil.
func (e jobEnv) reportBackupHealth(ctx context.Context, id string, readErr error) {
	if isRetryable(readErr) || ctx.Err() != nil {
		return // an outage or an interruption says nothing about the backup
	}
	if readErr == nil && !e.state.Applied().BackupInDoubt(id) {
		return
	}
	cmd := fsm.ReportBackup{Host: e.host, ID: id}
	if readErr != nil {
		cmd.Error = sanitizeText(readErr.Error())
	}
	if err := e.member.report(ctx, cmd); err != nil {
		e.logger.Warn("result of a backup check not recorded", "backup", id, "error", err)
	}
}
