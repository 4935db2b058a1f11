package fsm

// MaxLocks is how many locks one member can hold at a time.
const MaxLocks = 64

// Lock is a named lock that the driver of one member holds. It excludes all other calls of
// the cluster's drivers that want the same name. Lockstep itself needs no such lock, but
// drivers that were written for Cinder's coordination do.
type Lock struct {
	Cluster string `cbor:"1,keyasint"`
	Name    string `cbor:"2,keyasint"`
	Host    string `cbor:"3,keyasint"`

	// Ticket is a random number that the member chooses each time that it wants a lock. So
	// a late command cannot release a lock that the member has taken again.
	Ticket uint64 `cbor:"4,keyasint"`
}

// Lock returns the lock of a cluster that has a name, if a member holds it.
func (s *State) Lock(cluster, name string) (Lock, bool) {
	return deref(s.locks.Get(childKey(cluster, name)))
}

// LocksOf returns the locks that a member holds, by name.
func (s *State) LocksOf(host string) (held []Lock) {
	svc, ok := s.services.Get(host)
	if !ok || s.locks.Len() == 0 {
		return nil
	}
	eachChild(&s.locks, svc.ClusterName(), func(_ string, l *Lock) bool {
		if l.Host == host {
			held = append(held, *l)
		}
		return true
	})
	return held
}

func (s *State) putLock(l *Lock) { s.locks.Set(childKey(l.Cluster, l.Name), l) }

func (s *State) dropLocks(host string) {
	for _, l := range s.LocksOf(host) {
		s.locks.Delete(childKey(l.Cluster, l.Name))
	}
}

// TakeLock gives a member a lock. It is [ErrStale] if the lock is held, or if the member
// holds [MaxLocks] others.
type TakeLock struct {
	Host   string `cbor:"1,keyasint"`
	Name   string `cbor:"2,keyasint"`
	Ticket uint64 `cbor:"3,keyasint"`
}

func (c TakeLock) service() string { return c.Host }

func (c TakeLock) apply(s *State, _ Meta) error {
	svc, ok := s.services.Get(c.Host)
	if !ok {
		return serviceNotFound(c.Host)
	}
	if _, held := s.Lock(svc.ClusterName(), c.Name); held || len(s.LocksOf(c.Host)) >= MaxLocks { //mutant:lock-taken-twice
		return overtaken()
	}
	s.putLock(&Lock{Cluster: svc.ClusterName(), Name: c.Name, Host: c.Host, Ticket: c.Ticket})
	return nil
}

// ReleaseLock releases the lock that a member has taken with a ticket. It is [ErrStale] if
// the member no longer holds that one.
type ReleaseLock struct {
	Host   string `cbor:"1,keyasint"`
	Ticket uint64 `cbor:"2,keyasint"`
}

func (c ReleaseLock) service() string { return c.Host }

func (c ReleaseLock) apply(s *State, _ Meta) error {
	for _, l := range s.LocksOf(c.Host) {
		if l.Ticket == c.Ticket { //mutant:late-release-of-a-lock
			s.locks.Delete(childKey(l.Cluster, l.Name))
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

// planFree frees the locks of a lost member.
func (s *State) planFree(cl *Cluster, o Observation) (cmd Command) {
	eachChild(&s.locks, cl.Name, func(_ string, l *Lock) bool {
		if svc, ok := s.services.Get(l.Host); ok && o.LeaseExpired[l.Host] && !svc.Stuck { //mutant:locks-freed-during-a-lease
			cmd = FreeLocks{Host: l.Host, Term: o.Term}
		}
		return cmd == nil
	})
	return cmd
}
