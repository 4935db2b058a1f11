package worker

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// checkpointInterval bounds the work that a job repeats after an interruption.
const checkpointInterval = 10 * time.Second

// transferStatus is the uncommitted progress of a transfer. The transfer writes it while checkpoints read it.
type transferStatus struct {
	done, total atomic.Int64           // in bytes
	waitReason  atomic.Pointer[string] // why the other side is unavailable; empty while bytes move
}

func (t *transferStatus) advance(done, total int64) {
	t.total.Store(total)
	t.done.Store(done)
	t.waitReason.Store(new(""))
}

// resumePoint lets a call within [job.callWithRetry] continue where the last one stopped.
func (t *transferStatus) resumePoint() backupstore.Progress {
	return backupstore.Progress{From: t.done.Load(), Reached: t.advance}
}

// callWithRetry calls a backup store, Glance, Barbican or the source of a migration, and retries while
// that service is unavailable. Meanwhile it commits checkpoints, with the progress or the reason for waiting.
func (j *job) callWithRetry(ctx context.Context, call func(context.Context) error) error {
	j.transfer.advance(j.progress.Done, j.progress.Total)
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()

	// The call runs in the background, so that only this goroutine commits progress.
	finished := make(chan error, 1)
	wg.Go(func() {
		logger := j.env.logger.With("job", j.op.ID, "volume", j.op.VolumeID)
		finished <- retryWhileUnavailable(ctx, logger, "store", j.transfer.done.Load, func() error {
			err := j.callGuarded(ctx, call)
			if isRetryable(err) {
				j.transfer.waitReason.Store(new(sanitizeText(err.Error())))
			}
			return err
		})
	})

	for {
		select {
		case err := <-finished:
			return err
		case <-time.After(checkpointInterval):
			if err := j.checkpoint(ctx); err != nil {
				return err
			}
		}
	}
}

// checkpoint commits the status of the transfer, if it has changed.
func (j *job) checkpoint(ctx context.Context) error {
	next := j.progress
	next.Done = j.transfer.done.Load()
	next.Total = j.transfer.total.Load()
	next.Waits = *j.transfer.waitReason.Load()
	if next == j.progress {
		return nil
	}

	// The next attempt skips the committed bytes, so they must be durable. The flush covers them all
	// because the count was read first.
	if next.Done != j.progress.Done {
		if err := j.flushDisk(ctx); err != nil { //mutant:progress-before-the-flush
			return err
		}
	}
	return j.commitProgress(ctx, next)
}
