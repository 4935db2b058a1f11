//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

const (
	// gatherWithin is how long the writers of one image wait for the locks of the others. librbd allows 5 s.
	gatherWithin = 4 * time.Second
	gatherPoll   = time.Millisecond
	// pointRetry is the pause after a point that has met another snapshot, or has not got all locks.
	pointRetry = 3 * time.Second
	// snapshotsPerMirroredPoint counts the point's snapshot, and the mirror snapshots before and after it.
	snapshotsPerMirroredPoint = 3
)

var (
	errNotGathered    = errors.New("the servers have not released all disks in time: see ceph health detail")
	errLockFeatureOff = errors.New("it has no exclusive lock: stop its server, and run rbd feature enable POOL/IMAGE exclusive-lock")
)

// TakePoint implements [driverhost.PointKeeper].
//
// The driver starts the snapshot of each image as the owner of its lock, and holds it at a [native.SnapshotGate].
// Once all wait there, no server can write to any image until that has its snapshot.
func (d *Driver) TakePoint(ctx context.Context, req driverhost.PointRequest) error {
	ctx = limitMonitorWait(ctx)
	err := d.withPointImages(ctx, req.Token, req.Site, req.Volumes, func(images []pointImage) error {
		all := make(gatedImages, len(images))
		for i, image := range images {
			all[i] = &gatedImage{pointImage: image}
		}
		defer all.close()
		return all.takePoint(ctx, pointSnapshot(req.ID))
	})
	if err == nil {
		return nil
	}
	err = fmt.Errorf("take recovery point %s: %w", req.ID, err)
	if mayPassGateLater(err) {
		return driverhost.RetryAfter(pointRetry, err)
	}
	return err
}

// mayPassGateLater reports whether a snapshot through a gate has failed for a reason that is likely to end soon.
func mayPassGateLater(err error) bool {
	temporary := []error{errNotGathered, errNoMonitors, native.ErrDisturbed, native.ErrGuarded, native.ErrSilent, replica.ErrNeverQuiet}
	return slices.ContainsFunc(temporary, func(cause error) bool { return errors.Is(err, cause) })
}

// gatedImage is an image while it gets the snapshot of a point.
type gatedImage struct {
	pointImage

	id         string
	image      *rbd.Image
	closeImage func()
	mode       Mirroring
	gate       *native.SnapshotGate
}

type gatedImages []*gatedImage

// each calls do for all images at once, so that one commit of the monitors serves them all.
func (all gatedImages) each(do func(*gatedImage) error) error {
	return errors.Join(inParallelN(len(all), all, func(g *gatedImage) error {
		if err := do(g); err != nil {
			return fmt.Errorf("%s: %w", g.name, err)
		}
		return nil
	})...)
}

func (all gatedImages) takePoint(ctx context.Context, snapshot string) error {
	if err := all.each(func(g *gatedImage) error { return g.open(ctx) }); err != nil {
		return err
	}

	// With snapshot mirroring, the point gets a copy of its own. See [pool.takeBetweenMirrorSnapshots].
	if err := all.beginOwnCopies(ctx); err != nil {
		return err
	}
	if err := all.checkReady(ctx); err != nil {
		return err
	}
	passed, err := all.snapshotTogether(ctx, snapshot)
	if !passed {
		return err
	}
	return cmp.Or(err, all.endCopies(ctx))
}

// checkReady precedes each step that takes the locks. Without monitors, the step would only delay the guest.
func (all gatedImages) checkReady(ctx context.Context) error {
	if len(all) == 0 {
		return nil
	}
	if err := all[0].p.checkMonitors(); err != nil {
		return err
	}
	return driverhost.Allowed(ctx)
}

// beginOwnCopies is [gatedImages.endCopies] before a user snapshot. Ceph keeps that mirror snapshot and the next.
func (all gatedImages) beginOwnCopies(ctx context.Context) error {
	if err := all.withMirrorSnapshots().each(func(g *gatedImage) error { return keepNextMirrorSnapshots(g.image) }); err != nil {
		return err
	}
	return all.endCopies(ctx)
}

func (all gatedImages) withMirrorSnapshots() gatedImages {
	return slices.DeleteFunc(slices.Clone(all), func(g *gatedImage) bool { return g.mode != Snapshot })
}

