//go:build ceph

package rbd

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
)

// With snapshot mirroring, background work takes its snapshots in the way of a recovery point. The driver owns the
// lock for each snapshot, so a guest waits for a few commits of the monitors, or for [monitorsWithin].
// A guest that took a snapshot itself would block its own writes for as long as the monitors are away.

// errNoGate means that the driver cannot become the owner of an image's lock.
var errNoGate = errors.New("the image's snapshots cannot pass a gate")

// takeInBackground is [pool.takeBetweenMirrorSnapshots] for a backup or a drill.
func (p *pool) takeInBackground(ctx context.Context, image *rbd.Image, req snapshotRequest) error {
	err := p.throughGate(ctx, image, func(one gatedImages) error {
		g := one[0]
		exists, err := hasSnapshot(g.image, req.name)
		if err != nil {
			return err
		}
		if !exists {
			if err := one.beginOwnCopies(ctx); err != nil {
				return err
			}

			// No discard may come between the next two snapshots. Unlike a point, nothing compares this one at once.
			if _, err := g.p.pauseWriters(ctx, g.image); err != nil {
				return err
			}
			if _, err := one.snapshotTogether(ctx, req.name); err != nil {
				return err
			}
		}

		// A repeated call also gets here, because the earlier one may have failed before these steps.
		if err := req.finish(g.image); err != nil {
			return err
		}
		return one.endCopies(ctx)
	})

	// Ceph refuses a mirror snapshot with EINVAL if the pool has no peer.
	if errors.Is(err, errNoGate) || cephCode(err) == codeInvalid {
		return p.takeBetweenMirrorSnapshots(ctx, image, req)
	}
	return err
}

// throughGate opens an image once more, behind a gate, and calls do. It repeats that for up to [guardWithin]
// while other snapshots, a silent client or the monitors are in the way.
func (p *pool) throughGate(ctx context.Context, image *rbd.Image, do func(gatedImages) error) error {
	id, err := image.GetId()
	if err != nil {
		return err
	}
	attempt := func() error {
		one := gatedImages{{p: p.forCall(limitMonitorWait(ctx)), name: image.GetName(), id: id}}
		defer one.close()
		if err := one[0].open(ctx); err != nil {
			return err
		}
		return do(one)
	}

	began := time.Now()
	for {
		err := attempt()
		switch {
		case errors.Is(err, errLockFeatureOff), errors.Is(err, native.ErrLockKept):
			return errNoGate
		case !mayPassGateLater(err), time.Since(began) > guardWithin:
			return err
		}

		// The pause is random, because simultaneous calls refuse each other.
		if err := sleep.For(ctx, rand.N(guardPoll)); err != nil {
			return err
		}
	}
}
