package process

import (
	"context"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// maxLocks is how many locks a driver may want at a time, see driver.proto.
const maxLocks = 64

// locker is [driverhost.OpenRequest.Lock].
type locker func(ctx context.Context, name string) (unlock func(), err error)

func grantAtOnce(context.Context, string) (unlock func(), err error) { return func() {}, nil }

// serveLocks holds the locks that the driver wants. It releases a lock when the driver no
// longer names it, or when no process of the driver is left.
func (r *remote) serveLocks(lock locker) {
	var holders sync.WaitGroup
	defer holders.Wait()
	release := map[uint64]context.CancelFunc{} // by the driver's id
	for wanted := range r.wantedLocks {
		for id, cancel := range release {
			if _, still := wanted[id]; !still {
				cancel()
				delete(release, id)
			}
		}
		for id, name := range wanted {
			if release[id] == nil {
				var ctx context.Context
				ctx, release[id] = context.WithCancel(r.alive)
				holders.Go(func() { r.hold(ctx, lock, id, name) })
			}
		}
	}
}

// wantedLocks yields the locks that the driver wants, whenever they change.
func (r *remote) wantedLocks(yield func(map[uint64]string) bool) {
	var last *driverpb.WantedLocksResponse
	for {
		var err error
		last, err = r.driver.WantedLocks(r.alive, &driverpb.WantedLocksRequest{Version: last.GetVersion()})
		if len(last.GetLocks()) > maxLocks {
			r.logger.Error("driver wants too many locks, killing it", "locks", len(last.GetLocks()), "limit", maxLocks)
			r.Kill()
			return
		}
		if err != nil || !yield(last.GetLocks()) { // the driver takes no locks, or has ended
			return
		}
	}
}

// hold takes a lock, tells the driver, and keeps the lock until ctx ends.
func (r *remote) hold(ctx context.Context, lock locker, id uint64, name string) {
	answer := &driverpb.GrantLockRequest{Id: id}
	if unlock, err := lock(ctx, name); err != nil {
		answer.Failure = failureOf(err)
	} else {
		defer unlock()
	}
	if _, err := r.driver.GrantLock(ctx, answer); err != nil {
		r.logger.Debug("lock not passed on to the driver", "lock", name, "error", err)
	}
	<-ctx.Done() //mutant:lock-released-at-once
}
