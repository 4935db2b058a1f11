package worker

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/runtimer"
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

// watchdog keeps a driver that hangs in its storage from delaying a forced failover. It cancels an Open that
// does not return, and kills a driver whose calls do not.
type watchdog struct {
	*member

	status  *conditionReporter
	drainer *drainer

	// cancelledFor is the forced failover that has cancelled an Open. That failover does not cancel the
	// next Open, which may be waiting for the first to end.
	cancelledFor string
}

// openDriver opens a driver, and reports an Open that takes long. It ends an Open whose site the
// cluster has left, or that holds up a forced failover. Such an Open may never return from a lost site.
func (wd *watchdog) openDriver(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
	timeout := responseTimeout
	s := wd.cfg.State.Applied()
	f, _ := s.Unfinished(wd.clusterName(s))
	if s.Moving() != nil || f.Phase == fsm.Switching || wd.roleIn(s) == fsm.RoleActive {
		timeout = loadTimeout
	}
	stopTimer := runtimer.After(timeout, func() { wd.status.noteProblem(errNoAnswer.Error()) })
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
		wd.status.noteStuck(false)
		wg.Go(func() { wd.drainer.drainWhileOpening(ctx) })
	}
	wg.Go(func() { wd.cancelHungOpen(ctx, req.Token.Epoch, &canDrain, cancel) })
	return wd.svc.Open(ctx, req)
}

// cancelHungOpen cancels an Open that outlasts its epoch or delays a forced failover. The context ends
// when the Open returns.
func (wd *watchdog) cancelHungOpen(
	ctx context.Context, epoch uint64, canDrain *atomic.Bool, cancel context.CancelCauseFunc,
) {
	loadDeadline := time.Now().Add(loadTimeout)
	sameEpoch, stop := wd.state.contextWhile(ctx, func(s *fsm.State) bool {
		return tokenOf(s, wd.svc.Host).Epoch == epoch
	})
	defer stop()

	// Wait for a forced failover that needs this member's drain, or for the end of the epoch.
	var failover string
	wd.state.waitUntil(sameEpoch, func(s *fsm.State) bool {
		if id, due := wd.pendingForcedDrain(s); due && id != wd.cancelledFor {
			failover = id
		}
		return failover != ""
	})

	// A member that drains while it opens delays no failover, so its driver may finish loading.
	if canDrain.Load() {
		_ = sleep.For(sameEpoch, time.Until(loadDeadline))
	}

	// The Open gets as long to return as any other call that delays a forced failover.
	if sleep.For(ctx, hungCallTimeout) != nil {
		return
	}
	wd.cancelledFor = failover
	cancel(errNoAnswer) //mutant:hung-open-has-the-whole-drain
}

// killHungDriver kills the driver's process if one of its calls holds up the drain of a forced
// failover. It returns after the kill, or when ctx ends.
func (wd *watchdog) killHungDriver(ctx context.Context, driver driverhost.Process) {
	var failover string
	drains := func(s *fsm.State) (owed bool) {
		failover, owed = wd.pendingForcedDrain(s)
		return owed
	}
	for ctx.Err() == nil && wd.state.waitUntil(ctx, drains) {
		drained := wd.drainsInTime(ctx, failover)
		if !drained && wd.gate.hasRunningCalls() {
			wd.logger.Warn("killing a driver that delays a forced failover",
				"failover", failover, "after", hungCallTimeout)
			driver.Kill()
			return
		}
	}
}

// drainsInTime reports whether this service drains for a failover within hungCallTimeout.
func (wd *watchdog) drainsInTime(ctx context.Context, failover string) bool {
	wanted, stop := wd.state.contextWhile(ctx, func(s *fsm.State) bool {
		now, owed := wd.pendingForcedDrain(s)
		return owed && now == failover
	})
	defer stop()
	hung := make(chan struct{})
	stopTimer := runtimer.After(hungCallTimeout, func() { close(hung) })
	defer stopTimer()
	return !receive(wanted, hung)
}

// pendingForcedDrain returns the forced failover that waits for this service to drain.
func (wd *watchdog) pendingForcedDrain(s *fsm.State) (failover string, owed bool) {
	task, owed := s.Todo(wd.svc.Host, 0)
	if !owed || task.Kind != fsm.TaskDrain {
		return "", false
	}
	record, _ := s.Failover(task.Failover)
	return record.ID, record.Mode == fsm.Forced //mutant:hung-call-has-the-whole-drain,planned-calls-killed
}

// copyCancelTimeout is how long a cancelled copy may delay the drain of a planned failover.
const copyCancelTimeout = 5 * time.Second

// watchCopy kills the driver's process if a copy ignores a drain, because it might run for
// hours. The context is that of the call. The caller calls stop once it has left the gate.
func (m *member) watchCopy(ctx context.Context, driver driverhost.Process) (stop func()) {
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
			if errors.Is(m.gate.admits(fsm.CallVolume), fsm.ErrFailingOver) {
				m.logger.Warn("killing a driver whose copy delays a failover", "after", copyCancelTimeout)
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
