//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// A failover has no deadline, because its work grows with images and bytes. These are the times
// for which a step may make no progress.
const (
	// promoteStall applies to the promotion of images. Ceph takes 30 s to forget a dead client.
	promoteStall = 45 * time.Second
	// dataStall applies to waits for the mirror daemon. With Ceph's default settings, the daemon
	// needs up to a minute to reverse its direction after a failover.
	dataStall = 90 * time.Second
	// lastDataStall applies to a forced failover whose old site could be closed. Only a finished
	// image counts as progress there, so that a long backlog cannot hold up the recovery.
	lastDataStall = 15 * time.Second
	// callWithin is how long one call waits without progress before the agent repeats it.
	callWithin = 5 * time.Second
)

// poolPromotion is one call of Failover at its target.
type poolPromotion struct {
	d   *Driver
	p   *pool                      // of the target
	req driverhost.FailoverRequest // without the volumes of stayingAway

	allVolumes []driverhost.Volume          // with the volumes of stayingAway
	volumes    map[string]driverhost.Volume // those of req, by image name
	rolledBack sync.Map                     // its keys are the images for [driverhost.VolumeResult].RolledBack
	allWrites  sync.Map                     // its keys are the images that were promoted after their last writes

	// Groups fail over on their own, so some of them may not move with this failover.
	alreadyAtTarget []string // images of the groups that are active at the target already
	stayingAway     []string // images of the groups that stay at the other site, while the backend's is reopened

	comparisonDeadline func() time.Time // of a forced failover; the first comparison sets it
}

// Failover makes req.Target the active site of the backend, or of one group. It reports a volume as
// failed over only after [poolPromotion.makeWritable] has succeeded for its image.
//
// A planned failover never forces a promotion. An image can be promoted without force once the
// demotion of the other side has arrived, and with it all data. If one image cannot, the driver
// demotes the others again and refuses.
//
// A forced failover first tries to fence the old site. If that succeeds, it waits while the last
// writes arrive. It promotes the remaining images by force. A repeated call finds images that are
// promoted already, and only verifies that they accept writes. A completion is a forced failover of
// the volumes that an earlier one has left pending.
func (d *Driver) Failover(ctx context.Context, req driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	ctx = allowLockBreaking(ctx)
	// A connection keeps the Ceph capabilities with which it began. An operator may have added the one
	// whose absence left the volumes pending.
	if target, isKnown := d.sites[req.Target]; isKnown && req.Completes {
		target.refreshRights(ctx)
	}

	var res driverhost.FailoverResult
	err := d.withPromotion(ctx, req, func(o *poolPromotion) (err error) {
		res, err = o.run(ctx)
		return err
	})
	return res, err
}

// withPromotion connects to the target of a request, and calls do with the promotion there.
func (d *Driver) withPromotion(ctx context.Context, req driverhost.FailoverRequest, do func(*poolPromotion) error) error {
	target, err := d.site(req.Target)
	if err != nil {
		return err
	}
	if _, err := target.connect(ctx); err != nil {
		return fmt.Errorf("%w: %w", driverhost.ErrTargetUnreachable, err)
	}

	if req.Planned {
		if req.Volumes, err = d.withoutDeleted(ctx, req.Volumes); err != nil {
			return err
		}
	}

	o := newPromotion(d, req)
	return target.withPool(ctx, func(p *pool) error {
		o.p = p
		return do(o)
	})
}

// run carries out the failover. Its result may have useful parts even with an error.
func (o *poolPromotion) run(ctx context.Context) (res driverhost.FailoverResult, err error) {
	if err := o.raiseToken(ctx); err != nil {
		return res, err
	}

	// Promote the images.
	if o.req.Planned {
		res.OldSite, err = o.closeLatePromotions(ctx)
		if err == nil {
			err = o.runPlanned(ctx)
		}
	} else {
		res, err = o.runForced(ctx)
	}
	res.ChangedSnapshots = o.d.notes.changedSnapshots(o.req.ID)
	if err != nil {
		return res, err
	}

	// Record at the target which images and groups are active there now.
	if err := o.addPromotedToRoster(res.Volumes); err != nil {
		return res, err
	}
	return res, o.recordGroupLocations(ctx, res.Volumes)
}

