package worker

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// drainer reports that a member has no driver call in flight, so that a failover may promote the target. It
// needs no driver: a member also drains while its driver is opening, lost or broken.
type drainer struct {
	*member

	tasks *taskWatcher
}

// drain waits for running calls, which the state has already cancelled, and reports.
func (dr *drainer) drain(ctx context.Context, task fsm.Task) error {
	wanted, stop := dr.tasks.whileDue(ctx, task)
	defer stop()

	// The gate's watcher may not have seen the failover yet, so cancel the calls here too.
	dr.gate.cancelUnwanted()
	if err := dr.gate.awaitIdle(wanted); err != nil { //mutant:drain-does-not-wait
		return fmt.Errorf("drain: %w", err)
	}

	return dr.report(ctx, fsm.MemberDrained{Failover: task.Failover, Attempt: task.Attempt, Host: dr.svc.Host})
}

// drainWhileOpening reports each drain that is due, until ctx ends. No earlier driver may be left.
func (dr *drainer) drainWhileOpening(ctx context.Context) {
	pause := newBackoff(dr.cfg.Retry)
	for ctx.Err() == nil {
		task, due, changed := dr.tasks.nextTask()
		if due && task.Kind == fsm.TaskDrain {
			if err := dr.drain(ctx, task); err != nil {
				pause.wait(ctx)
				continue
			}
		}
		receive(ctx, changed)
	}
}

// drainAfterDriverLoss reports the drain of a service whose driver process has ended. No call can be
// running then. It does so before the next driver opens, because that may take long at a
// lost site.
func (dr *drainer) drainAfterDriverLoss(ctx context.Context) error {
	task, due, _ := dr.tasks.nextTask()
	if !due || task.Kind != fsm.TaskDrain {
		return nil
	}
	return dr.drain(ctx, task)
}

// waitWithoutDriver waits for d. Meanwhile it makes the reports that need no driver: that
// the member has drained, and that the outcome of its promotion is unknown. The caller
// must ensure that no process works on the storage, and that none starts before this
// function returns.
func (dr *drainer) waitWithoutDriver(ctx context.Context, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	for ctx.Err() == nil {
		report, changed := dr.owedWithoutDriver()
		if report != nil {
			if err := dr.report(ctx, report); err != nil && ctx.Err() == nil {
				dr.logger.Debug("report without a driver not committed",
					"report", fmt.Sprintf("%T", report), "error", err)
				<-ctx.Done()
			}
		}
		receive(ctx, changed)
	}
}

// owedWithoutDriver returns the report due from a member without a running driver, or nil.
func (dr *drainer) owedWithoutDriver() (report fsm.Command, changed <-chan struct{}) {
	changed = dr.state.View(func(s *fsm.State) {
		task, _ := s.Todo(dr.svc.Host, 0)
		f, _ := s.Failover(task.Failover)
		switch {
		case task.Kind == fsm.TaskDrain:
			report = fsm.MemberDrained{Failover: task.Failover, Attempt: task.Attempt, Host: dr.svc.Host}
		case task.Kind == fsm.TaskPromote && f.ClaimIndex != 0:
			report = fsm.AttemptEnded{
				Failover:   task.Failover,
				Attempt:    task.Attempt,
				ClaimIndex: f.ClaimIndex,
				Error:      driverhost.ErrDriverLost.Error(),
			}
		}
	})
	return report, changed
}
