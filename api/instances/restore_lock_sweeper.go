package instances

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	sweepInterval = 5 * time.Second
	sweepTimeout  = time.Minute // for one instance

	// orphanAge is the age from which a lock without a rollback is left over. A request locks the instances before it
	// commits its rollback, and ends within half of this time.
	orphanAge = 3 * time.Minute
)

// LockSweeper removes the locks of restores whose client or node has gone, which only an administrator could lift.
// It finds them in the inventory, so it needs no record in the log. Several nodes may run one.
type LockSweeper struct {
	Nova Locker // an [InventoryKeeper]
	Log  interface {
		Applied() *fsm.State
		Linearize(ctx context.Context) error
	}
	Logger hclog.Logger

	locks    map[string]seenLock // by instance
	unlocked map[string]bool     // instances that have yet to be checked for a rollback that began meanwhile
}

// seenLock is the lock of an instance, as of one change of that instance.
type seenLock struct {
	restoreLock

	updatedAt string
	since     time.Time // zero until its reason has been read
	hasFailed bool
}

// Run works until ctx ends.
func (w *LockSweeper) Run(ctx context.Context) error {
	w.unlocked = map[string]bool{}
	for pause(ctx, sweepInterval) == nil {
		w.sweep(ctx)
	}
	return nil
}

func (w *LockSweeper) sweep(ctx context.Context) {
	// After an error, the next round tries again.
	for instance := range w.unlocked {
		bounded, cancel := context.WithTimeout(ctx, sweepTimeout)
		_ = w.recheck(bounded, instance)
		cancel()
	}

	earlier := w.locks
	w.locks = map[string]seenLock{}
	for _, s := range InventoryOf(w.Nova).lockedServers() {
		lock := earlier[s.ID]
		bounded, cancel := context.WithTimeout(ctx, sweepTimeout)
		err := w.sweepInstance(bounded, &s, &lock)
		cancel()

		if err != nil && !lock.hasFailed && ctx.Err() == nil {
			w.Logger.Warn("lock of an instance not checked or not removed", "instance", s.ID, "error", err)
		}
		lock.hasFailed = err != nil
		w.locks[s.ID] = lock
	}
}

func (w *LockSweeper) sweepInstance(ctx context.Context, s *Server, lock *seenLock) error {
	// Nova is asked for the reason of a lock once, and then only before a release.
	isKnown := !lock.since.IsZero() && lock.updatedAt == s.UpdatedAt
	if isKnown && !lock.isLeftOver(w.Log.Applied(), s.ID) {
		return nil
	}
	found, err := readLock(ctx, w.Nova, s)
	if err != nil {
		return err
	}
	if lock.since.IsZero() || found != lock.restoreLock {
		*lock = seenLock{restoreLock: found, since: time.Now()}
	}
	lock.updatedAt = s.UpdatedAt
	if !lock.isLeftOver(w.Log.Applied(), s.ID) {
		return nil
	}

	isAsked, err := unlockUnlessBlocked(ctx, w.Nova, s.ID, w.currentState(ctx))
	if !isAsked {
		return err
	}
	if err == nil {
		w.Logger.Info("instance unlocked after its restore", "instance", s.ID, "rollback", lock.rollback)
	}
	w.unlocked[s.ID] = true
	return errors.Join(err, w.recheck(ctx, s.ID))
}

func (w *LockSweeper) recheck(ctx context.Context, instance string) error {
	err := relockIfBlocked(ctx, w.Nova, instance, w.currentState(ctx))
	if err == nil {
		delete(w.unlocked, instance)
	}
	return err
}

func (w *LockSweeper) currentState(ctx context.Context) func() (*fsm.State, error) {
	return func() (*fsm.State, error) {
		err := w.Log.Linearize(ctx)
		return w.Log.Applied(), err
	}
}

// isLeftOver reports whether the lock is that of a rollback that has ended, or that has never begun.
func (l *seenLock) isLeftOver(state *fsm.State, instance string) bool {
	disks := state.DisksUsedBy(instance)
	if l.rollback == "" || len(disks) == 0 || isBlockedByRollback(state, instance) {
		return false
	}
	for _, disk := range disks {
		for _, h := range state.PointHistoriesOf(disk) {
			if h.Rollback != nil && h.Rollback.KeepAs == l.rollback {
				return !h.Rollback.IsOpen()
			}
		}
	}

	// A log that was recovered since may have lost the rollback. Then only the lock keeps the guest from its disks.
	isLogWhole := l.restoreLock == restoreLockIn(state, l.rollback) //mutant:lost-rollback-counts-as-never-begun
	return isLogWhole && time.Since(l.since) > orphanAge            //mutant:sweeper-unlocks-before-the-commit
}

// lockedServers returns the listed servers that are locked.
func (inv *Inventory) lockedServers() (locked []Server) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	for _, e := range inv.entries {
		if e.server.Locked && e.isListed() {
			locked = append(locked, e.server)
		}
	}
	return locked
}
