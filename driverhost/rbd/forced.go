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
)

// forcedPasses is how often a forced failover tries an image that does not answer. The second pass
// catches a placement group that was only peering.
const forcedPasses = 2

// runForced promotes as many images as it can. One that does not answer is pending: it stays demoted
// at both sites until a later call completes it.
func (o *poolPromotion) runForced(ctx context.Context) (res driverhost.FailoverResult, err error) {
	old, demoted, err := o.fenceOldSite(ctx)
	if o.req.From != o.req.Target || o.req.Completes {
		res.OldSite = old
	}
	if err != nil {
		return res, err
	}
	images, err := o.existingImages()
	if err != nil {
		return res, err
	}
	failed := map[string]error{}
	for _, name := range allBut(images).filter(o.d.imagesOf(o.req.Volumes)) {
		failed[name] = fmt.Errorf("site %s has no image %s", o.req.Target, name)
	}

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
		images = imageSet(func(name string) bool { return mayAnswerLater(failed[name]) }).filter(images)
		if len(images) == 0 {
			break
		}
	}
	for _, name := range images {
		o.d.log.Warn("image not promoted, because it does not answer", "image", name, "error", failed[name])
	}
	res.Volumes = o.volumeResults(failed)
	return res, driverhost.Allowed(ctx)
}

// mayAnswerLater reports whether an error says nothing against the replica itself.
func mayAnswerLater(err error) bool {
	return isUnanswered(err) || isUnreadable(err) || errors.Is(err, errStillRunning)
}

// unforcedStep makes the images writable that need no force, and returns an error for each.
type unforcedStep func(ctx context.Context, images []string) ([]error, error)

// forcePass tries each image once, and notes its error in failed.
func (o *poolPromotion) forcePass(ctx context.Context, images []string, withoutForce unforcedStep, failed map[string]error) error {
	// note records the results of a step, and returns the images whose error is of a kind.
	note := func(names []string, errs []error, chosen func(error) bool) []string {
		for i, name := range names {
			failed[name] = errs[i]
		}
		return imageSet(func(name string) bool { return chosen(failed[name]) }).filter(names)
	}
	succeeded := func(err error) bool { return err == nil }

	// Leave an image alone if its promotion would stop in the middle.
	images = note(images, o.p.unreadable.probeAll(ctx, images), succeeded)
	images = note(images, inParallel(images, func(name string) error { return o.p.unreadable.awaitIdle(ctx, name) }), succeeded)

	errs, err := withoutForce(ctx, images)
	if err != nil {
		return err
	}
	images = note(images, errs, func(err error) bool { return err != nil && !mayAnswerLater(err) })

	if err := o.d.blocklistClients(ctx, o.p, images, atTarget); err != nil && !isUnreadable(err) {
		return err
	}
	errs = o.forcePromoteAll(ctx, images)
	if lost := note(images, errs, isBlocklisted); len(lost) > 0 {
		return failed[lost[0]]
	}
	return nil
}

var errNeedsForce = errors.New("it needs a forced promotion")

// promoteAfterLastWrites is the [unforcedStep] if the old site is demoted, and sends its last writes.
func (o *poolPromotion) promoteAfterLastWrites(ctx context.Context, images []string) ([]error, error) {
	return o.promoteAll(ctx, images, o.lastDataWait(), o.unforcedPromotion(ctx)), nil
}

// verifyPrimaries is the [unforcedStep] for the images that are primary already. When a site is
// reopened, its servers may still use them, and must not be cut off.
func (o *poolPromotion) verifyPrimaries(ctx context.Context, images []string) ([]error, error) {
	roles, err := o.p.readMirroredOrUnreadable(ctx, only(images))
	if err != nil {
		return nil, err
	}
	errs := slices.Repeat([]error{errNeedsForce}, len(images))
	primary := imageSet(func(name string) bool { return roles[name].primary }).filter(images)
	for i, err := range o.promoteAll(ctx, primary, 0, o.unforcedPromotion(ctx)) {
		at, _ := slices.BinarySearch(images, primary[i])
		errs[at] = err
	}
	return errs, nil
}

// lastDataWait returns for how long the last writes may fail to arrive. A completion keeps no other
// volume offline, and its mirror daemon may first have to notice that the replica answers again.
func (o *poolPromotion) lastDataWait() time.Duration {
	if o.req.Completes {
		return dataStall
	}
	return lastDataStall
}

// fenceOldSite tries to close the old site, and returns its state. Demoted says that it has demoted all
// images that answer. It fails only if a newer failover has used that site, so that this one is over.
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

// demoteLatePromotions demotes the replicas of the volumes that a planned failover returns to. A promotion
// that timed out may have taken effect after its failover. Unless all are known to be plain replicas, the
// site that is left needs CloseSite and a resync, which the returned state requests.
func (o *poolPromotion) demoteLatePromotions(ctx context.Context) (driverhost.OldSite, error) {
	missed := o.d.imagesOf(slices.DeleteFunc(slices.Clone(o.req.Volumes), func(v driverhost.Volume) bool { return !v.Missed }))
	from := o.d.otherSite(o.req.Target)
	if len(missed) == 0 || from == nil {
		return driverhost.OldSiteFenced, nil // by Demote, or no image can be promoted
	}
	state := driverhost.OldSiteFenced
	err := from.withPool(ctx, func(p *pool) error {
		replicas, err := p.readMirroredOrUnreadable(ctx, only(missed))
		if err != nil {
			return err
		}
		p.markUnreadable(ctx, replicas, slices.Collect(maps.Keys(replicas)))
		var late []string
		for name, replica := range replicas {
			if replica.primary {
				late = append(late, name)
			}
			if replica.primary || replica.unreadable != nil || p.wasDemotedIn(name, o.req.ID) {
				state = driverhost.OldSiteUnreachable
			}
		}
		if len(late) == 0 {
			return nil
		}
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
