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
		d.array.holdsLock(d, true)
		pause(lease().Duration)
		d.array.holdsLock(d, false)
		unlock()
	}
}

func (a *Array) wantsLocks() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.usesLocks
}

// holdsLock records that a driver gets or releases the lock. No other holder of its
// deployment may be able to work at that moment.
func (a *Array) holdsLock(d *driver, holds bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for other := range a.lockHolders {
		if other != d && other.agent.in == d.agent.in && d.mayWork() && other.mayWork() {
			a.violate("%s and %s hold the same lock", d.host, other.host)
		}
	}
	delete(a.lockHolders, d)
	if holds {
		a.lockHolders[d] = true
		a.stats.Add("driver: holds a lock", 1)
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
