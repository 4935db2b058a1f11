//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

const (
	// guardWithin is how long a call waits for its turn while other calls take snapshots of the image.
	guardWithin = 2 * time.Minute
	guardPoll   = time.Second
)

const (
	// mirrorLimitKey overrides, for all clients of an image, how many mirror snapshots it keeps.
	mirrorLimitKey     = "conf_rbd_mirroring_max_mirroring_snapshots"
	defaultMirrorLimit = 5
	// maxMirrorLimit bounds the snapshots of a long outage. The kernel maps no image with over 510.
	maxMirrorLimit = 100
)

// createMirrorSnapshot replicates the changes of an image now, without waiting for the schedule.
func (p *pool) createMirrorSnapshot(ctx context.Context, image *rbd.Image) error {
	err := errNoGate
	if !p.mayBreakLocks() {
		err = p.throughGate(ctx, image, func(one gatedImages) error { return one.endCopies(ctx) })
	}
	if errors.Is(err, errNoGate) {
		err = p.withSnapshotGuard(ctx, image, func(guard *native.SnapshotGuard) error { return guard.CreateMirrorSnapshot(image) })
	}
	if err != nil {
		return fmt.Errorf("take a mirror snapshot of %s: %w", image.GetName(), err)
	}
	return nil
}

// withSnapshotGuard calls do while no other client and no other call takes a snapshot of the image.
//
// Two mirror snapshots of one image must not overlap. The librbd that takes the first one unlinks the
// second from its peer, and then crashes in an endless recursion. That kills this driver or ceph-mgr,
// which runs the schedule. So the driver refuses new snapshots, and waits for a running one to end.
func (p *pool) withSnapshotGuard(ctx context.Context, image *rbd.Image, do func(*native.SnapshotGuard) error) error {
	began := time.Now()
	guard, err := native.GuardSnapshots(p.io, image)
	for errors.Is(err, native.ErrGuarded) && time.Since(began) < guardWithin {
		// The pause is random, because simultaneous calls refuse each other.
		if err := sleep.For(ctx, rand.N(guardPoll)); err != nil {
			return err
		}
		guard, err = native.GuardSnapshots(p.io, image)
	}
	if err != nil {
		return err
	}
	defer guard.Stop()

	if err := p.awaitOtherSnapshots(ctx, image); err != nil {
		return err
	}
	if err := driverhost.Allowed(ctx); err != nil {
		return err
	}
	return do(guard)
}

// keepNextMirrorSnapshots makes Ceph keep the next two mirror snapshots until they are copied.
//
// While the mirror daemon lags, an image keeps its oldest mirror snapshots, and each new one replaces
// the one at the limit. That merges two copies. So the limit must be above both snapshots. The
// override ends with the first call that does not need it.
func keepNextMirrorSnapshots(image *rbd.Image) error {
	snapshots, err := image.GetSnapshotNames()
	if err != nil {
		return err
	}
	needed := 3 // the two snapshots, and the one that the schedule replaces
	for _, s := range snapshots {
		if strings.HasPrefix(s.Name, ".mirror.primary.") {
			needed++
		}
	}
	if needed > defaultMirrorLimit {
		return image.SetMetadata(mirrorLimitKey, strconv.Itoa(min(needed, maxMirrorLimit)))
	}
	if err := image.RemoveMetadata(mirrorLimitKey); cephCode(err) != codeNotFound {
		return err
	}
	return nil
}

// awaitOtherSnapshots returns when no other client has the image open, or its snapshots have stopped
// changing. Ceph does not tell whether a client is ceph-mgr or an instance.
func (p *pool) awaitOtherSnapshots(ctx context.Context, image *rbd.Image) error {
	mayTakeSnapshot, err := p.otherClients()
	if err != nil {
		return err
	}
	return replica.AwaitQuiet(ctx, func() (poll replica.SnapshotPoll, err error) {
		watchers, err := image.ListWatchers()
		if err != nil {
			return poll, err
		}
		poll.Shared = slices.ContainsFunc(watchers, mayTakeSnapshot)
		if !poll.Shared {
			return poll, nil
		}
		snapshots, err := image.GetSnapshotNames()
		for _, s := range snapshots {
			poll.Snapshots = append(poll.Snapshots, s.Id)
		}
		return poll, err
	})
}

// otherClients returns the test for a watcher that is neither a connection of this driver nor a mirror daemon.
func (p *pool) otherClients() (func(rbd.ImageWatcher) bool, error) {
	daemons, err := p.daemonsWatching(cls.MirroringObject)
	return func(w rbd.ImageWatcher) bool {
		return !p.isOwnClient(uint64(w.Id)) && !daemons[uint64(w.Id)]
	}, err
}