// endCopies takes a mirror snapshot of each image that has snapshot mirroring.
func (all gatedImages) endCopies(ctx context.Context) error {
	mirrored := all.withMirrorSnapshots()
	if err := mirrored.checkReady(ctx); err != nil {
		return err
	}
	gathering, stop := context.WithTimeoutCause(ctx, gatherWithin, errNotGathered)
	defer stop()
	return mirrored.each(func(g *gatedImage) error {
		return g.asOwner(gathering, func() error { return g.gate.CreateMirrorSnapshot(g.image) })
	})
}

// snapshotTogether takes the snapshots of one moment. Unless they have passed the gates, no image has one.
func (all gatedImages) snapshotTogether(ctx context.Context, snapshot string) (passed bool, err error) {
	gathering, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	defer time.AfterFunc(gatherWithin, func() { stop(errNotGathered) }).Stop()

	// Start the snapshots. None returns before it has passed its gate, unless it has failed.
	for _, g := range all {
		g.gate.Arm()
	}
	var snapshots sync.WaitGroup
	var snapshotErr error
	snapshots.Go(func() {
		snapshotErr = all.each(func(g *gatedImage) error {
			err := g.asOwner(gathering, func() error { return g.gate.CreateSnapshot(g.image, snapshot) })
			stop(fmt.Errorf("%s: %w", g.name, cmp.Or(err, errNotGathered)))
			return err
		})
	})

	// Let all of them continue, or none.
	passed = all.awaitGates(gathering)
	for _, g := range all {
		if passed {
			g.gate.Pass()
		} else {
			g.gate.Refuse()
		}
	}
	snapshots.Wait()
	if !passed {
		return false, context.Cause(gathering)
	}

	// A gate that has seen two snapshots may have held the wrong one.
	return true, cmp.Or(all.each(func(g *gatedImage) error { return g.gate.Check() }), snapshotErr)
}

// awaitGates reports whether a snapshot waits at each gate before ctx ends.
func (all gatedImages) awaitGates(ctx context.Context) bool {
	for slices.ContainsFunc(all, func(g *gatedImage) bool { return !g.gate.Holding() }) {
		if sleep.For(ctx, gatherPoll) != nil {
			return false
		}
	}
	return true
}

func (all gatedImages) close() {
	var closing sync.WaitGroup
	for _, g := range all {
		closing.Go(func() {
			if g.gate != nil {
				g.gate.Stop()
			}
			if g.image != nil {
				g.closeImage()
			}
		})
	}
	closing.Wait()
}

// open does all that may take long, while the servers still write.
func (g *gatedImage) open(ctx context.Context) (err error) {
	if err := g.p.refuseIfFull(siteSpace.blocksData); err != nil {
		return err
	}
	if g.id == "" {
		if g.id, err = g.p.classes().ImageID(g.name); err != nil {
			return err
		}
	}
	if g.gate, err = native.NewSnapshotGate(g.p.io, g.id); err != nil {
		return err
	}
	if g.image, g.closeImage, err = g.p.openImageByID(g.id); err != nil {
		return err
	}
	if g.mode, err = primaryModeOf(g.image); err != nil || g.mode == "" {
		return cmp.Or(err, errNotMirrored)
	}

	features, err := g.image.GetFeatures()
	if err != nil {
		return err
	}
	if features&rbd.FeatureExclusiveLock == 0 {
		return errLockFeatureOff
	}

	if err := g.p.refuseSilentOwner(g.image); err != nil {
		return err
	}

	if g.mode == Snapshot {
		if err := g.p.awaitOtherSnapshots(ctx, g.image); err != nil {
			return err
		}
	}
	return g.gate.Check()
}

// asOwner repeats the creation of a snapshot for as long as a writer gets the lock back too early.
func (g *gatedImage) asOwner(gathering context.Context, create func() error) error {
	for {
		err := create()
		switch {
		case cephCode(err) == codeTimedOut:
			return g.afterTimeout(err)
		case cephCode(err) != codeBusy:
			return err
		case gathering.Err() != nil:
			return context.Cause(gathering)
		}
	}
}

// afterTimeout keeps a snapshot that has got no id from stopping the image's replication.
func (g *gatedImage) afterTimeout(timeout error) error {
	err := fmt.Errorf("%w: %w", errNoMonitors, timeout)
	if g.mode != Journal {
		return err
	}
	return errors.Join(err, g.p.repairJournal(g.id, cls.JournalLayout.NewestObjects))
}