// raiseToken checks that the failover may begin, and then stores its token at the target.
//
// The checks come first. After a refusal the Raft log stays in its epoch, so the target must still
// admit the calls for the volumes that are active there.
func (o *poolPromotion) raiseToken(ctx context.Context) error {
	if err := o.checkTarget(ctx); err != nil {
		return err
	}

	// The OSD compares and stores the token in one step. The record that it replaces shows whether an
	// earlier attempt has reached this site.
	token := o.req.Token
	takesOver := false // another executor has begun this failover
	err := o.p.admitToken(ctx, token, func(r *siteRecord) {
		begun := r.Open && r.Since.Epoch == token.Epoch
		if o.req.Group != "" { // the failover of a group does not open the site
			begun = r.Token.Epoch == token.Epoch
		}
		takesOver = begun && r.Token != token
	})
	if err != nil {
		return err
	}

	// In Nova's pool, claim the disks for this backend. An earlier executor may still be at work, and must
	// be cut off before this one changes an image.
	if err := o.p.claim(o.knownImages()); err != nil || !takesOver {
		return err
	}
	return o.blocklistEarlierExecutor(ctx)
}

// checkTarget returns why the failover must not begin at its target. It changes nothing.
func (o *poolPromotion) checkTarget(ctx context.Context) error {
	if err := o.p.checkIdentity(o.req.Identity); err != nil {
		return fmt.Errorf("%w: %w", driverhost.ErrInvalidReplicationTarget, err)
	}

	// A forced failover can skip an unreadable image, but not an object that all images need.
	if !o.req.Planned {
		if err := o.p.unreadable.probe(ctx, wholePool); err != nil {
			return fmt.Errorf("%w: site %s: %w", driverhost.ErrTargetUnreachable, o.req.Target, poolUnreadable(err))
		}
	}

	stored, _, err := o.p.readRecord()
	if err != nil {
		return err
	}
	if o.req.Token.Less(stored.Token) {
		return nil // admitToken refuses the call, and that reason matters more than those below
	}

	if err := o.refuseFullTarget(ctx, stored); err != nil {
		return err
	}
	if o.req.Planned {
		return nil
	}
	return o.checkForcedPreconditions(ctx, stored.Token)
}

// checkForcedPreconditions returns why a forced failover must not begin. One that has begun may have
// promoted images, so outdated data no longer stop it.
func (o *poolPromotion) checkForcedPreconditions(ctx context.Context, admitted driverhost.Token) error {
	images, err := o.existingImages()
	if err != nil {
		return err
	}

	// The target may lack all volumes of a group, because a tenant may have just created them. So may
	// it lack all of Nova's disks.
	wholeBackend := o.req.Group == "" && !o.req.Completes && !o.d.isNovaPool
	if wholeBackend && len(o.req.Volumes) > 0 && len(images) == 0 {
		return fmt.Errorf("%w: site %s lacks all volumes", driverhost.ErrUnableToFailOver, o.req.Target)
	}

	begun := admitted.Epoch == o.req.Token.Epoch
	if begun {
		return nil
	}
	return o.refuseOutdated(ctx)
}

// blocklistEarlierExecutor blocklists the clients of the images that an earlier attempt has promoted.
// Only that attempt's executor can be using them. Images that were active at the target before have
// servers, and are left alone.
func (o *poolPromotion) blocklistEarlierExecutor(ctx context.Context) error {
	images, err := o.p.readMirroredOrUnreadable(ctx, allBut(nil))
	if err != nil {
		return err
	}
	promoted := primaryNames(images)
	if o.req.Group != "" || o.d.isNovaPool {
		promoted = only(o.d.imagesOf(o.req.Volumes)).filter(promoted)
	}
	promoted = allBut(o.alreadyAtTarget).filter(promoted)

	err = o.d.blocklistClients(ctx, o.p, promoted, atTarget)
	if isUnreadable(err) {
		return nil // the promotion of that image fails by itself
	}
	return err
}

