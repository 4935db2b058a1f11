package worker

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// taskRunner does the one task that the state assigns to a member at a time: drain, promote, switch,
// freeze or thaw.
type taskRunner struct {
	*member

	tasks    *taskWatcher
	status   *conditionReporter
	drainer  *drainer
	promoter *promoter
	switcher *switcher
}

// run does the tasks that are due, and retries those that fail.
func (tr *taskRunner) run(ctx context.Context, driver driverhost.Driver) error {
	pause := newBackoff(tr.cfg.Retry)
	var last fsm.Task
	var logged lastLogged
	for ctx.Err() == nil { //mutant:worker-edge-triggered
		task, due, changed := tr.tasks.nextTask()
		if err := tr.status.checkOwnership(); err != nil {
			return err
		}

		// A new task does not inherit the pause of the one that has failed.
		if task != last {
			pause.reset()
			last = task
			logged = ""
		}
		if !due {
			receive(ctx, changed)
			continue
		}

		err := tr.runTask(ctx, driver, task)
		switch {
		case err == nil || ctx.Err() != nil:
			continue
		case errors.Is(err, errForeign):
			return err
		}

		isNew := logged.changes(err.Error())
		if isNew {
			tr.logger.Warn("task failed, retrying",
				"task", task.Kind, "failover", task.Failover, "epoch", task.Epoch, "error", err)
		}
		tr.tasks.pauseWhileDue(ctx, pause, task)
	}
	return context.Cause(ctx)
}

func (tr *taskRunner) runTask(ctx context.Context, driver driverhost.Driver, task fsm.Task) error {
	switch task.Kind {
	case fsm.TaskDrain:
		return tr.drainer.drain(ctx, task)
	case fsm.TaskPromote:
		return tr.promoter.promote(ctx, driver, task)
	case fsm.TaskSwitch:
		return tr.switcher.switchTo(ctx, driver, task)
	case fsm.TaskFreeze, fsm.TaskThaw:
		return tr.freezeOrThaw(ctx, driver, task)
	}
	return fmt.Errorf("task %d: %w", task.Kind, fsm.ErrInvalid)
}

// freezeOrThaw tells the driver that the backend's management is frozen, or thawed.
func (tr *taskRunner) freezeOrThaw(ctx context.Context, driver driverhost.Driver, task fsm.Task) error {
	wanted, stop := tr.tasks.whileDue(ctx, task)
	defer stop()
	if _, err := tr.awaitLease(wanted); err != nil {
		return err
	}
	admitted, token, leave, err := tr.gate.enter(wanted, purpose{fsm.CallFreeze, tr.tasks.isDue(task)})
	if err != nil {
		return err
	}

	frozen := task.Kind == fsm.TaskFreeze
	call := driver.ThawBackend
	if frozen {
		call = driver.FreezeBackend
	}
	err = call(admitted, token)
	leave()
	if err != nil {
		return err
	}

	return tr.report(ctx, fsm.FreezeReported{Cluster: task.Cluster, Host: tr.svc.Host, Frozen: frozen})
}

// taskWatcher tells which task is due. That depends on the state, and on the epoch that the driver was told.
type taskWatcher struct {
	*member

	capabilities atomic.Pointer[driverhost.Capabilities] // of the last driver that was opened; nil before the first
}

// nextTask returns the task that is due now.
func (tw *taskWatcher) nextTask() (task fsm.Task, due bool, changed <-chan struct{}) {
	told := tw.gate.lastTold()
	changed = tw.state.View(func(s *fsm.State) { task, due = s.Todo(tw.svc.Host, told) })
	return task, due, changed
}

// isDue returns a check whether task is still due.
func (tw *taskWatcher) isDue(task fsm.Task) func(*fsm.State) bool {
	told := tw.gate.lastTold()
	return func(s *fsm.State) bool {
		now, due := s.Todo(tw.svc.Host, told)
		return due && now == task
	}
}

// whileDue returns a context that ends when task is no longer due.
func (tw *taskWatcher) whileDue(ctx context.Context, task fsm.Task) (context.Context, func()) {
	return tw.state.contextWhile(ctx, tw.isDue(task))
}

// pauseWhileDue waits before a retry of task, or until another task is due. Other changes
// of the state do not shorten the pause: otherwise a driver that refuses would be called at
// every commit.
func (tw *taskWatcher) pauseWhileDue(ctx context.Context, pause *backoff, task fsm.Task) {
	wanted, stop := tw.whileDue(ctx, task)
	defer stop()
	pause.wait(wanted)
}

// lastCapabilities returns the capabilities of the last driver that was opened.
func (tw *taskWatcher) lastCapabilities() driverhost.Capabilities {
	if has := tw.capabilities.Load(); has != nil {
		return *has
	}
	return driverhost.Capabilities{}
}

// setCapabilities records the capabilities of a driver that has just been opened.
func (tw *taskWatcher) setCapabilities(has driverhost.Capabilities) { tw.capabilities.Store(&has) }
