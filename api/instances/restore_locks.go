package instances

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// The reason of each lock that [RestoreLocks] sets has the name of a rollback, and the incarnation of the log.
const (
	restoreLockPrefix = "lockstep points restore: "
	beforeIncarnation = ", incarnation "
)

// restoreLock is what the reason of a lock says. It is zero for the lock of somebody else.
type restoreLock struct {
	rollback    string
	incarnation string // empty if an earlier release has set the lock
}

func restoreLockIn(state *fsm.State, rollback string) restoreLock {
	return restoreLock{rollback: rollback, incarnation: strconv.FormatUint(state.Incarnation(), 10)}
}

func (l restoreLock) reason() string {
	return restoreLockPrefix + l.rollback + beforeIncarnation + l.incarnation
}

// Locker is a [Compute] that can lock a server, so that only an administrator can start it.
type Locker interface {
	Compute

	// LockReason returns the reason of a server's lock, which may be empty.
	LockReason(ctx context.Context, server string) (string, error)
	// Lock locks a server, or replaces its lock.
	Lock(ctx context.Context, server, reason string) error
	// Unlock removes any lock.
	Unlock(ctx context.Context, server string) error
}

// RestoreLocks keeps instances stopped while their disks return to a recovery point. It never changes the lock
// of somebody else, which Nova could not give back to its owner. Without instances, it does nothing.
// A [LockSweeper] removes the locks that a request has left.
type RestoreLocks struct {
	Nova      Locker
	Instances []string
	State     *fsm.State
}

// NotStoppedError says that an instance may have its disks open.
type NotStoppedError struct{ Server Server }

// Error implements error.
func (e *NotStoppedError) Error() string {
	s := &e.Server
	return fmt.Sprintf("instance %s is %s, and must be SHUTOFF or shelved: type 'openstack server stop %s', and then repeat this command",
		cmp.Or(s.Name, s.ID), cmp.Or(s.Task, s.Status, s.State), s.ID)
}

// ForeignLockError says that somebody else has locked an instance. She could lift that lock, and start the instance on
// disks that are half returned.
type ForeignLockError struct{ Server Server }

// Error implements error.
func (e *ForeignLockError) Error() string {
	s := &e.Server
	return fmt.Sprintf("instance %s is locked, and a restore needs a lock of its own: type 'openstack server unlock %s', and then repeat this command",
		cmp.Or(s.Name, s.ID), s.ID)
}

// LockStopped locks the instances for a rollback, and then makes sure that all are stopped. After an error,
// some may be locked.
func (l RestoreLocks) LockStopped(ctx context.Context, rollback string) error {
	// The first look only spares a running instance the lock. The second one counts.
	if err := l.refuseRunning(ctx); err != nil {
		return err
	}
	if err := l.Lock(ctx, rollback); err != nil {
		return err
	}
	return l.refuseRunning(ctx)
}

func (l RestoreLocks) refuseRunning(ctx context.Context) error {
	for _, id := range l.Instances {
		s, err := l.Nova.Server(ctx, id)
		if err != nil {
			return err
		}
		isOff := slices.Contains([]string{Stopped, Shelved, Offloaded, Deleted}, s.State)
		if isOff && s.Task == "" && !s.PoweredOn {
			continue
		}
		isLost, err := l.isOnLostHost(ctx, &s)
		if err != nil {
			return err
		}
		if !isLost {
			return &NotStoppedError{s}
		}
	}
	return nil
}

// isOnLostHost reports whether a server with blocked disks is on a host that is down. After a failover, Nova cannot
// stop it there.
func (l RestoreLocks) isOnLostHost(ctx context.Context, s *Server) (bool, error) {
	if !isBlockedByRollback(l.State, s.ID) {
		return false, nil
	}
	hosts, err := l.Nova.Hosts(ctx)
	isDown := func(h Host) bool { return h.Name == s.Host && !h.Up && !h.CellDown }
	return slices.ContainsFunc(hosts, isDown), err
}

