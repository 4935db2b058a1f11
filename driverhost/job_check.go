package driverhost

import (
	"context"

	"github.com/lockstep-storage/lockstep/fsm"
)

// CheckBackup restores a backup with its parents, so that its store checks every chunk. The bytes go
// nowhere, so it needs no room and passes no gate.
func (h *Host) CheckBackup(ctx context.Context, id string) error {
	store, b, err := h.backups.describe(h.state.Applied(), id)
	if err != nil {
		return err
	}
	if err = b.measure(ctx, store); err == nil {
		err = store.Restore(ctx, b, nowhere{}, Progress{Reached: func(int64, int64) {}})
	}
	if len(h.workers) > 0 {
		h.workers[0].judgeBackup(ctx, id, err)
	}
	return err
}

// judgeBackup records how reading a backup has ended, unless that says nothing about the backup.
func (w *worker) judgeBackup(ctx context.Context, id string, failure error) {
	finding := fsm.ReportBackup{Host: w.svc.Host, ID: id}
	if _, away := Pause(failure); away || ctx.Err() != nil {
		return
	}
	if failure != nil {
		finding.Error = text(failure.Error())
	} else if !w.cfg.State.Applied().BackupInDoubt(id) {
		return
	}
	if err := w.report(ctx, finding); err != nil {
		w.logger.Warn("finding about a backup not recorded", "backup", id, "error", err)
	}
}

// nowhere is a [Disk] of zeros that forgets what is written to it.
type nowhere struct{}

func (nowhere) Extents(context.Context, Extent) ([]Extent, error) { return nil, nil }
func (nowhere) Changed(context.Context, Extent) ([]Extent, error) { return nil, nil }
func (nowhere) Write(context.Context, []byte, int64) error        { return nil }
func (nowhere) Zero(context.Context, Extent) error                { return nil }

func (nowhere) Read(_ context.Context, into []byte, _ int64) error {
	clear(into)
	return nil
}
