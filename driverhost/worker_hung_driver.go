package driverhost

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// hungAfter is how long cancelled calls may delay the drain of a forced failover. A call
// that takes longer hangs in storage that is presumed lost. In a planned failover, calls
// may use the whole drain timeout.
const hungAfter = 2 * time.Second

// answerWithin is how long a driver may take to open, and to accept its site, before the
// service reports an error. The call continues, and its success clears the error.
const answerWithin = 10 * time.Second //mutant:hung-start-shown-as-current

// wakeWithin is how long a driver may take to load on a busy node. No forced failover ends an Open
// sooner, once the member can drain. During a move, the service reports no error sooner: an operator
// then watches all drivers load at once, and no user's request waits for them. Nor does it while
// members are told of a switch, because the failover would end without it.
const wakeWithin = time.Minute

// errNoAnswer means that a driver does not return from a call to its storage.
var errNoAnswer = errors.New("the storage does not answer")

// openDriver opens a driver, and reports an Open that takes long. It ends an Open whose site the
// cluster has left, or that holds up a forced failover. Such an Open may never return from a lost site.
func (w *worker) openDriver(ctx context.Context, req OpenRequest) (Process, error) {
	patience := answerWithin
	s := w.cfg.State.Applied()
	if f, _ := s.Unfinished(w.clusterName(s)); s.Moving() != nil || f.Phase == fsm.Switching {
		patience = wakeWithin
	}
	defer after(patience, func() { w.noteProblem(errNoAnswer.Error()) })()
	ctx, cancel := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel(context.Canceled)
	// Opening passes no gate, so a member drains as soon as the earlier driver is gone. A driver that
	// takes long to load then need not begin again.
	var alone atomic.Bool
	req.OnAlone = func() {
		alone.Store(true)
		w.noteStuck(false)
		wg.Go(func() { w.drainWhileOpening(ctx) })
	}
	began := time.Now()
	wg.Go(func() {
		failover := ""
		current, stopCurrent := w.state.contextWhile(ctx, func(s *fsm.State) bool { return tokenOf(s, w.svc.Host).Epoch == req.Token.Epoch })
		defer stopCurrent()
		w.state.waitUntil(current, func(s *fsm.State) bool {
			if f, drains := w.forcedDrainIn(s); drains && f != w.cancelledFor {
				failover = f
			}
			return failover != ""
		})
		if alone.Load() {
			receive(current, time.After(time.Until(began.Add(wakeWithin))))
		}
		select {
		case <-time.After(hungAfter):
			w.cancelledFor = failover
			cancel(errNoAnswer) //mutant:hung-open-has-the-whole-drain
		case <-ctx.Done():
		}
	})
	return w.svc.Open(ctx, req)
}

// drainWhileOpening reports each drain that is due, until ctx ends. No earlier driver may be left.
func (w *worker) drainWhileOpening(ctx context.Context) {
	pause := newBackoff(w.cfg.Retry)
	for ctx.Err() == nil {
		task, due, changed := w.nextTask()
		if due && task.Kind == fsm.TaskDrain && w.drain(ctx, task) != nil {
			pause.wait(ctx)
			continue
		}
		receive(ctx, changed)
	}
}

// killHung kills the driver's process if one of its calls holds up the drain of a forced
// failover. It returns after the kill, or when ctx ends.
func (w *worker) killHung(ctx context.Context, driver Process) {
	var f string
	drains := func(s *fsm.State) (owed bool) {
		f, owed = w.forcedDrainIn(s)
		return owed
	}
	for ctx.Err() == nil && w.state.waitUntil(ctx, drains) {
		if !w.drainsWithin(ctx, f) && w.busy() {
			w.logger.Warn("killing a driver that delays a forced failover", "failover", f, "after", hungAfter)
			driver.Kill()
			return
		}
	}
}

// endCopyWithin is how long a cancelled copy may delay the drain of a planned failover.
const endCopyWithin = 5 * time.Second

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
			case <-time.After(endCopyWithin):
			}
			if errors.Is(w.gate.admits(fsm.CallVolume), fsm.ErrFailingOver) {
				w.logger.Warn("killing a driver whose copy delays a failover", "after", endCopyWithin)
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

// drainsWithin reports whether this service drains for failover f within hungAfter.
func (w *worker) drainsWithin(ctx context.Context, f string) bool {
	wanted, stop := w.state.contextWhile(ctx, func(s *fsm.State) bool {
		now, owed := w.forcedDrainIn(s)
		return owed && now == f
	})
	defer stop()
	hung := make(chan struct{})
	defer after(hungAfter, func() { close(hung) })()
	return !receive(wanted, hung)
}

// forcedDrainIn returns the forced failover that waits for this service to drain.
func (w *worker) forcedDrainIn(s *fsm.State) (f string, owed bool) {
	task, owed := s.Todo(w.svc.Host, 0)
	if !owed || task.Kind != fsm.TaskDrain {
		return "", false
	}
	record, _ := s.Failover(task.Failover)
	return record.ID, record.Mode == fsm.Forced //mutant:hung-call-has-the-whole-drain,planned-calls-killed
}

// busy reports whether a driver call is running that a drain must wait for.
func (w *worker) busy() bool { return w.ungated.Load() > 0 || !w.gate.idle() }

// drainLost reports the drain of a service whose driver process has ended. No call can be
// running then. It does so before the next driver opens, because that may take long at a
// lost site.
func (w *worker) drainLost(ctx context.Context) error {
	task, due, _ := w.nextTask()
	if !due || task.Kind != fsm.TaskDrain {
		return nil
	}
	return w.drain(ctx, task)
}
