package file

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// answerWithin is how long a site may take to answer a read.
const answerWithin = 2 * time.Second

// errForeign means that a site's directory holds other storage than the cluster is bound
// to. The driver does not use such a site.
var errForeign = errors.New("foreign storage")

// errNoAnswer means that a read of a site's directory hangs, as on a dead NFS mount. The
// site counts as lost.
var errNoAnswer = errors.New("the directory does not answer")

// storage is the directory behind a site: the identity that it must have, and whether it
// answers. The sites of replication groups share the storage of the backend's site.
type storage struct {
	mu sync.Mutex
	id string // empty: any identity

	turn     chan struct{}                 // a semaphore with one element, which the running read has taken
	timedOut atomic.Pointer[chan struct{}] // closed at the end of the last read that has timed out
	needed   atomic.Int32                  // the number of running calls that cannot do without this storage
}

func newStorage() *storage {
	s := &storage{turn: make(chan struct{}, 1)}
	s.turn <- struct{}{}
	return s
}

// need extends the timeout for reads of some sites from answerWithin to [driverhost.SlowSite], until the caller
// calls done. It skips unknown ids.
func (d *Driver) need(ids ...string) (done func()) {
	add := func(calls int32) {
		for _, id := range ids {
			if s, ok := d.sites[id]; ok {
				s.storage.needed.Add(calls)
			}
		}
	}
	add(1)
	return func() { add(-1) }
}

// readTimeout returns how long a read may take at present.
func (s *storage) readTimeout() time.Duration {
	if s.needed.Load() > 0 {
		return driverhost.SlowSite
	}
	return answerWithin
}

// await reports whether a read has ended in time. It counts short waits and does not read the clock, so that
// a stall of this process does not count: the read has stalled with it.
func (s *storage) await(ended <-chan struct{}) bool {
	const step = answerWithin / 4
	for waited := time.Duration(0); waited < s.readTimeout(); waited += step { //mutant:hung-site-is-waited-for
		select {
		case <-ended:
			return true
		case <-time.After(step):
		}
	}
	return false
}

// ask returns what read returns, or errNoAnswer if that takes too long. A read that hangs
// keeps one goroutine until the kernel releases it. Meanwhile, further reads fail at
// once, unless the storage is needed.
func (s *storage) ask(read func() (siteState, error)) (st siteState, err error) {
	select {
	case <-s.turn:
	default:
		// Another read is running.
		failsAtOnce := s.isHanging() && s.needed.Load() == 0
		if failsAtOnce || !s.await(s.turn) {
			return st, errNoAnswer
		}
	}

	answered := make(chan struct{})
	var got siteState
	var failure error
	go func() {
		got, failure = read()
		close(answered)
		s.turn <- struct{}{}
	}()

	if !s.await(answered) {
		s.timedOut.Store(&answered)
		return st, errNoAnswer
	}
	return got, failure
}

// isHanging reports whether a read has timed out, and is still running.
func (s *storage) isHanging() bool {
	answered := s.timedOut.Load()
	if answered == nil {
		return false
	}
	select {
	case <-*answered:
		return false
	default:
		return true
	}
}

func (s *storage) bind(identity string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.id = identity
}

func (s *storage) identity() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.id
}

// own rejects a directory that holds other storage than this site is bound to. A volume
// created there would be lost with the next failover. The sites of replication groups
// have ids of their own, so own checks the directory that contains them.
func (s *site) own(st siteState) error {
	want := s.storage.identity()
	if want == "" {
		return nil
	}
	if s.root != nil {
		_, err := s.root.stateNow()
		return err
	}
	if st.ID != want {
		return fmt.Errorf("site %s: %s holds storage %s, but the cluster has storage %s there: %w", s.id, s.dir, st.ID, want, errForeign)
	}
	return nil
}
