package process

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// maxLocks is how many locks a driver may want at a time, see driver.proto.
const maxLocks = 64

// locker is [driverhost.OpenRequest.Lock].
type locker func(ctx context.Context, name string) (unlock func(), err error)

func grantAtOnce(context.Context, string) (unlock func(), err error) { return func() {}, nil }

// noLocks is the locker within a driver's own process.
func noLocks(context.Context, string) (unlock func(), err error) {
	return nil, fmt.Errorf("drivers in Go have no locks across nodes: %w", errors.ErrUnsupported)
}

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

// wantedLocks yields the locks that the driver wants whenever they change, until its process
// has ended. After an answer without news it pauses, so a faulty driver cannot keep it busy.
func (r *remote) wantedLocks(yield func(map[uint64]string) bool) {
	for version := uint64(0); ; {
		now, err := r.driver.WantedLocks(r.alive, &driverpb.WantedLocksRequest{Version: version})
		switch {
		case status.Code(err) == codes.Unimplemented: // the driver takes no locks
			return
		case len(now.GetLocks()) > maxLocks:
			r.logger.Error("driver wants too many locks, killing it", "locks", len(now.GetLocks()), "limit", maxLocks)
			r.Kill()
			return
		case err == nil && now.GetVersion() != version:
			version = now.GetVersion()
			if !yield(now.GetLocks()) {
				return
			}
			continue
		}

		select {
		case <-time.After(time.Second):
			r.logger.Warn("driver does not say which locks it wants, asking again", "error", err)
		case <-r.child.exited:
			return
		}
	}
}

// hold takes a lock, tells the driver, and keeps the lock until ctx ends. It stops waiting when
// the driver's process has ended, even if others of its processes are stuck.
func (r *remote) hold(ctx context.Context, lock locker, id uint64, name string) {
	waiting, stop := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-r.child.exited:
			stop()
		case <-waiting.Done():
		}
	})
	unlock, err := lock(waiting, name)
	stop()
	watcher.Wait()
	if err == nil {
		defer unlock()
	}
	if _, err := r.driver.GrantLock(ctx, &driverpb.GrantLockRequest{Id: id, Failure: failureOf(err)}); err != nil {
		r.logger.Debug("lock not passed on to the driver", "lock", name, "error", err)
	}
	<-ctx.Done() //mutant:lock-released-at-once
}
