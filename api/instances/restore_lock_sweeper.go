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

	locks map[string]seenLock // by instance
}

// seenLock is the lock of an instance, as of one change of that instance.
type seenLock struct {
	updatedAt string
	rollback  string // empty for the lock of somebody else
	since     time.Time
}

// Run works until ctx ends.
func (w *LockSweeper) Run(ctx context.Context) error {
	for pause(ctx, sweepInterval) == nil {
		w.sweep(ctx)
	}
	return nil
}

func (w *LockSweeper) sweep(ctx context.Context) {
	earlier := w.locks
	w.locks = map[string]seenLock{}
	for _, s := range InventoryOf(w.Nova).lockedServers() {
		w.locks[s.ID] = earlier[s.ID]

		// One instance that Nova fails for must not keep the others locked.
		bounded, cancel := context.WithTimeout(ctx, sweepTimeout)
		err := w.sweepInstance(bounded, &s)
		cancel()
		if err != nil {
			w.Logger.Debug("lock not checked; the next round tries again", "instance", s.ID, "error", err)
		}
	}
}

func (w *LockSweeper) sweepInstance(ctx context.Context, s *Server) error {
	// Nova is asked for the reason of a lock once, and then only before a release.
	lock := w.locks[s.ID]
	isKnown := !lock.since.IsZero() && lock.updatedAt == s.UpdatedAt
	if isKnown && !lock.isLeftOver(w.Log.Applied(), s.ID) {
		return nil
	}
	rollback, err := rollbackOfLock(ctx, w.Nova, s)
	if err != nil && !errors.Is(err, ErrRefused) {
		return err
	}
	if lock.since.IsZero() || rollback != lock.rollback {
		lock.since = time.Now()
	}
	lock.rollback = rollback
	lock.updatedAt = s.UpdatedAt
	w.locks[s.ID] = lock
	if !lock.isLeftOver(w.Log.Applied(), s.ID) {
		return nil
	}

	current := func() (*fsm.State, error) {
		err := w.Log.Linearize(ctx)
		return w.Log.Applied(), err
	}
	if err := releaseLock(ctx, w.Nova, s.ID, current); err != nil {
		return err
	}
	w.Logger.Info("instance unlocked after its restore", "instance", s.ID, "rollback", rollback)
	return nil
}

// isLeftOver reports whether the lock is that of a rollback that has ended, or that has never begun.
func (l seenLock) isLeftOver(state *fsm.State, instance string) bool {
	if l.rollback == "" || blockingRollback(state, instance) != "" {
		return false
	}
	for _, h := range rollbacksOf(state, instance) {
		if h.Rollback.KeepAs == l.rollback {
			return true
		}
	}
	return time.Since(l.since) > orphanAge //mutant:sweeper-unlocks-before-the-commit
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
