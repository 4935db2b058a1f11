package driverhost

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// reportJobEvery is the most work that an interruption costs a job.
const reportJobEvery = 10 * time.Second

var errCancelled = errors.New("it was cancelled")

// job is one try of an operation on a backup, an image or a migration, within one epoch. Only its driver calls pass
// the gate, so no drain waits for a store. A closed gate ends the try, and the next one continues from
// the log. The try of an image waits there instead, because it would have to begin again.
type job struct {
	*worker

	driver    Process
	op        fsm.Operation   // as it was when the try began
	progress  fsm.JobProgress // that is committed
	token     Token
	interrupt context.CancelCauseFunc
	lostOnce  func() // counts the loss of the driver's process, however many calls have met it

	done, total atomic.Int64           // as the store has reported them
	waits       atomic.Pointer[string] // see [fsm.JobProgress]
	diskFailed  atomic.Bool            // so the backup is not to blame
}

// tryJob is [worker.try] for a job. The error of run counts only if the try was not interrupted.
func (w *worker) tryJob(ctx context.Context, driver Process, op fsm.Operation, run func(context.Context, *job) (done, error)) (result, error) {
	held, _ := w.svc.Lease.Current()
	if held == nil {
		return result{}, errNoLease
	}
	j := &job{worker: w, driver: driver, lostOnce: sync.OnceFunc(func() { w.noteLoss(op.ID) })}
	w.state.View(func(s *fsm.State) {
		j.op, _ = s.Operation(op.ID)
		j.progress, j.token = j.op.Job.JobProgress, tokenOf(s, w.svc.Host)
	})
	if copiesImage(op) {
		ctx, j.interrupt = context.WithCancelCause(ctx)
	} else {
		ctx, j.interrupt = withLease(ctx, held, w.svc.Lease)
	}
	defer j.interrupt(context.Canceled)
	ctx, stop := w.while(ctx, func(s *fsm.State) bool {
		return w.owes(op)(s) && tokenOf(s, w.svc.Host) == j.token && (copiesImage(op) || s.Admit(w.svc.Host, j.token.Epoch, fsm.CallVolume) == nil)
	})
	defer stop()
	did, failure := run(ctx, j)
	return result{done: did, token: j.token, failure: failure}, context.Cause(ctx)
}

// call makes a driver call through the gate. If that has no result, the try ends.
func (j *job) call(ctx context.Context, method func(context.Context, BlockDriver) error) error {
	blocks, err := offered[BlockDriver](j.driver, j.driver.Capabilities().Blocks, "blocks")
	if err != nil {
		return err
	}
	res, err := j.pass(ctx, func(ctx context.Context, token Token) (done, error) {
		if token != j.token {
			return done{}, ErrFenced
		}
		return done{}, method(ctx, blocks)
	})
	if res.failure != nil && ctx.Err() == nil {
		j.diskFailed.Store(true)
	}
	if err == nil {
		return res.failure
	}
	if ctx.Err() == nil { // or the caller itself has given the call up
		j.interrupt(err)
	}
	return err
}

// pass makes a call inside the gate. For an image, it repeats one that only the gate has ended.
func (j *job) pass(ctx context.Context, call func(context.Context, Token) (done, error)) (result, error) {
	for pause := newBackoff(j.cfg.Retry); ; pause.wait(ctx) {
		res, err := j.inGate(ctx, j.driver, j.op, j.lostOnce, call)
		if err == nil || !copiesImage(j.op) || errors.Is(err, ErrDriverLost) || errors.Is(err, ErrFenced) || !j.awaitGate(ctx, j.op) {
			return res, err
		}
	}
}

// commit makes progress the job's. If the log does not take it, the try ends.
func (j *job) commit(ctx context.Context, progress fsm.JobProgress) error {
	err := context.Cause(ctx)
	if progress.Reports = j.progress.Reports + 1; err == nil {
		err = j.report(ctx, fsm.ReportJob{Operation: j.op.ID, Host: j.svc.Host, Epoch: j.token.Epoch, Progress: progress})
	}
	switch {
	case errors.Is(err, fsm.ErrInvalid): // another try would report the same
	case err == nil && j.steered().JobProgress == progress:
		j.progress = progress
	default:
		err = cmp.Or(err, errSuperseded)
		j.interrupt(err)
	}
	return err
}

// steered returns the job as the state has it now.
func (j *job) steered() fsm.Job {
	var op fsm.Operation
	j.state.View(func(s *fsm.State) { op, _ = s.Operation(j.op.ID) })
	return op.Job
}

// unlessCancelled runs work until a user cancels the job.
func (j *job) unlessCancelled(ctx context.Context, work func(context.Context) error) error {
	if j.op.Job.Cancelled {
		return errCancelled
	}
	ctx, stop := j.while(ctx, func(s *fsm.State) bool {
		op, _ := s.Operation(j.op.ID)
		return !op.Job.Cancelled
	})
	defer stop()
	err := work(ctx)
	if err != nil && j.steered().Cancelled {
		return errCancelled
	}
	return err
}

// atStore repeats a call while a store, a service or the source of a migration is away. Meanwhile it commits how
// far the call has got, and why it waits.
func (j *job) atStore(ctx context.Context, call func(context.Context) error) error {
	j.reached(j.progress.Done, j.progress.Total)
	ctx, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() {
		ended <- persist(ctx, j.logger.With("job", j.op.ID, "volume", j.op.VolumeID), "store", j.done.Load, func() error {
			err := call(ctx)
			if _, away := Pause(err); away {
				j.waits.Store(new(text(err.Error())))
			}
			return err
		})
	})
	for {
		select {
		case err := <-ended:
			return err
		case <-time.After(reportJobEvery):
			if err := j.checkpoint(ctx); err != nil {
				return err
			}
		}
	}
}

// resumed returns the progress for a call of the store, within atStore.
func (j *job) resumed() Progress { return Progress{From: j.done.Load(), Reached: j.reached} }

func (j *job) reached(bytes, total int64) {
	j.total.Store(total)
	j.done.Store(bytes)
	j.waits.Store(new(""))
}

// checkpoint commits the progress. It reads that before the flush, which must cover it.
func (j *job) checkpoint(ctx context.Context) error {
	next := j.progress
	if next.Done, next.Total, next.Waits = j.done.Load(), j.total.Load(), *j.waits.Load(); next == j.progress {
		return nil
	}
	if next.Done != j.progress.Done {
		if err := j.flush(ctx); err != nil { //mutant:progress-before-the-flush
			return err
		}
	}
	return j.commit(ctx, next)
}