// runPlanned promotes all images or none. While data still arrive, it asks the agent to call again.
func (o *poolPromotion) runPlanned(ctx context.Context) error {
	images := o.d.imagesOf(o.req.Volumes)
	thisAttempt := attempt{failover: o.req.ID, token: o.req.Token}

	// Promote no image before every replica has the mark of this failover.
	pending, errs := o.d.marksArrived.runStep(thisAttempt, images, func(left []string) []error {
		return inParallel(left, withProgress(ctx, func(name string) error { return o.p.viewImage(name, o.checkLastWritesArrived) }))
	})

	// All replicas have the mark, so promote them. runStep skips the images that an earlier call of this
	// attempt has finished.
	if errors.Join(errs...) == nil {
		if err := o.markSiteOpen(ctx); err != nil {
			return err
		}
		pending, errs = o.d.verifiedWritable.runStep(thisAttempt, images, func(left []string) []error {
			return o.promoteAll(ctx, left, callWithin, o.unforcedPromotion(ctx))
		})
	}

	// An error is not final if another executor will continue, or if rbd-mirror makes progress.
	err := errors.Join(errs...)
	if err != nil {
		if slices.ContainsFunc(errs, isBlocklisted) || driverhost.Allowed(ctx) != nil {
			return err
		}
		if o.d.keepWaiting(ctx, o.req.ID, o.d.sites[o.req.Target], pending, dataStall) {
			return driverhost.RetryAfter(time.Second, fmt.Errorf("wait for the last data: %w", err))
		}
	}

	// The attempt is over.
	o.d.endWait(o.req.ID)
	o.d.marksArrived.reset()
	o.d.verifiedWritable.reset()
	if err == nil {
		return nil
	}

	// The old site must serve again. The refusal guarantees that nothing is promoted, so it may follow only
	// a complete undo.
	if undoErr := o.undoPlanned(ctx, images); undoErr != nil {
		return fmt.Errorf("outcome unknown: %w", errors.Join(err, undoErr))
	}
	return fmt.Errorf("%w: %w", driverhost.ErrUnableToFailOver, err)
}

// undoPlanned demotes what a failed planned failover has promoted, so that the old site can be reopened.
func (o *poolPromotion) undoPlanned(ctx context.Context, images []string) error {
	err := o.p.admitToken(ctx, o.req.Token, func(r *siteRecord) {
		if o.req.Group == "" {
			r.Open = false
		}
	})
	if err != nil {
		return err
	}
	return o.d.demoteAll(ctx, o.p, allBut(o.alreadyAtTarget).filter(images), o.req.ID)
}

// existingImages returns the images of the request that the target has, sorted by name. It lists the
// pool, because opening an image that does not exist takes as long as promoting one.
func (o *poolPromotion) existingImages() ([]string, error) {
	inPool, err := o.p.listVolumes()
	return only(o.d.imagesOf(o.req.Volumes)).filter(inPool), err
}

// isBlocklisted reports whether Ceph has blocklisted this connection, as an executor that takes over does.
func isBlocklisted(err error) bool { return cephCode(err) == codeBlocklisted }

// volumeResults returns a result for each volume of the request. failed has the errors by image name.
func (o *poolPromotion) volumeResults(failed map[string]error) []driverhost.VolumeResult {
	all := make([]driverhost.VolumeResult, len(o.req.Volumes))
	for i, v := range o.req.Volumes {
		name := o.d.imageOf(v)
		all[i].VolumeID = v.ID
		_, all[i].RolledBack = o.rolledBack.Load(name)
		all[i].HasAllWrites = failed[name] == nil && o.hasAllWrites(name)
		if err := failed[name]; err != nil {
			all[i].Failed = true
			all[i].Pending = !isBeyondRepair(err)
			all[i].Error = err.Error()
		}
	}
	return all
}

// hasAllWrites reports whether a promoted image lacks no write. One whose own site is opened again lacks none.
func (o *poolPromotion) hasAllWrites(name string) bool {
	_, afterLastWrites := o.allWrites.Load(name)
	reopens := o.req.From == o.req.Target && !o.req.Completes
	return afterLastWrites || reopens || o.returnsToItsSite(name)
}

// failedVolumes tells by volume id whether a volume has failed.
func failedVolumes(results []driverhost.VolumeResult) map[string]bool {
	failed := map[string]bool{}
	for _, r := range results {
		failed[r.VolumeID] = r.Failed
	}
	return failed
}

// markSiteOpen records that the target accepts writes from now on. The failover of a group only checks
// the token, because it does not open the site.
func (o *poolPromotion) markSiteOpen(ctx context.Context) error {
	if o.req.Group != "" {
		return o.p.admitToken(ctx, o.req.Token, nil)
	}
	return o.p.admitToken(ctx, o.req.Token, func(r *siteRecord) { r.markOpen(o.req.Token) })
}
