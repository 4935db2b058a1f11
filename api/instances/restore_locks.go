package instances

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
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
		isForeign := s.Locked && lockedFor == ""
		if isForeign || lockedFor == rollback {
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

// Unlock removes the locks of all rollbacks.
func (l RestoreLocks) Unlock(ctx context.Context) error {
	return l.each(ctx, func(s *Server, lockedFor string) error {
		if lockedFor == "" {
			return nil
		}
		return l.Nova.Unlock(ctx, s.ID)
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

		var reason string
		if s.Locked {
			if reason, err = l.Nova.LockReason(ctx, id); err != nil {
				return err
			}
		}
		lockedFor, isOurs := strings.CutPrefix(reason, restoreLockPrefix)
		if !isOurs {
			lockedFor = ""
		}
		if err := visit(&s, lockedFor); err != nil {
			return err
		}
	}
	return nil
}
