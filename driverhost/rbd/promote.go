//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// promoteAll calls [poolPromotion.makeWritable] for each image, and returns the errors in the same order.
func (o *poolPromotion) promoteAll(ctx context.Context, images []string, stall time.Duration, promote promoteFunc) []error {
	return o.tryEach(ctx, images, stall, func(ctx context.Context, name string) error {
		return o.makeWritable(ctx, name, promote)
	})
}

// promoteFunc asks Ceph to make a non-primary image primary, with or without force.
type promoteFunc func(*rbd.Image) error

// tryEach calls try for each image, and retries transient errors until no image has succeeded for the
// stall time. A forced failover gives up on an image that stops answering.
func (o *poolPromotion) tryEach(ctx context.Context, images []string, stall time.Duration, try func(context.Context, string) error) []error {
	return retryEach(ctx, images, stall, func(name string) (again bool, err error) {
		// A planned failover promotes all images or none, so it must not leave a request running.
		if o.req.Planned {
			err = try(ctx, name)
			return isTransient(err), err
		}
		_, err = unlessUnreadable(ctx, o.p, name, func(ctx context.Context) (struct{}, error) {
			return struct{}{}, try(ctx, name)
		})
		return isTransient(err) && !mayAnswerLater(err), err
	})
}

// forcePromoteAll promotes images by force, each with its newest complete data. It returns the errors
// in the same order.
func (o *poolPromotion) forcePromoteAll(ctx context.Context, images []string, isInUse clientCheck) []error {
	return o.tryEach(ctx, images, promoteStall, func(ctx context.Context, name string) error {
		return o.forcePromote(ctx, name, isInUse)
	})
}

// clientCheck reports whether the other clients of an image must be blocklisted before its promotion.
type clientCheck func(*rbd.Image) (bool, error)

// forcePromote is [poolPromotion.makeWritable] with force, after [poolPromotion.prepareForce]. Most images need
// no change before their promotion, and are opened only once.
func (o *poolPromotion) forcePromote(ctx context.Context, name string, isInUse clientCheck) error {
	byForce := func(i *rbd.Image) error { return i.MirrorPromote(true) }
	verified := false
	err := o.withoutClients(ctx, name, isInUse, func(image *rbd.Image) error {
		info, err := mirrorInfoOf(image)
		if err != nil {
			return err
		}
		if rolledBack, err := o.prepareForce(ctx, image, info); err != nil || rolledBack {
			return err
		}
		if err := o.promoteOne(ctx, image, info, byForce); err != nil {
			return err
		}
		verified = o.verifyWritable(ctx, image) == nil
		return nil
	})
	if err != nil || verified {
		return err
	}
	return o.makeWritable(ctx, name, byForce)
}

// withoutClients opens an image once its other clients are blocklisted. During a long failover, the mirror daemon
// reconnects and locks the remaining images again.
func (o *poolPromotion) withoutClients(ctx context.Context, name string, isInUse clientCheck, do func(*rbd.Image) error) error {
	var hasClients bool
	err := o.p.withImage(name, func(image *rbd.Image) (err error) {
		if hasClients, err = isInUse(image); err != nil || hasClients {
			return err
		}
		return do(image)
	})
	if err != nil || !hasClients {
		return err
	}

	// A new handle sees all that those clients have changed.
	if err := o.d.blocklistClients(ctx, o.p, []string{name}, atTarget); err != nil {
		return err
	}
	return o.p.withImage(name, do)
}

func mirrorInfoOf(image *rbd.Image) (*rbd.MirrorImageInfo, error) {
	info, err := image.GetMirrorImageInfo()
	if err != nil {
		return nil, fmt.Errorf("read the mirroring of %s: %w", image.GetName(), err)
	}
	return info, nil
}

// isTransient reports whether another try may promote an image.
func isTransient(err error) bool {
	return cephCode(err) != codeNotFound && !isBlocklisted(err) && !isDenied(err) && !isBeyondRepair(err)
}

// prepareForce does what Ceph's forced promotion omits. It refuses an incomplete replica, and rolls back an
// interrupted copy. The handle misses such a rollback.
func (o *poolPromotion) prepareForce(ctx context.Context, image *rbd.Image, info *rbd.MirrorImageInfo) (rolledBack bool, err error) {
	name := image.GetName()

	// If an earlier call has promoted this image, its data must not be rolled back now.
	if info.Primary {
		return false, nil
	}

	isMirrored := info.State == rbd.MirrorImageEnabled
	if !isMirrored && !o.returnsToItsSite(name) {
		return false, fmt.Errorf("%w: %s is not mirrored", errAbsentReplica, name)
	}

	// If an incomplete replica were promoted, a resync would overwrite the only complete image.
	if err := checkComplete(image, o.volumes[name].Rewriting); err != nil {
		return false, fmt.Errorf("promote %s: %w", name, err)
	}
	if !isMirrored {
		return false, nil
	}

	// Only snapshot mirroring can leave a mixture of two states at the replica.
	mode, err := image.GetImageMirrorMode()
	if err != nil || mode != rbd.ImageMirrorModeSnapshot {
		return false, err
	}
	rolledBack, err = o.rollBack(ctx, image)
	if err != nil {
		return false, fmt.Errorf("restore the last complete copy of %s: %w", name, err)
	}
	return rolledBack, nil
}

// finishPromotion clears the feature "non-primary", which is the last step of Ceph's promotion. If an
// executor has crashed before that step, Ceph calls the image primary, but opens it read-only.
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

