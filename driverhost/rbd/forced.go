//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// forcedPasses is how often a forced failover tries an image that does not answer. The second pass
// catches a placement group that was only peering.
const forcedPasses = 2

// runForced promotes as many images as it can. Any other is pending until a later call completes its
// failover, unless it [isBeyondRepair].
func (o *poolPromotion) runForced(ctx context.Context) (res driverhost.FailoverResult, err error) {
	// Fence the old site if it answers.
	oldSite, demoted, err := o.fenceOldSite(ctx)
	if o.req.From != o.req.Target || o.req.Completes {
		res.OldSite = oldSite
	}
	if err != nil {
		return res, err
	}

	// A volume without a replica fails.
	failed := map[string]error{}
	images, err := o.failAbsent(failed)
	if err != nil {
		return res, err
	}

	// Promote the others. Each further pass tries only those that have not answered.
	withoutForce := o.verifyPrimaries
	if demoted {
		withoutForce = o.promoteAfterLastWrites
	}
	for range forcedPasses {
		// This also waits for a cluster that has paused as a whole.
		if err := o.markSiteOpen(ctx); err != nil {
			return res, err
		}
		if err := o.forcePass(ctx, images, withoutForce, failed); err != nil {
			return res, err
		}
		images = filterImages(images, func(name string) bool { return mayAnswerLater(failed[name]) })
		if len(images) == 0 {
			break
		}
	}

	if err := o.explainFailures(ctx, failed); err != nil {
		return res, err
	}
	res.Volumes = o.volumeResults(failed)
	return res, driverhost.Allowed(ctx)
}

// errAbsentReplica means that the target has no image of a volume, or one that is not mirrored.
var errAbsentReplica = errors.New("it has no replica")

// isBeyondRepair reports whether an error proves that a replica is absent or incomplete. Any other cause may be
// repaired, so the replica is not given up.
func isBeyondRepair(err error) bool {
	return errors.Is(err, errAbsentReplica) || errors.Is(err, replica.ErrIncomplete)
}

// failAbsent sets the error of each image that the target lacks, and returns the others.
func (o *poolPromotion) failAbsent(failed map[string]error) (existing []string, err error) {
	if existing, err = o.existingImages(); err != nil {
		return nil, err
	}
	for _, name := range allBut(existing).filter(o.d.imagesOf(o.req.Volumes)) {
		failed[name] = fmt.Errorf("%w: site %s has no image %s", errAbsentReplica, o.req.Target, name)
	}
	return existing, nil
}

// explainFailures completes the errors of the images that are not promoted, and prepares their completion.
func (o *poolPromotion) explainFailures(ctx context.Context, failed map[string]error) error {
	// ENOENT may also mean a missing pool or parent, so only the pool's directory proves that an image is gone.
	errs := slices.Collect(maps.Values(failed))
	if slices.ContainsFunc(errs, func(err error) bool { return cephCode(err) == codeNotFound }) {
		if _, err := o.failAbsent(failed); err != nil {
			return err
		}
	}

	target := o.d.sites[o.req.Target]
	target.explainDenials(ctx, failed)

	// A completion through another connection blocklists this one, which ends a request that still runs.
	if slices.ContainsFunc(errs, func(err error) bool { return errors.Is(err, errHung) || errors.Is(err, errStillRunning) }) {
		target.retire(o.p, nil)
	}
	for name, err := range failed {
		if err != nil && !isBeyondRepair(err) {
			o.d.log.Warn("image not promoted, so its failover is pending", "image", name, "error", err)
		}
	}
	return nil
}

// mayAnswerLater reports whether an error only says that Ceph has not answered. The replica may be intact.
func mayAnswerLater(err error) bool {
	return isUnanswered(err) || isUnreadable(err) || errors.Is(err, errStillRunning) || errors.Is(err, errHung)
}

// unforcedStep makes the images writable that need no force, and returns an error for each.
type unforcedStep func(ctx context.Context, images []string) ([]error, error)

// forcePass tries to promote each image once. It sets the image's entry in failed, to nil on success.
func (o *poolPromotion) forcePass(ctx context.Context, images []string, withoutForce unforcedStep, failed map[string]error) error {
	// recordAndKeep records the errors of a step, and returns the images whose error satisfies keep.
	recordAndKeep := func(names []string, errs []error, keep func(error) bool) []string {
		for i, name := range names {
			failed[name] = errs[i]
		}
		return filterImages(names, func(name string) bool { return keep(failed[name]) })
	}
	succeeded := func(err error) bool { return err == nil }
	needsForce := func(err error) bool { return err != nil && !mayAnswerLater(err) }

	// Skip an image whose promotion would stop in the middle, or that an earlier request still uses.
	errs := o.p.unreadable.probeAll(ctx, images)
	images = recordAndKeep(images, errs, succeeded)
	errs = inParallel(images, func(name string) error { return o.p.unreadable.awaitIdle(ctx, name) })
	images = recordAndKeep(images, errs, succeeded)

	// Use no force where that is possible, because it may lose the last writes.
	errs, err := withoutForce(ctx, images)
	if err != nil {
		return err
	}
	images = recordAndKeep(images, errs, needsForce)

	// Take the remaining images from rbd-mirror, and promote them by force.
	if err := o.blocklistMirrorDaemons(ctx, images); err != nil {
		return err
	}
	errs = o.forcePromoteAll(ctx, images, o.p.hasOtherClients)
	interrupted := recordAndKeep(images, errs, isBlocklisted)
	if len(interrupted) > 0 {
		return failed[interrupted[0]] // another executor has taken over
	}
	return nil
}

