package sim

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const lockName = "array"

// UseLocks makes all drivers compete for one lock, or ends that.
func (a *Array) UseLocks(use bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.usesLocks = use
}

// compete takes and releases a lock again and again, until the process has exited.
func (d *driver) compete(req driverhost.OpenRequest) {
	alive, exited := context.WithCancel(context.Background())
	d.array.processes.Go(func() { <-d.gone; exited() })
	pause := func(wait time.Duration) {
		select {
		case <-time.After(wait):
		case <-d.gone:
		}
	}
	for alive.Err() == nil {
		pause(lease().Duration / 2)
		if !d.array.wantsLocks() {
			continue
		}
		unlock, err := req.Lock(alive, lockName)
		if err != nil {
			continue
		}
		release := d.array.holdLock(d)
		pause(lease().Duration)
		release()
		unlock()
	}
}

func (a *Array) wantsLocks() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.usesLocks
}

// holdLock records that a driver has the lock, until it calls release.
func (a *Array) holdLock(d *driver) (release func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lockHolders[d] = true
	a.stats.Add("driver: holds a lock", 1)
	a.holdsAlone(d)
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.holdsAlone(d)
		delete(a.lockHolders, d)
	}
}

// holdsAlone checks that no two holders of one deployment can work. The caller holds a.mu.
func (a *Array) holdsAlone(d *driver) {
	for other := range a.lockHolders {
		if other != d && other.agent.in == d.agent.in && d.mayWork() && other.mayWork() {
			a.violate("%s and %s hold the same lock", d.host, other.host)
		}
	}
}

// mayWork reports whether the process runs, and its lease allows a request to the storage.
func (d *driver) mayWork() bool {
	select {
	case <-d.gone:
		return false
	default:
		return d.agent.clock() < d.deadline()
	}
}
