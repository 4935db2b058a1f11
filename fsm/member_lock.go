package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// MaxLocks is how many locks one member can hold or wait for at a time.
const MaxLocks = 64

// Lock is a member's place in the queue for a named lock of its cluster. The first in the
// queue holds the lock, so no member waits for ever. Lockstep itself needs no such lock, but
// drivers that were written for Cinder's coordination do.
type Lock struct {
	Cluster string `cbor:"1,keyasint"`
	Name    string `cbor:"2,keyasint"`
	Host    string `cbor:"3,keyasint"`

	// Ticket is a random number that the member chooses each time that it wants a lock. So
	// a late command cannot release a lock that the member has taken again.
	Ticket uint64 `cbor:"4,keyasint"`

	Index uint64 `cbor:"5,keyasint"` // log index at which the member joined the queue
}

func (l *Lock) key() string { return tree.ChildKey(l.Cluster, tree.IndexKey(l.Index)) }

type lockTable struct {
	locks tree.Map[string, *Lock] // cluster/name
}

func (t *lockTable) copyFrom(s *State) { t.locks = tree.Copy(s.locks) }

func (t *lockTable) sections(s *State) []section {
	return []section{sectionOf(25, t.locks, s.putLock)}
}

// Lock returns the holder of a lock, if it has one.
func (s *State) Lock(cluster, name string) (first Lock, held bool) {
	tree.EachChild(s.locks, cluster, func(_ string, l *Lock) bool {
		if l.Name == name {
			first, held = *l, true
		}
		return !held //mutant:lock-taken-twice
	})
	return first, held
}

// LocksOf returns the locks that a member holds or waits for, the oldest first.
func (s *State) LocksOf(host string) (held []Lock) {
	svc, ok := s.services.Get(host)
	if !ok || s.locks.Len() == 0 {
		return nil
	}
	tree.EachChild(s.locks, svc.ClusterName(), func(_ string, l *Lock) bool {
		if l.Host == host {
			held = append(held, *l)
		}
		return true
	})
	return held
}

func (s *State) putLock(l *Lock) { s.locks.Set(l.key(), l) }

func (s *State) dropLocks(host string) {
	for _, l := range s.LocksOf(host) {
		s.locks.Delete(l.key())
	}
}

// TakeLock adds a member to the queue for a lock. It is [ErrStale] if the ticket is in a queue
// already, or if the member has [MaxLocks] others.
type TakeLock struct {
	Host   string `cbor:"1,keyasint"`
	Name   string `cbor:"2,keyasint"`
	Ticket uint64 `cbor:"3,keyasint"`
}

func (c TakeLock) service() string { return c.Host }

func (c TakeLock) apply(s *State, m Meta) error {
	svc, ok := s.services.Get(c.Host)
	if !ok {
		return serviceNotFound(c.Host)
	}
	others := s.LocksOf(c.Host)
	if len(others) >= MaxLocks || slices.ContainsFunc(others, func(l Lock) bool { return l.Ticket == c.Ticket }) {
		return overtaken()
	}
	s.putLock(&Lock{Cluster: svc.ClusterName(), Name: c.Name, Host: c.Host, Ticket: c.Ticket, Index: m.Index})
	return nil
}

// ReleaseLock takes a ticket out of its queue, which may pass the lock on. It is [ErrStale] if
// the ticket is in no queue.
type ReleaseLock struct {
	Host   string `cbor:"1,keyasint"`
	Ticket uint64 `cbor:"2,keyasint"`
}

func (c ReleaseLock) service() string { return c.Host }

func (c ReleaseLock) apply(s *State, _ Meta) error {
	for _, l := range s.LocksOf(c.Host) {
		if l.Ticket == c.Ticket { //mutant:late-release-of-a-lock
			s.locks.Delete(l.key())
			return nil
		}
	}
	return overtaken()
}

// FreeLocks releases all locks of a member that can no longer hold a lease. It is
// [ErrStale] while processes of the member's driver are stuck, because they may still work.
type FreeLocks struct {
	Host string `cbor:"1,keyasint"`
	Term uint64 `cbor:"2,keyasint"`
}

func (c FreeLocks) apply(s *State, m Meta) error {
	if svc, ok := s.services.Get(c.Host); !ok || svc.Stuck || c.Term != m.Term { //mutant:locks-of-a-stuck-driver-freed
		return overtaken()
	}
	s.dropLocks(c.Host)
	return nil
}
