package worker

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// rollbackPause is the time between a member's tries of a rollback. It doubles up to longestRollbackPause if
	// the rollback seems to crash the driver.
	rollbackPause        = 10 * time.Second
	longestRollbackPause = 10 * time.Minute

	// reorderEvery is how often a member reads the order of the rollbacks, which changes when a run lists its instances.
	reorderEvery = time.Second

	// firstRollbacks is how many rollbacks a member begins with, so that the first instances need not share the
	// storage with many others. The number doubles with each reading of the order, up to [pointCallsAtOnce].
	firstRollbacks = 4

	// suspectFailures is after how many failed tries in a row a member takes the fault for its own.
	suspectFailures = 4
)

// rollbackSharer makes this member take its share of the open rollbacks, see [fsm.ClaimRollbacks].
type rollbackSharer struct {
	*member

	status       *conditionReporter
	measurements *measurementStore
}

// run works until ctx ends, if the driver can.
func (r *rollbackSharer) run(ctx context.Context, driver driverhost.Driver) {
	keeper, ok := driver.(driverhost.PointKeeper)
	if !ok || !driver.Capabilities().Points {
		return
	}
	for ctx.Err() == nil && r.state.waitUntil(ctx, r.isNeeded) {
		r.gate.await(ctx, fsm.CallLook, r.isNeeded)
		if err := r.runWithLock(ctx, keeper); err != nil {
			_ = sleep.For(ctx, reorderEvery)
		}
	}
}

// isNeeded reports whether the cluster has open rollbacks, and this member could make them.
func (r *rollbackSharer) isNeeded(s *fsm.State) bool {
	cl, _ := s.Cluster(r.clusterName(s))
	if !s.HasOpenRollbacks(cl.Name) || s.Supports(fsm.ClaimRollbacks{}) != nil {
		return false
	}
	svc, _ := s.Service(r.svc.Host)
	return svc.CannotWork(&cl) == nil && s.Admit(r.svc.Host, cl.Epoch, fsm.CallLook) == nil
}

// runWithLock works in one epoch, while it is needed. It gives up the lock, and so its claims, only after its last call.
func (r *rollbackSharer) runWithLock(ctx context.Context, driver driverhost.PointKeeper) error {
	s := r.cfg.State.Applied()
	session := &pointSession{member: r.member, driver: driver, measurements: r.measurements, cluster: r.clusterName(s), epoch: tokenOf(s, r.svc.Host).Epoch}
	wanted, stopWanting := r.state.contextWhile(ctx, func(s *fsm.State) bool { return session.isCurrent(s) && r.isNeeded(s) })
	defer stopWanting()

	name := fsm.RollbackLock(r.svc.Host)
	unlock, err := r.status.acquireLock(wanted, name)
	if err != nil {
		return err
	}
	defer unlock()

	// A lock that the leader has freed returns with another index.
	lock, isHeld := r.cfg.State.Applied().Lock(session.cluster, name)
	if !isHeld {
		return errSuperseded
	}
	held, stopHolding := r.state.contextWhile(wanted, func(s *fsm.State) bool {
		now, _ := s.Lock(session.cluster, name)
		return now.Index == lock.Index
	})
	defer stopHolding()
	newPointReturner(session, lock.Index).run(held)
	return nil
}

// pointReturner makes open rollbacks at the active site, in the order of [fsm.State.RollbacksInOrder]. Each try has a
// goroutine, because a large volume may take long. Only the goroutine of run uses the fields that change.
type pointReturner struct {
	*pointSession

	// lock is the index of the lock under which it claims rollbacks. With 0, it makes those that are not shared.
	lock uint64

	queue     []string // sets
	reorderAt time.Time
	slots     int

	// A member with a fault of its own fails faster than the others work, and would make every rollback stuck. So
	// while it keeps failing and others work, it yields: with each reading of the order, it tries one untried rollback.
	failures int // in a row
	lastOpen int // rollbacks at the last reading
	yields   bool

	busy      map[string]bool      // by set
	isAlone   bool                 // the running try may crash the driver, so no other begins
	nextTryAt map[string]time.Time // by [fsm.Rollback].KeepAs
	ended     chan endedTry        // has room for all running tries
}

type endedTry struct {
	set    string
	keepAs string
	err    error
}

func newPointReturner(session *pointSession, lock uint64) *pointReturner {
	return &pointReturner{
		pointSession: session, lock: lock,
		busy: map[string]bool{}, nextTryAt: map[string]time.Time{}, ended: make(chan endedTry, pointCallsAtOnce),
	}
}

// run works until ctx ends, and then waits for its tries.
func (r *pointReturner) run(ctx context.Context) {
	var tries sync.WaitGroup
	defer tries.Wait()
	hasWork := func(s *fsm.State) bool { return s.HasOpenRollbacks(r.cluster) }
	for ctx.Err() == nil && r.state.waitUntil(ctx, hasWork) {
		r.gate.await(ctx, fsm.CallLook, r.isCurrent)
		sets := r.nextSets(r.cfg.State.Applied())
		if err := r.claim(ctx, sets); err != nil && ctx.Err() == nil {
			r.logger.Debug("rollbacks not claimed", "error", err)
			_ = sleep.For(ctx, reorderEvery)
		}

		s := r.cfg.State.Applied()
		for _, set := range sets {
			h := s.PointHistory(r.cluster, set)
			if !r.owns(s, &h) {
				continue // another member was faster
			}
			r.busy[set] = true
			tries.Go(func() { r.ended <- endedTry{set: set, keepAs: h.Rollback.KeepAs, err: r.try(ctx, s, &h)} })
		}
		if len(sets) == 0 {
			r.awaitEnds(ctx)
		}
	}
}

