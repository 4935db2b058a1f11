//go:build ceph

package rbd

import (
	"bytes"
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

const (
	// closeWithin is how long a return waits for other clients to close an image. ceph-mgr opens it for each mirror snapshot.
	closeWithin = 10 * time.Second
	// returnsAtOnce is how many objects of an image are restored at a time.
	returnsAtOnce = 4
	// returnPiece is how much one request reads, and returnChunk is the unit in which differences are written.
	returnPiece = 1 << 20
	returnChunk = 16 << 10
)

// ReturnToPoint implements [driverhost.PointKeeper]. It makes ordinary writes, which both modes of mirroring
// carry. Ceph's rollback would visit every object, and snapshot mirroring would miss it.
func (d *Driver) ReturnToPoint(ctx context.Context, req driverhost.PointRequest) error {
	if !strings.HasPrefix(req.KeepAs, driverhost.KeptPrefix) || req.KeepAs == req.ID {
		return fmt.Errorf("the present data cannot be kept as the point %q: %w", req.KeepAs, fs.ErrInvalid)
	}

	snapshot := pointSnapshot(req.ID)
	kept := pointSnapshot(req.KeepAs)
	err := d.withPointImages(ctx, req.Token, req.Site, req.Volumes, func(images []pointImage) error {
		// Change no image unless all can return.
		err := forEachPointImage(ctx, images, func(image pointImage) error { return image.checkReturn(ctx, snapshot) })
		if err != nil {
			return err
		}
		return forEachPointImage(ctx, images, func(image pointImage) error { return image.returnTo(ctx, snapshot, kept) })
	})
	if err != nil {
		return fmt.Errorf("return to recovery point %s: %w", req.ID, err)
	}
	return nil
}

func (i pointImage) checkReturn(ctx context.Context, snapshot string) error {
	if err := i.p.refuseIfFull(siteSpace.blocksData); err != nil {
		return err
	}
	return i.p.viewImage(i.name, func(image *rbd.Image) error {
		if _, err := snapshotTime(image, snapshot); err != nil {
			return err
		}
		return i.p.awaitClosed(ctx, image)
	})
}

// awaitClosed returns [driverhost.ErrBusy] if a server keeps an image open. It outwaits a client that is dead.
func (p *pool) awaitClosed(ctx context.Context, image *rbd.Image) error {
	began := time.Now()
	return retry(ctx, deadClientTimeout, func() (again bool, err error) {
		// The probe comes first, because Ceph may drop a dead client while it waits.
		again = time.Since(began) < closeWithin
		if !again {
			silent, err := native.SilentWatchers(p.io, image)
			if err != nil {
				return false, err
			}
			again = silent > 0
		}

		watchers, err := image.ListWatchers()
		if err != nil || len(watchers) == 0 {
			return false, err
		}
		isOther, err := p.otherClients()
		i := slices.IndexFunc(watchers, isOther)
		if err != nil || i < 0 {
			return false, err
		}
		return again, fmt.Errorf("%w: the client %s has it open: stop its server first", driverhost.ErrBusy, watchers[i].Addr)
	})
}

func (i pointImage) returnTo(ctx context.Context, snapshot, kept string) error {
	return i.p.withImage(i.name, func(image *rbd.Image) error {
		// The lock replays what an interrupted call has left in the journal, so the object maps are complete.
		if err := image.LockAcquire(rbd.LockModeExclusive); err != nil {
			return fmt.Errorf("lock the image: %w", err)
		}

		// Keep the present data before the first write. A repeated call finds that snapshot, and does not
		// replace it with a half-restored image.
		if err := i.p.keepPresentData(ctx, image, kept); err != nil {
			return fmt.Errorf("take snapshot %s: %w", kept, err)
		}

		err := viewSnapshot(i.p.io, i.name, snapshot, func(wanted disk) error { return i.p.restore(ctx, image, snapshot, wanted) })
		if err := errors.Join(err, image.Flush()); err != nil {
			return err
		}

		// If the snapshot was removed meanwhile, the restore has read zeros without an error.
		return i.confirmSnapshot(snapshot)
	})
}

// keepPresentData takes a snapshot of an image whose lock the caller holds, unless the image has it.
//
// No client writes, so one mirror snapshot before it does the work of [pool.takeBetweenMirrorSnapshots]. An image that
// is unchanged since its last one needs none. So a failover waits only once for the monitors.
func (p *pool) keepPresentData(ctx context.Context, image *rbd.Image, name string) error {
	exists, err := hasSnapshot(image, name)
	if err != nil || exists {
		return err
	}

	unsent, err := p.hasUnsentWrites(ctx, image)
	if err == nil && unsent {
		err = errors.Join(keepNextMirrorSnapshots(image), p.createMirrorSnapshot(ctx, image))
	}
	if err := cmp.Or(err, driverhost.Allowed(ctx)); err != nil {
		return err
	}
	return native.CreateSnapshot(image, name)
}

// hasUnsentWrites reports whether an image with snapshot mirroring may have changed since its last mirror snapshot.
func (p *pool) hasUnsentWrites(ctx context.Context, image *rbd.Image) (bool, error) {
	mode, err := modeOf(image)
	if err != nil || mode != Snapshot {
		return false, err
	}

	history, err := p.readHistory(image)
	if err != nil {
		return false, err
	}
	for _, s := range slices.Backward(history.all) {
		if s.Namespace == cls.NamespaceMirror {
			maps, err := history.mapsBetween(ctx, s.ID, cls.Head)
			return maps == nil || len(replica.ChangedObjects(maps)) > 0, err
		}
	}
	return true, nil
}

// restore gives an image the data of one of its snapshots.
func (p *pool) restore(ctx context.Context, image *rbd.Image, snapshot string, wanted disk) error {
	history, err := p.readHistory(image)
	if err != nil {
		return err
	}
	point, found := userSnapshot(history.all, snapshot)
	if !found {
		return errNoSnapshot(snapshot)
	}

	r, err := newRestoration(image, wanted)
	if err != nil {
		return err
	}
	return history.forEachChange(ctx, point.ID, func(objects []changedObject) (bool, error) {
		return true, cmp.Or(inParallelN(returnsAtOnce, objects, func(object changedObject) error {
			if err := r.restoreObject(ctx, object.number); err != nil || !object.hidden {
				return err
			}
			return r.restoreObject(ctx, object.number) // the first pass has uncovered other data
		})...)
	})
}

// restoration writes the data of a snapshot to its image.
type restoration struct {
	image           *rbd.Image
	current, wanted disk
	objectSize      int64
	stripes         int64 // so many objects share one range of the image
}

// newRestoration also undoes a shrinking of the image, as by Nova's revert of a resize.
func newRestoration(image *rbd.Image, wanted disk) (r restoration, err error) {
	info, err := image.Stat()
	if err != nil {
		return r, err
	}
	if int64(info.Size) < wanted.size {
		if err := image.Resize(uint64(wanted.size)); err != nil {
			return r, err
		}
	}
	stripes, err := image.GetStripeCount()
	current := disk{image, max(int64(info.Size), wanted.size)}
	return restoration{image: image, current: current, wanted: wanted, objectSize: int64(info.Obj_size), stripes: max(int64(stripes), 1)}, err
}

func (r restoration) restoreObject(ctx context.Context, object uint64) error {
	length := r.objectSize * r.stripes
	start := int64(object) / r.stripes * length
	end := min(start+length, r.current.size)

	current := make([]byte, returnPiece)
	wanted := make([]byte, returnPiece)
	for at := start; at < end; at += returnPiece {
		size := min(returnPiece, end-at)
		err := errors.Join(r.current.read(current[:size], at), r.wanted.read(wanted[:size], at), driverhost.Allowed(ctx))
		if err != nil {
			return err
		}
		if err := r.writeChunks(current[:size], wanted[:size], at); err != nil {
			return err
		}
	}
	driverhost.ReportProgress(ctx)
	return nil
}

// writeChunks writes each run of chunks that differ. It writes zeros too, because snapshot mirroring misses a discard.
func (r restoration) writeChunks(current, wanted []byte, at int64) error {
	differs := func(offset int) bool {
		end := min(offset+returnChunk, len(wanted))
		return offset < end && !bytes.Equal(current[offset:end], wanted[offset:end])
	}

	for first := 0; first < len(wanted); first += returnChunk {
		end := first
		for differs(end) {
			end += returnChunk
		}
		if end == first {
			continue
		}
		if _, err := r.image.WriteAt(wanted[first:min(end, len(wanted))], at+int64(first)); err != nil {
			return fmt.Errorf("write at byte %d: %w", at+int64(first), err)
		}
		first = end
	}
	return nil
}
