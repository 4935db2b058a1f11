//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// closeWithin is how long a return waits for other clients to close an image. ceph-mgr opens it for each mirror snapshot.
const closeWithin = 10 * time.Second

// ReturnToPoint implements [driverhost.PointKeeper]. It makes ordinary writes, which both modes of mirroring
// carry. Ceph's rollback would visit every object, and snapshot mirroring would miss it.
func (d *Driver) ReturnToPoint(ctx context.Context, req driverhost.PointRequest) error {
	ctx = allowLockBreaking(ctx)
	if !strings.HasPrefix(req.KeepAs, driverhost.KeptPrefix) || req.KeepAs == req.ID {
		return fmt.Errorf("the present data cannot be kept as the point %q: %w", req.KeepAs, fs.ErrInvalid)
	}

	err := d.withPointImages(ctx, req.Token, req.Site, req.Volumes, func(images []pointImage) error {
		if err := d.repeatRefusal(ctx, req); err != nil {
			return err
		}
		return d.returnImages(ctx, req, images)
	})
	if err != nil {
		return fmt.Errorf("return to recovery point %s: %w", req.ID, err)
	}
	return nil
}

// returningImage is an image while it returns to a point.
type returningImage struct {
	pointImage

	point, kept string // the names of the snapshots
	image       *rbd.Image
	closeImage  func()
	history     imageHistory // from before this call has changed the image
	plan        returnPlan
	growth      []poolGrowth
}

// returnImages changes no image unless all can return, and the site has the capacity for all.
func (d *Driver) returnImages(ctx context.Context, req driverhost.PointRequest, images []pointImage) error {
	all := make([]returningImage, len(images))
	for i, image := range images {
		all[i] = returningImage{pointImage: image, point: pointSnapshot(req.ID), kept: pointSnapshot(req.KeepAs)}
	}
	each := func(do func(*returningImage, context.Context) error) error {
		return forEachPointImage(ctx, images, func(image pointImage) error { return do(&all[image.indexIn(req)], ctx) })
	}
	defer inParallelN(parallelImages, images, func(image pointImage) bool { return all[image.indexIn(req)].close() })

	// No lock is taken while a server has any of the images open.
	if err := each((*returningImage).open); err != nil {
		return err
	}
	if err := each((*returningImage).prepare); err != nil {
		return err
	}

	var growth []poolGrowth
	for _, r := range all {
		growth = append(growth, r.growth...)
	}
	return d.withReservation(ctx, req, growth, func(reserved *reservation) error {
		return each(func(r *returningImage, ctx context.Context) error { return r.restore(ctx, reserved) })
	})
}

func (r *returningImage) open(ctx context.Context) (err error) {
	if err := r.p.refuseIfFull(siteSpace.blocksData); err != nil {
		return err
	}
	if r.image, r.closeImage, err = r.p.openImage(r.name); err != nil {
		return fmt.Errorf("open the image: %w", err)
	}
	if _, err := snapshotTime(r.image, r.point); err != nil {
		return err
	}
	return r.p.awaitClosed(ctx, r.image)
}

func (r *returningImage) close() (wasOpen bool) {
	if r.image == nil {
		return false
	}
	r.closeImage()
	return true
}

// prepare finds out what the return has to write, and what capacity that takes.
func (r *returningImage) prepare(ctx context.Context) (err error) {
	// The lock replays what an interrupted call has left in the journal, so the object maps are complete.
	if err := r.image.LockAcquire(rbd.LockModeExclusive); err != nil {
		return fmt.Errorf("lock the image: %w", err)
	}
	if r.history, err = r.p.readHistory(r.image); err != nil {
		return err
	}
	point, found := userSnapshot(r.history.all, r.point)
	if !found {
		return errNoSnapshot(r.point)
	}
	if r.plan, err = r.history.planReturn(ctx, r.image, point, allCandidates); err != nil {
		return err
	}

	// What an interrupted call has written takes its space already.
	left := r.plan.writes
	if kept, repeated := userSnapshot(r.history.all, r.kept); repeated {
		done, err := r.history.planReturn(ctx, r.image, kept, allCandidates)
		if err != nil {
			return err
		}
		left = left.minus(done.writes)
	}
	r.growth, err = r.history.growthBy(r.image, left)
	return err
}

func (r *returningImage) restore(ctx context.Context, reserved *reservation) error {
	if err := r.keepPresentData(ctx); err != nil {
		return fmt.Errorf("take snapshot %s: %w", r.kept, err)
	}

	if err := errors.Join(r.writePoint(ctx, reserved), r.image.Flush()); err != nil {
		return err
	}

	// If the snapshot was removed meanwhile, the return has read zeros without an error.
	_, err := snapshotTime(r.image, r.point)
	return err
}

// awaitClosed returns [driverhost.ErrBusy] if a server keeps an image open. It outwaits a client that is dead.
func (p *pool) awaitClosed(ctx context.Context, image *rbd.Image) error {
	closeBy := time.Now().Add(closeWithin)
	return retry(ctx, deadClientTimeout+closeWithin, func() (again bool, err error) {
		watchers, err := p.otherWatchers(image)
		if err != nil || len(watchers) == 0 {
			return false, err
		}
		isOther, err := p.otherClients()
		i := slices.IndexFunc(watchers, isOther)
		if err != nil || i < 0 {
			return false, err
		}

		// ceph-mgr waits for the lock of a dead client too, so its time begins when Ceph has dropped that client.
		silent, err := native.SilentWatchers(p.io, image)
		if err != nil {
			return false, err
		}
		if silent > 0 {
			closeBy = time.Now().Add(closeWithin)
		}
		return time.Now().Before(closeBy), fmt.Errorf("%w: the client %s has it open: stop its server first", driverhost.ErrBusy, watchers[i].Addr)
	})
}

// keepPresentData takes the kept snapshot before the first write. A repeated call finds that snapshot, and does not
// replace it with a half-restored image.
//
// No client writes, so one mirror snapshot before it does the work of [pool.takeBetweenMirrorSnapshots]. An image that
// is unchanged since its last one needs none. So a failover waits only once for the monitors.
func (r *returningImage) keepPresentData(ctx context.Context) error {
	if _, exists := userSnapshot(r.history.all, r.kept); exists {
		return nil
	}

	unsent, err := r.history.hasUnsentWrites(ctx)
	if err == nil && unsent {
		err = errors.Join(keepNextMirrorSnapshots(r.image), r.p.createMirrorSnapshot(ctx, r.image))
	}
	if err := cmp.Or(err, driverhost.Allowed(ctx)); err != nil {
		return err
	}
	return native.CreateSnapshot(r.image, r.kept)
}

// hasUnsentWrites reports whether an image may have changed since its last mirror snapshot. Only snapshot mirroring
// has those.
func (h imageHistory) hasUnsentWrites(ctx context.Context) (bool, error) {
	for _, s := range slices.Backward(h.all) {
		if s.Namespace == cls.NamespaceMirror {
			maps, err := h.mapsBetween(ctx, s.ID, cls.Head)
			return maps == nil || len(replica.ChangedObjects(maps)) > 0, err
		}
	}
	return false, nil
}