// makeWritable promotes an image unless it is primary, and then verifies that it accepts writes.
//
// A failover calls an image writable only if this function returns nil. Ceph's flag "primary" is not
// enough: a promotion can succeed and leave the image read-only, as when rbd-mirror still holds the
// exclusive lock. So an image that is primary already is verified too.
func (o *poolPromotion) makeWritable(ctx context.Context, name string, promote promoteFunc) error {
	verified := false
	err := o.p.withImage(name, func(image *rbd.Image) error {
		info, err := mirrorInfoOf(image)
		if err != nil {
			return err
		}
		if err := o.promoteOne(ctx, image, info, promote); err != nil {
			return err
		}
		verified = o.verifyWritable(ctx, image) == nil
		return nil
	})
	if err != nil || verified {
		return err
	}

	// A handle that was opened before the promotion may stay read-only, so a new handle decides.
	return o.p.withImage(name, func(image *rbd.Image) error { return o.verifyWritable(ctx, image) })
}

// verifyWritable returns nil if a promoted image has at least its volume's size, and this driver can
// take its exclusive lock. It writes no data, and does not check that the data objects are readable.
func (o *poolPromotion) verifyWritable(ctx context.Context, image *rbd.Image) error {
	name := image.GetName()
	if o.isDiskInUse(image) {
		return nil
	}

	// Repeat an extension of the volume that had not been replicated yet. Only Nova changes the size of a disk.
	if v := o.volumes[name]; !v.Disk {
		if err := growImage(ctx, image, v.SizeGiB); err != nil {
			return err
		}
	}

	if err := checkExclusiveLock(image); err != nil {
		return err
	}

	// Report how the image was promoted, even if an earlier call of this failover has done it.
	attributes, err := o.p.headerAttributes(image)
	if string(attributes[olderAttribute]) == o.req.ID {
		o.rolledBack.Store(name, true)
	}
	if string(attributes[allWritesAttribute]) == o.req.ID {
		o.allWrites.Store(name, true)
	}
	return err
}

// promoteOne makes an image primary, or completes an earlier promotion. It does not verify the result.
func (o *poolPromotion) promoteOne(ctx context.Context, image *rbd.Image, info *rbd.MirrorImageInfo, promote promoteFunc) error {
	if err := driverhost.Allowed(ctx); err != nil { // the call may have ended while the image did not answer
		return err
	}

	if info.Primary {
		return o.p.finishPromotion(image)
	}
	if info.State == rbd.MirrorImageDisabled && o.returnsToItsSite(image.GetName()) {
		return nil // it has stayed here because its mirroring was turned off, and was never demoted
	}

	if err := promote(image); err != nil {
		return fmt.Errorf("promote %s: %w", image.GetName(), err)
	}
	o.d.log.Debug("promoted", "image", image.GetName())
	return nil
}

// returnsToItsSite reports whether a volume stayed at the target when an earlier failover left that
// site. The target then has its newest data.
func (o *poolPromotion) returnsToItsSite(name string) bool {
	v := o.volumes[name]
	return v.Missed && v.Site == o.req.Target
}

// unforcedPromotion returns the [promoteFunc] that loses no writes. That function fails until the
// replica has all data of the demoted image.
func (o *poolPromotion) unforcedPromotion(ctx context.Context) promoteFunc {
	return func(image *rbd.Image) error {
		// The mark shows that the writes before it have arrived. With snapshot mirroring, the copy of the
		// demotion must be complete too.
		if err := o.checkLastWritesArrived(image); err != nil {
			return err
		}
		if err := o.p.refuseUnfinishedCopy(image); err != nil {
			return err
		}

		// rbd-mirror can lose data without noticing, so compare the replica while its source is intact.
		if err := o.repairLastChanges(ctx, image); err != nil {
			return err
		}

		if err := image.MirrorPromote(false); err != nil {
			return err
		}
		return o.noteAllWrites(image)
	}
}

// noteAllWrites records that a forced failover has needed no force. A crash before it only costs a return to a
// recovery point. A volume that has missed a failover has no mark that would prove the arrival of its writes.
func (o *poolPromotion) noteAllWrites(image *rbd.Image) error {
	if o.req.Planned || (o.volumes[image.GetName()].Missed && checkMarkArrived(image, o.req.ID) != nil) {
		return nil //nolint:nilerr // without the mark, nothing is recorded
	}
	id, err := image.GetId()
	if err != nil {
		return err
	}
	return native.Write(o.p.io, cls.Header(id), map[string]string{allWritesAttribute: o.req.ID})
}

// checkLastWritesArrived returns an error unless the replica has this failover's mark. A volume that
// has missed a failover gets no mark: either the other site has only older data, or its image there
// was demoted earlier.
func (o *poolPromotion) checkLastWritesArrived(image *rbd.Image) error {
	if o.volumes[image.GetName()].Missed {
		return nil
	}
	return checkMarkArrived(image, o.req.ID)
}

// checkComplete returns [replica.ErrIncomplete] if a replica has only a part of its first copy, or of
// a reimage or a revert. allowRewrite accepts the latter, as when a member will repeat that operation.
func checkComplete(image *rbd.Image, allowRewrite bool) error {
	state, err := image.GetMetadata(completeKey)
	switch {
	case cephCode(err) == codeNotFound:
		return errInFirstCopy
	case err != nil:
		return err
	case state == rewriting && !allowRewrite:
		return fmt.Errorf("its %w: only a part of a reimage or a revert has arrived", replica.ErrIncomplete)
	}
	return nil
}

// checkExclusiveLock takes the exclusive lock of an image, and releases it. librbd needs that lock for
// every write. It refuses the lock of a read-only image, and one that its owner will not give up.
//
// Taking the lock also replays the image's journal, and breaks the lock of a dead client.
func checkExclusiveLock(image *rbd.Image) error {
	if err := image.LockAcquire(rbd.LockModeExclusive); err != nil {
		return fmt.Errorf("%s accepts no writes: %w", image.GetName(), err)
	}
	return image.LockRelease()
}