// Lock locks the instances for a rollback, whatever their state.
func (l RestoreLocks) Lock(ctx context.Context, rollback string) error {
	return l.each(ctx, func(s *Server, lockedFor string) error {
		if s.Locked && lockedFor == "" { //mutant:restore-trusts-a-foreign-lock
			return &ForeignLockError{*s}
		}
		if lockedFor == rollback {
			return nil
		}
		return l.Nova.Lock(ctx, s.ID, restoreLockIn(l.State, rollback).reason())
	})
}

// AreFor reports whether any instance is still locked for a rollback.
func (l RestoreLocks) AreFor(ctx context.Context, rollback string) (found bool, err error) {
	err = l.each(ctx, func(_ *Server, lockedFor string) error {
		found = found || lockedFor == rollback
		return nil
	})
	return found, err
}

// Release removes each lock of a restore, unless its instance has a disk that a rollback blocks. Current must return
// the state with every entry that is committed.
func (l RestoreLocks) Release(ctx context.Context, current func() (*fsm.State, error)) error {
	return l.each(ctx, func(s *Server, lockedFor string) error {
		if lockedFor == "" {
			return nil
		}
		isAsked, err := unlockUnlessBlocked(ctx, l.Nova, s.ID, current)
		if !isAsked {
			return err
		}
		return errors.Join(err, relockIfBlocked(ctx, l.Nova, s.ID, current))
	})
}

// unlockUnlessBlocked reports whether it has asked Nova to unlock an instance. [relockIfBlocked] must then follow.
func unlockUnlessBlocked(ctx context.Context, nova Locker, instance string, current func() (*fsm.State, error)) (bool, error) {
	state, err := current()
	if err != nil || isBlockedByRollback(state, instance) { //mutant:blocked-instance-is-unlocked
		return false, err
	}
	return true, nova.Unlock(ctx, instance)
}

// relockIfBlocked restores the lock of a rollback that another request has begun during an unlock.
func relockIfBlocked(ctx context.Context, nova Locker, instance string, current func() (*fsm.State, error)) error {
	state, err := current()
	if err != nil {
		return err
	}
	for _, disk := range state.DisksUsedBy(instance) {
		if h, isOpen := state.OpenRollbackOf(disk); isOpen {
			return nova.Lock(ctx, instance, restoreLockIn(state, h.Rollback.KeepAs).reason())
		}
	}
	return nil
}

// isBlockedByRollback reports whether a disk of an instance may be half returned. After the loss of a part of the log,
// no history may have the rollback any more.
func isBlockedByRollback(state *fsm.State, instance string) bool {
	return slices.ContainsFunc(state.DisksUsedBy(instance), func(disk string) bool {
		v, _ := state.Volume(disk)
		_, isOpen := state.OpenRollbackOf(disk)
		return isOpen || v.Blocked.Has(fsm.CauseRollback)
	})
}

// each visits the instances that Nova knows, with the rollback for which each is locked, if any.
func (l RestoreLocks) each(ctx context.Context, visit func(s *Server, lockedFor string) error) error {
	for _, id := range l.Instances {
		s, err := l.Nova.Server(ctx, id)
		if err != nil {
			return err
		}
		if s.State == Deleted {
			continue
		}

		lock, err := readLock(ctx, l.Nova, &s)
		if err != nil {
			return err
		}
		if err := visit(&s, lock.rollback); err != nil {
			return err
		}
	}
	return nil
}

func readLock(ctx context.Context, nova Locker, s *Server) (lock restoreLock, _ error) {
	if !s.Locked {
		return lock, nil
	}
	reason, err := nova.LockReason(ctx, s.ID)
	if rest, isOurs := strings.CutPrefix(reason, restoreLockPrefix); isOurs {
		lock.rollback, lock.incarnation, _ = strings.Cut(rest, beforeIncarnation)
	}
	return lock, err
}