// owns reports whether this member may work on the rollback of a history.
func (r *pointReturner) owns(s *fsm.State, h *fsm.PointHistory) bool {
	if !h.Rollback.IsOpen() || h.Rollback.Lock != r.lock {
		return false
	}
	return !h.Rollback.Shared || s.IsClaimed(h)
}

// nextSets takes as many sets from the queue as may begin now.
func (r *pointReturner) nextSets(s *fsm.State) (sets []string) {
	if !time.Now().Before(r.reorderAt) {
		r.reorder(s)
	}
	r.isAlone = r.isAlone && len(r.busy) > 0

	for ; len(r.queue) > 0 && !r.isAlone && len(r.busy)+len(sets) < r.slots; r.queue = r.queue[1:] {
		h := s.PointHistory(r.cluster, r.queue[0])
		if !r.isDue(s, &h) {
			continue
		}
		if r.mayCrashDriver(&h) {
			if len(r.busy)+len(sets) > 0 {
				break
			}
			r.isAlone = true
		}
		sets = append(sets, h.Set)
		if r.yields {
			r.queue = nil
			break
		}
	}
	return sets
}

// reorder fills the queue again, and adjusts the number of slots.
func (r *pointReturner) reorder(s *fsm.State) {
	began := time.Now()
	if hasBacklog := len(r.queue) > 0; hasBacklog {
		r.slots = min(2*r.slots, pointCallsAtOnce)
	} else if len(r.busy) == 0 {
		r.slots = firstRollbacks
	}
	r.queue = s.RollbacksInOrder(r.cluster)

	someHaveEnded := len(r.queue) < r.lastOpen
	r.lastOpen = len(r.queue)
	r.yields = r.failures >= suspectFailures && (someHaveEnded || r.othersHaveClaims(s))
	r.reorderAt = time.Now().Add(max(reorderEvery, restShare*time.Since(began)))
}

// othersHaveClaims reports whether another member works on a rollback that is not stuck.
func (r *pointReturner) othersHaveClaims(s *fsm.State) bool {
	for h := range s.OpenRollbacks(r.cluster) {
		if r.isOfAnother(s, &h) && !h.Rollback.IsStuck() {
			return true
		}
	}
	return false
}

func (r *pointReturner) isOfAnother(s *fsm.State, h *fsm.PointHistory) bool {
	return s.IsClaimed(h) && h.Rollback.Lock != r.lock
}

// isDue reports whether this member should try the rollback of a history now.
func (r *pointReturner) isDue(s *fsm.State, h *fsm.PointHistory) bool {
	rollback := h.Rollback
	if !rollback.IsOpen() || rollback.Shared != (r.lock != 0) || r.busy[h.Set] {
		return false
	}
	if r.isOfAnother(s, h) {
		return false
	}
	if r.yields && rollback.Tries > 0 && !r.owns(s, h) {
		return false
	}

	// This driver has just started, or is the next one to crash.
	if _, waits := r.nextTryAt[rollback.KeepAs]; !waits && r.mayCrashDriver(h) && rollback.Tries > 2 {
		pause := sleep.Backoff(rollbackPause, longestRollbackPause, int(rollback.Tries)-3)
		r.nextTryAt[rollback.KeepAs] = time.Now().Add(pause)
	}
	return !time.Now().Before(r.nextTryAt[rollback.KeepAs]) && len(s.DueVolumes(h)) > 0
}

// mayCrashDriver reports whether a repeated try of a rollback has lost its member. A first one may have had bad luck.
func (r *pointReturner) mayCrashDriver(h *fsm.PointHistory) bool {
	return h.Rollback.Tries > 1 && h.Rollback.Lock != 0 && h.Rollback.Lock != r.lock
}

// claim asks for the rollbacks of some sets, in one commit.
func (r *pointReturner) claim(ctx context.Context, sets []string) error {
	if r.lock == 0 || len(sets) == 0 {
		return nil
	}
	return r.report(ctx, fsm.ClaimRollbacks{Host: r.svc.Host, Epoch: r.epoch, Lock: r.lock, Sets: sets})
}

// awaitEnds waits until a try ends or the order is due, and notes all tries that have ended.
func (r *pointReturner) awaitEnds(ctx context.Context) {
	select {
	case end := <-r.ended:
		r.noteEnd(end)
	case <-time.After(time.Until(r.reorderAt)):
	case <-ctx.Done():
	}
	for len(r.ended) > 0 {
		r.noteEnd(<-r.ended)
	}
}

// noteEnd frees the slot of a try, and delays the next try if this one has failed.
func (r *pointReturner) noteEnd(end endedTry) {
	delete(r.busy, end.set)
	delete(r.nextTryAt, end.keepAs)
	switch {
	case end.err == nil:
		r.failures = 0
	case !errors.Is(end.err, errNotAdmitted):
		r.failures++
		r.nextTryAt[end.keepAs] = time.Now().Add(rollbackPause)
	}
}
