package worker

import (
	"context"
	"errors"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A job commits these stages of its [fsm.JobProgress], so that any member can resume it:
//
//	stage      field       committed by
//	started    Epoch       commitStart or startBackup
//	opened     Opened      openDisk
//	copying    Done        checkpoint
//	succeeded  Copied      commitSuccess
//	failed     Error       commitFailure
//
// Cleanup follows the last two. Otherwise a member could resume a copy whose beginning is already deleted.

// commitProgress replaces the job's progress in the Raft log. A failure interrupts the attempt, unless the
// progress is invalid: that fails the job, because another attempt would report the same.
func (j *job) commitProgress(ctx context.Context, next fsm.JobProgress) error {
	next.Reports = j.progress.Reports + 1
	if err := j.reportProgress(ctx, next); err != nil {
		if !errors.Is(err, fsm.ErrInvalid) {
			j.interrupt(err)
		}
		return err
	}
	j.progress = next
	return nil
}

// reportProgress returns nil only if the state has the new progress.
func (j *job) reportProgress(ctx context.Context, next fsm.JobProgress) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	cmd := fsm.ReportJob{Operation: j.op.ID, Host: j.env.host, Epoch: j.token.Epoch, Progress: next}
	if err := j.env.member.report(ctx, cmd); err != nil {
		return err
	}
	if j.currentRecord().JobProgress != next { // a stale report is dropped without an error
		return errSuperseded
	}
	return nil
}

func (j *job) hasStarted() bool { return j.progress.Epoch != 0 }

func (j *job) hasFailed() bool { return j.progress.Error != "" }

// startedBeforeFailover reports whether the copy began in an earlier epoch. The volume at the new site
// may have different data.
func (j *job) startedBeforeFailover() bool {
	return j.hasStarted() && j.progress.Epoch != j.token.Epoch
}

// initialProgress returns the progress of a copy that starts now.
func (j *job) initialProgress() fsm.JobProgress {
	// Object names contain the start time in seconds, and a restarted backup needs new names.
	earliest := j.progress.BeganAt.Time().Add(time.Second)
	return fsm.JobProgress{
		Epoch:   j.token.Epoch,
		BeganAt: max(fsm.TimeOf(time.Now()), fsm.TimeOf(earliest)),
		Total:   j.progress.Total,
	}
}

// commitStart starts the copy, unless an earlier attempt has. After a failover it starts over, because the
// replica may lack blocks that were flushed at the former primary.
func (j *job) commitStart(ctx context.Context) error {
	mustRestart := j.startedBeforeFailover() && !j.hasFailed() //mutant:restore-keeps-its-offset
	if j.hasStarted() && !mustRestart {
		return nil
	}
	if mustRestart {
		j.closeDisk(ctx)
	}
	return j.commitProgress(ctx, j.initialProgress())
}

// copyUnlessFinished returns the result that an earlier attempt has committed, or else runs copyData and
// commits a failure. On success, copyData itself calls [job.commitSuccess].
func (j *job) copyUnlessFinished(ctx context.Context, copyData func(context.Context) error) error {
	if j.hasFailed() {
		return WithCause(j.progress.Cause, errors.New(j.progress.Error))
	}
	if j.progress.Copied {
		return nil
	}
	if failure := j.runCancellable(ctx, copyData); failure != nil {
		return j.commitFailure(ctx, failure)
	}
	return nil
}

// commitFailure records that the job has failed. It returns the failure, or the error of the commit.
func (j *job) commitFailure(ctx context.Context, failure error) error {
	next := j.progress
	next.Error = sanitizeText(failure.Error())
	next.Cause = causeIn(&j.op, failure)
	if err := j.commitProgress(ctx, next); err != nil {
		return err
	}
	return failure
}

// commitSuccess flushes the disk, and records that the copy is complete. Only a backup has an object count.
func (j *job) commitSuccess(ctx context.Context, objectCount int) error {
	if err := j.flushDisk(ctx); err != nil {
		return err
	}
	next := j.progress
	next.Copied = true
	next.Objects = objectCount
	next.Total = j.transfer.total.Load()
	next.Done = next.Total
	return j.commitProgress(ctx, next)
}
