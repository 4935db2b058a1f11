package instances

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// restoreLockPrefix begins the reason of each lock that [RestoreLocks] sets. The name of a rollback follows.
const restoreLockPrefix = "lockstep points restore: "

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

	// AreBlocked says that the disks are blocked by an earlier rollback. After a failover, an instance with such disks
	// is still on its lost host, where Nova cannot stop it.
	AreBlocked bool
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

// isOnLostHost reports whether a server with blocked disks is on a host that is down.
func (l RestoreLocks) isOnLostHost(ctx context.Context, s *Server) (bool, error) {
	if !l.AreBlocked {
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
		return l.Nova.Lock(ctx, s.ID, restoreLockPrefix+rollback)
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
		return releaseLock(ctx, l.Nova, s.ID, current)
	})
}

func releaseLock(ctx context.Context, nova Locker, instance string, current func() (*fsm.State, error)) error {
	state, err := current()
	if err != nil || blockingRollback(state, instance) != "" { //mutant:blocked-instance-is-unlocked
		return err
	}
	if err := nova.Unlock(ctx, instance); err != nil {
		return err
	}

	// Another request may have begun a rollback meanwhile.
	if state, err = current(); err != nil {
		return err
	}
	if rollback := blockingRollback(state, instance); rollback != "" {
		return nova.Lock(ctx, instance, restoreLockPrefix+rollback)
	}
	return nil
}

// rollbacksOf yields each disk of an instance with each of its histories that has a rollback.
func rollbacksOf(state *fsm.State, instance string) iter.Seq2[string, fsm.PointHistory] {
	return func(yield func(string, fsm.PointHistory) bool) {
		var disks []string
		for a := range state.InstanceAttachments(instance, 0) {
			disks = append(disks, a.VolumeID)
		}
		for _, v := range state.DisksOf(instance) {
			disks = append(disks, v.ID)
		}

		for _, id := range disks {
			for _, h := range state.PointHistoriesOf(id) {
				if h.Rollback != nil && !yield(id, h) {
					return
				}
			}
		}
	}
}

// blockingRollback returns the name of an open or interrupted rollback that blocks a disk of an instance, or "".
func blockingRollback(state *fsm.State, instance string) string {
	for disk, h := range rollbacksOf(state, instance) {
		if slices.Contains(h.Rollback.Volumes, disk) || slices.Contains(state.InterruptedVolumes(&h), disk) {
			return h.Rollback.KeepAs
		}
	}
	return ""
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

		lockedFor, err := rollbackOfLock(ctx, l.Nova, &s)
		if err != nil {
			return err
		}
		if err := visit(&s, lockedFor); err != nil {
			return err
		}
	}
	return nil
}

// rollbackOfLock returns the name of the rollback for which a server is locked, or "".
func rollbackOfLock(ctx context.Context, nova Locker, s *Server) (string, error) {
	if !s.Locked {
		return "", nil
	}
	reason, err := nova.LockReason(ctx, s.ID)
	if rollback, isOurs := strings.CutPrefix(reason, restoreLockPrefix); isOurs {
		return rollback, err
	}
	return "", err
}
