package driverhost

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

// hungCallTimeout is how long cancelled calls may delay the drain of a forced failover. A call
// that takes longer hangs in storage that is presumed lost. In a planned failover, calls
// may use the whole drain timeout.
const hungCallTimeout = 2 * time.Second

// responseTimeout is how long a driver may take to open, and to accept its site, before the
// service reports an error. The call continues, and its success clears the error.
const responseTimeout = 10 * time.Second //mutant:hung-start-shown-as-current

// loadTimeout is how long a driver may take to load on a busy node. It applies in four cases:
//
//   - A forced failover does not cancel an Open sooner, if the member can drain meanwhile.
//   - A migration from Cinder reports no error sooner, because all drivers load at once and no user waits.
//   - A switch reports no error sooner, because the failover would then finish without this member.
//   - An exclusive driver reports no error sooner, because a standby would then take over.
const loadTimeout = time.Minute

// errNoAnswer means that a driver does not return from a call to its storage.
var errNoAnswer = errors.New("the storage does not answer")

// openDriver opens a driver, and reports an Open that takes long. It ends an Open whose site the
// cluster has left, or that holds up a forced failover. Such an Open may never return from a lost site.
func (w *worker) openDriver(ctx context.Context, req OpenRequest) (Process, error) {
	timeout := responseTimeout
	s := w.cfg.State.Applied()
	f, _ := s.Unfinished(w.clusterName(s))
	if s.Moving() != nil || f.Phase == fsm.Switching || w.roleIn(s) == fsm.RoleActive {
		timeout = loadTimeout
	}
	stopTimer := afterRunTime(timeout, func() { w.noteProblem(errNoAnswer.Error()) })
	defer stopTimer()

	ctx, cancel := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel(context.Canceled)

	// Opening passes no gate, so a member drains as soon as the earlier driver is gone. A driver that
	// takes long to load then need not begin again.
	var canDrain atomic.Bool
	req.OnAlone = func() {
		canDrain.Store(true)
		w.noteStuck(false)
		wg.Go(func() { w.drainWhileOpening(ctx) })
	}
	wg.Go(func() { w.cancelHungOpen(ctx, req.Token.Epoch, &canDrain, cancel) })
	return w.svc.Open(ctx, req)
}

// cancelHungOpen cancels an Open that outlasts its epoch or delays a forced failover. The context ends
// when the Open returns.
func (w *worker) cancelHungOpen(
	ctx context.Context, epoch uint64, canDrain *atomic.Bool, cancel context.CancelCauseFunc,
) {
	loadDeadline := time.Now().Add(loadTimeout)
	sameEpoch, stop := w.state.contextWhile(ctx, func(s *fsm.State) bool { return tokenOf(s, w.svc.Host).Epoch == epoch })
	defer stop()

	// Wait for a forced failover that needs this member's drain, or for the end of the epoch.
	var failover string
	w.state.waitUntil(sameEpoch, func(s *fsm.State) bool {
		if id, due := w.pendingForcedDrain(s); due && id != w.cancelledFor {
			failover = id
		}
		return failover != ""
	})

	// A member that drains while it opens delays no failover, so its driver may finish loading.
	if canDrain.Load() {
		_ = sleep.For(sameEpoch, time.Until(loadDeadline))
	}
	if sleep.For(ctx, hungCallTimeout) != nil {
		return
	}
	w.cancelledFor = failover
	cancel(errNoAnswer) //mutant:hung-open-has-the-whole-drain
}

// drainWhileOpening reports each drain that is due, until ctx ends. No earlier driver may be left.
func (w *worker) drainWhileOpening(ctx context.Context) {
	pause := newBackoff(w.cfg.Retry)
	for ctx.Err() == nil {
		task, due, changed := w.nextTask()
		if due && task.Kind == fsm.TaskDrain {
			if err := w.drain(ctx, task); err != nil {
				pause.wait(ctx)
				continue
			}
		}
		receive(ctx, changed)
	}
}

// killHungDriver kills the driver's process if one of its calls holds up the drain of a forced
// failover. It returns after the kill, or when ctx ends.
func (w *worker) killHungDriver(ctx context.Context, driver Process) {
	var failover string
	drains := func(s *fsm.State) (owed bool) {
		failover, owed = w.pendingForcedDrain(s)
		return owed
	}
	for ctx.Err() == nil && w.state.waitUntil(ctx, drains) {
		drained := w.drainsInTime(ctx, failover)
		if !drained && w.hasRunningCalls() {
			w.logger.Warn("killing a driver that delays a forced failover", "failover", failover, "after", hungCallTimeout)
			driver.Kill()
			return
		}
	}
}

// copyCancelTimeout is how long a cancelled copy may delay the drain of a planned failover.
const copyCancelTimeout = 5 * time.Second

// watchCopy kills the driver's process if a copy ignores a drain, because it might run for
// hours. The context is that of the call. The caller calls stop once it has left the gate.
func (w *worker) watchCopy(ctx context.Context, driver Process) (stop func()) {
	returned := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		<-ctx.Done()
		for {
			select {
			case <-returned:
				return
			case <-time.After(copyCancelTimeout):
			}
			if errors.Is(w.gate.admits(fsm.CallVolume), fsm.ErrFailingOver) {
				w.logger.Warn("killing a driver whose copy delays a failover", "after", copyCancelTimeout)
				driver.Kill()
				return
			}
		}
	})
	return func() {
		close(returned)
		wg.Wait()
	}
}

// drainsInTime reports whether this service drains for a failover within hungCallTimeout.
func (w *worker) drainsInTime(ctx context.Context, failover string) bool {
	wanted, stop := w.state.contextWhile(ctx, func(s *fsm.State) bool {
		now, owed := w.pendingForcedDrain(s)
		return owed && now == failover
	})
	defer stop()
	hung := make(chan struct{})
	stopTimer := afterRunTime(hungCallTimeout, func() { close(hung) })
	defer stopTimer()
	return !receive(wanted, hung)
}

// pendingForcedDrain returns the forced failover that waits for this service to drain.
func (w *worker) pendingForcedDrain(s *fsm.State) (failover string, owed bool) {
	task, owed := s.Todo(w.svc.Host, 0)
	if !owed || task.Kind != fsm.TaskDrain {
		return "", false
	}
	record, _ := s.Failover(task.Failover)
	return record.ID, record.Mode == fsm.Forced //mutant:hung-call-has-the-whole-drain,planned-calls-killed
}

// hasRunningCalls reports whether a driver call is running that a drain must wait for.
func (w *worker) hasRunningCalls() bool { return w.ungated.Load() > 0 || !w.gate.idle() }

// drainAfterDriverLoss reports the drain of a service whose driver process has ended. No call can be
// running then. It does so before the next driver opens, because that may take long at a
// lost site.
func (w *worker) drainAfterDriverLoss(ctx context.Context) error {
	task, due, _ := w.nextTask()
	if !due || task.Kind != fsm.TaskDrain {
		return nil
	}
	return w.drain(ctx, task)
}
