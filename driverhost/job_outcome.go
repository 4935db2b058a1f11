package driverhost

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// decide runs a copy and commits its outcome, unless the log has one. Only then may the job clean up.
func (j *job) decide(ctx context.Context, work func(context.Context) error) error {
	if !j.progress.Copied && j.progress.Error == "" {
		if failure := j.unlessCancelled(ctx, work); failure != nil {
			return j.fail(ctx, failure)
		}
	}
	if j.progress.Error != "" {
		return Because(j.progress.Cause, errors.New(j.progress.Error))
	}
	return nil
}

// fail commits a failure, and returns it.
func (j *job) fail(ctx context.Context, failure error) error {
	next := j.progress
	next.Error, next.Cause = text(failure.Error()), causeOf(failure)
	return cmp.Or(j.commit(ctx, next), failure)
}

// copied commits that the copy has succeeded.
func (j *job) copied(ctx context.Context, objects int) error {
	if err := j.flush(ctx); err != nil {
		return err
	}
	next := j.progress
	next.Copied, next.Objects, next.Done, next.Total = true, objects, j.total.Load(), j.total.Load()
	return j.commit(ctx, next)
}

// switched reports whether the copy has begun in an earlier epoch. The volume may have other bytes since.
func (j *job) switched() bool { return j.progress.Epoch != 0 && j.progress.Epoch != j.token.Epoch }

// fresh returns the progress of a copy that begins now.
func (j *job) fresh() fsm.JobProgress {
	later := j.progress.BeganAt.Time().Add(time.Second) // names at the store count seconds
	return fsm.JobProgress{Epoch: j.token.Epoch, BeganAt: max(fsm.TimeOf(time.Now()), fsm.TimeOf(later)), Total: j.progress.Total}
}

// beginHere commits the beginning of a copy. After a switch it does so again, because the replica may
// lack blocks that were flushed.
func (j *job) beginHere(ctx context.Context) error {
	if j.progress.Epoch == 0 || j.switched() && j.progress.Error == "" { //mutant:restore-keeps-its-offset
		if j.switched() {
			j.closeBlocks(ctx)
		}
		return j.commit(ctx, j.fresh())
	}
	return nil
}
