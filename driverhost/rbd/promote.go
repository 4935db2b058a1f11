//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// promoteAll makes images primary with how, and returns an error for each.
func (o *poolPromotion) promoteAll(ctx context.Context, images []string, stall time.Duration, how func(*rbd.Image) error) []error {
	return o.tryEach(ctx, images, stall, func(ctx context.Context, name string) error { return o.makeWritable(ctx, name, how) })
}

// tryEach repeats a promotion while that may help. It gives up on an image that stops answering.
func (o *poolPromotion) tryEach(ctx context.Context, images []string, stall time.Duration, try func(context.Context, string) error) []error {
	return retryEach(ctx, images, stall, func(name string) (bool, error) {
		if o.req.Planned { // it promotes all images or none, so it must not leave a request running
			err := try(ctx, name)
			return isTransient(err), err
		}
		_, err := unlessUnreadable(ctx, o.p, name, func(ctx context.Context) (struct{}, error) { return struct{}{}, try(ctx, name) })
		return isTransient(err) && !mayAnswerLater(err), err
	})
}

// forcePromoteAll promotes images with their newest complete data, and returns an error for each.
func (o *poolPromotion) forcePromoteAll(ctx context.Context, images []string) []error {
	byForce := func(i *rbd.Image) error { return i.MirrorPromote(true) }
	return o.tryEach(ctx, images, promoteStall, func(ctx context.Context, name string) error {
		if err := o.p.viewImage(name, func(i *rbd.Image) error { return o.prepareForce(ctx, i) }); err != nil {
			return err
		}
		return o.makeWritable(ctx, name, byForce)
	})
}

// isTransient reports whether another try may promote an image.
func isTransient(err error) bool {
	return cephCode(err) != codeNotFound && !isBlocklisted(err) && !errors.Is(err, replica.ErrIncomplete)
}

// prepareForce does what Ceph's forced promotion omits. It refuses an incomplete replica, because
// a resync would then overwrite the only whole image.
func (o *poolPromotion) prepareForce(ctx context.Context, image *rbd.Image) error {
	name := image.GetName()
	info, err := image.GetMirrorImageInfo()
	if err != nil {
		return fmt.Errorf("read the mirroring of %s: %w", name, err)
	}

	// During a long failover, the mirror daemon reconnects and locks the remaining images again.
	owners, _, err := lockOwnersNow(image)
	if err == nil && len(owners) > 0 {
		err = o.d.blocklistClients(ctx, o.p, []string{name}, atTarget)
	}
	if err != nil {
		return err
	}

	if info.Primary {
		return nil
	}
	if err := checkComplete(image, o.volumes[name].Rewriting); err != nil {
		return fmt.Errorf("promote %s: %w", name, err)
	}
	mode, err := modeOf(image)
	if err != nil || mode != Snapshot {
		return err
	}
	if err := o.rollBack(ctx, image); err != nil {
		return fmt.Errorf("restore the last complete copy of %s: %w", name, err)
	}
	return nil
}

// finishPromotion takes the last step of a promotion, if the executor has crashed before it.
// Ceph calls such an image primary, but opens it read-only.
func (p *pool) finishPromotion(image *rbd.Image) error {
	features, err := image.GetFeatures()
	if err != nil || features&cls.FeatureNonPrimary == 0 {
		return err
	}
	id, err := image.GetId()
	if err != nil {
		return err
	}
	return native.Write(p.io, cls.Header(id), nil, cls.AllowWrites())
}

// makeWritable promotes an image with how, unless it is primary, and verifies the result.
func (o *poolPromotion) makeWritable(ctx context.Context, name string, how func(*rbd.Image) error) error {
	verified := false
	err := o.p.withImage(name, func(i *rbd.Image) error {
		if err := o.promoteOne(ctx, i, how); err != nil {
			return err
		}
		verified = o.verifyWritable(ctx, i) == nil
		return nil
	})
	if err != nil || verified {
		return err
	}

	// A handle that was opened on a replica may stay read-only.
	return o.p.withImage(name, func(i *rbd.Image) error { return o.verifyWritable(ctx, i) })
}

// verifyWritable proves that a promoted image accepts writes, and repeats an extension that had not arrived.
func (o *poolPromotion) verifyWritable(ctx context.Context, image *rbd.Image) error {
	name := image.GetName()
	if err := growImage(ctx, image, o.volumes[name].SizeGiB); err != nil {
		return err
	}
	if err := checkExclusiveLock(image); err != nil {
		return err
	}
	rolledBackIn, err := o.p.headerAttribute(image, olderAttribute)
	if rolledBackIn == o.req.ID {
		o.rolledBack.Store(name, true)
	}
	return err
}

func (o *poolPromotion) promoteOne(ctx context.Context, image *rbd.Image, how func(*rbd.Image) error) error {
	info, err := image.GetMirrorImageInfo()
	if err != nil {
		return fmt.Errorf("read the mirroring of %s: %w", image.GetName(), err)
	}
	if err := driverhost.Allowed(ctx); err != nil { // the call may have ended while the image did not answer
		return err
	}
	if info.Primary {
		return o.p.finishPromotion(image)
	}
	if info.State == rbd.MirrorImageDisabled && o.returnsToItsSite(image.GetName()) {
		return nil // it has stayed here because its mirroring was turned off, and was never demoted
	}
	if err := how(image); err != nil {
		return fmt.Errorf("promote %s: %w", image.GetName(), err)
	}
	o.d.log.Debug("promoted", "image", image.GetName())
	return nil
}

// returnsToItsSite reports whether a volume has missed a failover away from the target, which has its newest data.
func (o *poolPromotion) returnsToItsSite(name string) bool {
	v := o.volumes[name]
	return v.Missed && v.Site == o.req.Target
}

// unforcedPromotion returns the step that promotes an image that has all data.
func (o *poolPromotion) unforcedPromotion(ctx context.Context) func(*rbd.Image) error {
	return func(image *rbd.Image) error {
		if err := o.checkLastWritesArrived(image); err != nil {
			return err
		}
		if err := o.p.refuseUnfinishedCopy(image); err != nil {
			return err
		}
		if err := o.repairLastChanges(ctx, image); err != nil {
			return err
		}
		return image.MirrorPromote(false)
	}
}

// checkLastWritesArrived returns an error unless the target has the last data of an image. A volume that has
// missed a failover has no mark: either it has only older data elsewhere, or its site was demoted earlier.
func (o *poolPromotion) checkLastWritesArrived(image *rbd.Image) error {
	if o.volumes[image.GetName()].Missed {
		return nil
	}
	return checkMarkArrived(image, o.req.ID)
}

// checkComplete returns an error if a replica has half of a copy, unless a member will repeat that.
func checkComplete(image *rbd.Image, repeated bool) error {
	switch state, err := image.GetMetadata(completeKey); {
	case cephCode(err) == codeNotFound:
		return fmt.Errorf("its first %w: it lacks the metadata %s", replica.ErrIncomplete, completeKey)
	case err != nil:
		return err
	case state == rewriting && !repeated:
		return fmt.Errorf("its %w: only a part of a reimage or a revert has arrived", replica.ErrIncomplete)
	}
	return nil
}

// checkExclusiveLock takes the exclusive lock of an image, which only a writable one gives.
func checkExclusiveLock(image *rbd.Image) error {
	if err := image.LockAcquire(rbd.LockModeExclusive); err != nil {
		return fmt.Errorf("%s accepts no writes: %w", image.GetName(), err)
	}
	return image.LockRelease()
}
