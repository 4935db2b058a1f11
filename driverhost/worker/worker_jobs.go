package worker

import (
	"context"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// newJobEnv returns the part of a worker that its jobs may use.
func (w *worker) newJobEnv(caller *operationCaller, sources *sourceTable) jobEnv {
	return jobEnv{
		host:          w.svc.Host,
		node:          w.svc.Node,
		member:        w.member,
		caller:        caller,
		records:       w.records,
		measurements:  w.measurements,
		state:         w.state,
		logger:        w.logger,
		backups:       w.cfg.Backups,
		readKey:       w.cfg.Key,
		checkSpare:    w.cfg.CheckSpareKey,
		localSources:  sources,
		sourcePeers:   w.cfg.SourcePeers,
		retryDelay:    w.cfg.Retry,
		statsInterval: w.cfg.StatsEvery,
	}
}

// jobFunc does the remaining work of one kind of job.
type jobFunc func(context.Context, *job) (callOutput, error)

// tryJob is [operationRunner.tryOperation] for a job. An error means that the attempt was interrupted:
// the result is then void, and the operation is still pending.
func (r *operationRunner) tryJob(ctx context.Context, driver driverhost.Process, op fsm.Operation, run jobFunc) (result, error) {
	held, _ := r.svc.Lease.Current()
	if held == nil {
		return result{}, errNoLease
	}

	// Resume from the committed progress, which may be newer than op.
	j := &job{env: r.jobEnv, driver: driver, onDriverLost: sync.OnceFunc(func() { r.caller.noteLoss(op.ID) })}
	r.state.View(func(s *fsm.State) {
		j.op, _ = s.Operation(op.ID)
		j.token = tokenOf(s, r.svc.Host)
	})
	j.progress = j.op.Job.JobProgress

	// A resumable job stops with the lease and when the gate closes. Every job stops when it is
	// reassigned, or when the cluster switches sites.
	resumable := isResumable(op)
	if resumable {
		ctx, j.interrupt = withLease(ctx, held, r.svc.Lease)
	} else {
		ctx, j.interrupt = context.WithCancelCause(ctx)
	}
	defer j.interrupt(context.Canceled)
	ctx, stop := r.state.contextWhile(ctx, func(s *fsm.State) bool {
		if !s.Owes(r.svc.Host, op.ID) || tokenOf(s, r.svc.Host) != j.token {
			return false
		}
		return !resumable || s.Admit(r.svc.Host, j.token.Epoch, fsm.CallVolume) == nil
	})
	defer stop()

	output, failure := run(ctx, j)
	return result{callOutput: output, token: j.token, failure: failure}, context.Cause(ctx)
}