// blocklistMirrorDaemons blocklists the clients of a few images. Those are nearly always the clients of all, and
// [poolPromotion.forcePromote] deals with any other. It returns an error only if the failover cannot continue.
func (o *poolPromotion) blocklistMirrorDaemons(ctx context.Context, images []string) error {
	err := o.d.blocklistClients(ctx, o.p, images[:min(len(images), parallelImages)], atTarget)
	siteIsSilent := isUnanswered(err) && !isUnreadable(err)
	if siteIsSilent || isBlocklisted(err) {
		return err
	}

	// If Ceph has refused the request, it does so again for each image that needs it. Only those then fail.
	return driverhost.Allowed(ctx)
}

var errNeedsForce = errors.New("it needs a forced promotion")

// promoteAfterLastWrites is the [unforcedStep] if the old site is demoted, and sends its last writes.
func (o *poolPromotion) promoteAfterLastWrites(ctx context.Context, images []string) ([]error, error) {
	return o.promoteAll(ctx, images, o.lastDataWait(), o.unforcedPromotion(ctx)), nil
}

// verifyPrimaries is the [unforcedStep] if the old site is not demoted. It verifies the images that are
// primary already, and leaves the others for a forced promotion. When a site is reopened, its servers
// may still use the primary images, and must not be blocklisted. The images are sorted by name.
func (o *poolPromotion) verifyPrimaries(ctx context.Context, images []string) ([]error, error) {
	roles, err := o.p.readMirroredOrUnreadable(ctx, only(images))
	if err != nil {
		return nil, err
	}

	// Each image needs force unless it is primary. For a primary, promoteAll only verifies that it accepts writes.
	errs := slices.Repeat([]error{errNeedsForce}, len(images))
	primary := imageSet(func(name string) bool { return roles[name].primary }).filter(images)
	for i, err := range o.promoteAll(ctx, primary, 0, o.unforcedPromotion(ctx)) {
		at, _ := slices.BinarySearch(images, primary[i])
		errs[at] = err
	}
	return errs, nil
}

// lastDataWait returns how long the failover waits for last writes that make no progress. A completion
// waits longer: it keeps no other volume offline, and rbd-mirror may first have to notice that the
// replica answers again.
func (o *poolPromotion) lastDataWait() time.Duration {
	if o.req.Completes {
		return dataStall
	}
	return lastDataStall
}

// fenceOldSite tries to fence the old site, and returns its state. demoted says that all images there
// that answer are demoted. It returns an error only if that site has seen the token of a newer
// failover, which ends this one.
func (o *poolPromotion) fenceOldSite(ctx context.Context) (state driverhost.OldSite, demoted bool, err error) {
	from, what := o.siteToFence()
	if from == nil {
		return "", false, nil
	}

	begin := time.Now()
	state, err = o.d.fenceWithTimeout(ctx, from, what)
	log := o.d.log.With("site", from.id, "took", time.Since(begin).Round(time.Millisecond).String())
	if err != nil {
		log.Warn("old site not closed", "state", state, "error", err)
	} else {
		log.Info("old site closed before the promotion")
	}

	if errors.Is(err, driverhost.ErrFenced) {
		return state, false, err
	}
	return state, err == nil || isUnreadable(err), nil
}

// closeLatePromotions handles the volumes that missed an earlier failover, when a planned failover
// returns to their site. Their promotion at the other site timed out, but may have taken effect later.
// It demotes such images.
//
// It returns [driverhost.OldSiteFenced] only if all of those images are known to have stayed replicas.
// Otherwise the returned state makes the agent call CloseSite, and asks for a resync.
func (o *poolPromotion) closeLatePromotions(ctx context.Context) (driverhost.OldSite, error) {
	var missed []string
	for _, v := range o.req.Volumes {
		if v.Missed {
			missed = append(missed, o.d.imageOf(v))
		}
	}
	from := o.d.otherSite(o.req.Target)
	if len(missed) == 0 || from == nil {
		return driverhost.OldSiteFenced, nil // by Demote, or no image can be promoted
	}

	state := driverhost.OldSiteFenced
	err := from.withPool(ctx, func(p *pool) error {
		// Find the images that are primary, or may have been.
		replicas, err := p.readMirroredOrUnreadable(ctx, only(missed))
		if err != nil {
			return err
		}
		p.markUnreadable(ctx, replicas, slices.Collect(maps.Keys(replicas)))

		var late []string
		for name, image := range replicas {
			if image.primary {
				late = append(late, name)
			}
			if image.primary || image.unreadable != nil || p.wasDemotedIn(name, o.req.ID) {
				state = driverhost.OldSiteUnreachable
			}
		}
		if len(late) == 0 {
			return nil
		}

		// Demote them.
		if err := p.admitToken(ctx, o.req.Token, nil); err != nil {
			return err
		}
		return o.d.demoteAll(ctx, p, late, o.req.ID)
	})
	if mayAnswerLater(err) {
		return driverhost.OldSiteUnreachable, nil
	}
	return state, err
}

// wasDemotedIn reports whether an earlier call of a failover has demoted an image.
func (p *pool) wasDemotedIn(name, failover string) bool {
	var mark string
	_ = p.viewImage(name, func(i *rbd.Image) (err error) { // an image without the mark has no such key
		mark, err = i.GetMetadata(markKey)
		return err
	})
	return mark == failover
}
