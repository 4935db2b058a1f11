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
	p   *pool
	req driverhost.FailoverRequest // without the volumes that stay away

	allVolumes      []driverhost.Volume          // with them
	volumes         map[string]driverhost.Volume // those of req, by image
	rolledBack      sync.Map                     // its keys are the images for [driverhost.VolumeResult].RolledBack
	alreadyAtTarget []string                     // images of the groups that work at the target already
	stayingAway     []string                     // images of the groups that stay at the other site, while the backend's is reopened

	comparisonDeadline func() time.Time // of a forced failover; the first comparison sets it
}

// Failover makes req.Target the site in use, or that of one group.
//
// A planned failover never forces a promotion. An image can be promoted without force once
// the demotion of the other side has arrived, and with it all data. If an image cannot, the
// driver undoes the others and refuses.
//
// A forced failover first tries to close the old site. If that succeeds, it waits
// while the last data arrive. It forces what is left. A repeated call finds images that are
// promoted already, and only proves that they accept writes. A completion is a forced failover
// of the volumes that did not answer in an earlier one.
func (d *Driver) Failover(ctx context.Context, req driverhost.FailoverRequest) (res driverhost.FailoverResult, err error) {
	target, err := d.site(req.Target)
	if err != nil {
		return res, err
	}
	if _, err := target.connect(ctx); err != nil {
		return res, fmt.Errorf("%w: %w", driverhost.ErrTargetUnreachable, err)
	}
	if req.Planned {
		if req.Volumes, err = d.withoutDeleted(ctx, req.Volumes); err != nil {
			return res, err
		}
	}
	o := newPromotion(d, req)
	err = target.withPool(ctx, func(p *pool) error {
		o.p = p
		if err := o.raiseToken(ctx); err != nil {
			return err
		}
		if req.Planned {
			if res.OldSite, err = o.demoteLatePromotions(ctx); err == nil {
				err = o.runPlanned(ctx)
			}
		} else {
			res, err = o.runForced(ctx)
		}
		res.ChangedSnapshots = d.notes.changedSnapshots(req.ID)
		if err == nil {
			err = o.addPromotedToRoster(res.Volumes)
		}
		if err != nil {
			return err
		}
		return o.recordGroupLocations(ctx, res.Volumes)
	})
	return res, err
}

// raiseToken raises the token at the target. A forced failover is refused before that, because the
// log then stays in its epoch, and the target must still admit the calls for what works there.
func (o *poolPromotion) raiseToken(ctx context.Context) error {
	if err := o.p.checkIdentity(o.req.Identity); err != nil {
		return fmt.Errorf("%w: %w", driverhost.ErrInvalidReplicationTarget, err)
	}
	if !o.req.Planned {
		if err := o.p.unreadable.probe(ctx, wholePool); err != nil {
			return fmt.Errorf("%w: site %s: %w", driverhost.ErrTargetUnreachable, o.req.Target, poolUnreadable(err))
		}
	}
	token := o.req.Token
	was, _, err := o.p.readRecord()
	if err == nil && !token.Less(was.Token) {
		err = o.refuseFullTarget(ctx, was)
	}
	if err == nil && !o.req.Planned && !token.Less(was.Token) {
		err = o.checkForcedPreconditions(ctx, was.Token.Epoch == token.Epoch)
	}
	if err != nil {
		return err
	}
	again := false // another executor has begun
	err = o.p.admitToken(ctx, token, func(r *siteRecord) {
		begun := r.Open && r.Since.Epoch == token.Epoch
		if o.req.Group != "" { // it does not open the site
			begun = r.Token.Epoch == token.Epoch
		}
		again = begun && r.Token != token
	})
	if err != nil || !again {
		return err
	}
	return o.blocklistEarlierExecutor(ctx)
}

// checkForcedPreconditions returns why a forced failover must not begin. If it has begun, images may be promoted.
// The target may lack all volumes of a group, because a tenant may have just created them.
func (o *poolPromotion) checkForcedPreconditions(ctx context.Context, begun bool) error {
	images, err := o.existingImages()
	switch {
	case err == nil && o.req.Group == "" && !o.req.Completes && len(o.req.Volumes) > 0 && len(images) == 0:
		return fmt.Errorf("%w: site %s lacks all volumes", driverhost.ErrUnableToFailOver, o.req.Target)
	case err != nil || begun:
		return err
	}
	return o.refuseOutdated(ctx)
}

// blocklistEarlierExecutor cuts off the executor of an earlier attempt from the images that it has promoted.
// The volumes have no other users yet, unlike those that worked at the target before.
func (o *poolPromotion) blocklistEarlierExecutor(ctx context.Context) error {
	images, err := o.p.readMirroredOrUnreadable(ctx, allBut(nil))
	if err != nil {
		return err
	}
	promoted := primaryNames(images)
	if o.req.Group != "" {
		promoted = only(o.d.imagesOf(o.req.Volumes)).filter(promoted)
	}
	if err := o.d.blocklistClients(ctx, o.p, allBut(o.alreadyAtTarget).filter(promoted), atTarget); !isUnreadable(err) {
		return err
	}
	return nil // the promotion of that image fails by itself
}

// runPlanned promotes all images or none.
func (o *poolPromotion) runPlanned(ctx context.Context) error {
	images, this := o.d.imagesOf(o.req.Volumes), attempt{o.req.ID, o.req.Token}
	pending, errs := o.d.marksArrived.runStep(this, images, func(left []string) []error {
		return inParallel(left, withProgress(ctx, func(name string) error { return o.p.viewImage(name, o.checkLastWritesArrived) }))
	})
	if errors.Join(errs...) == nil {
		if err := o.markSiteOpen(ctx); err != nil {
			return err
		}
		pending, errs = o.d.verifiedWritable.runStep(this, images, func(left []string) []error { return o.promoteAll(ctx, left, callWithin, o.unforcedPromotion(ctx)) })
	}
	err := errors.Join(errs...)
	if err != nil && (slices.ContainsFunc(errs, isBlocklisted) || driverhost.Allowed(ctx) != nil) {
		return err
	}
	if err != nil && o.d.keepWaiting(ctx, o.req.ID, o.d.sites[o.req.Target], pending, dataStall) {
		return driverhost.RetryAfter(time.Second, fmt.Errorf("wait for the last data: %w", err))
	}
	o.d.endWait(o.req.ID)
	o.d.marksArrived.reset()
	o.d.verifiedWritable.reset()
	if err == nil {
		return nil
	}
	undo := o.p.admitToken(ctx, o.req.Token, func(r *siteRecord) { r.Open = r.Open && o.req.Group != "" })
	if undo == nil {
		undo = o.d.demoteAll(ctx, o.p, allBut(o.alreadyAtTarget).filter(images), o.req.ID)
	}
	if undo != nil {
		return fmt.Errorf("outcome unknown: %w", errors.Join(err, undo))
	}
	return fmt.Errorf("%w: %w", driverhost.ErrUnableToFailOver, err)
}

// existingImages returns the images of the request that the target has, in order. To open an image
// that does not exist takes as long as to promote one.
func (o *poolPromotion) existingImages() ([]string, error) {
	there, err := o.p.listVolumes()
	asked := o.d.imagesOf(o.req.Volumes)
	slices.Sort(asked)
	return slices.DeleteFunc(there, func(name string) bool { _, found := slices.BinarySearch(asked, name); return !found }), err
}

// isBlocklisted reports whether another executor has cut off this one.
func isBlocklisted(err error) bool { return cephCode(err) == codeBlocklisted }

func (o *poolPromotion) volumeResults(failed map[string]error) []driverhost.VolumeResult {
	all := make([]driverhost.VolumeResult, len(o.req.Volumes))
	for i, v := range o.req.Volumes {
		name := o.d.imageOf(v)
		all[i].VolumeID = v.ID
		_, all[i].RolledBack = o.rolledBack.Load(name)
		if err := failed[name]; err != nil {
			all[i].Failed = true
			all[i].Pending = mayAnswerLater(err)
			all[i].Error = err.Error()
		}
	}
	return all
}

func failedVolumes(results []driverhost.VolumeResult) map[string]bool {
	failed := map[string]bool{}
	for _, r := range results {
		failed[r.VolumeID] = r.Failed
	}
	return failed
}

// markSiteOpen notes that the target accepts writes from now on. A group alone does not open a site.
func (o *poolPromotion) markSiteOpen(ctx context.Context) error {
	if o.req.Group != "" {
		return o.p.admitToken(ctx, o.req.Token, nil)
	}
	return o.p.admitToken(ctx, o.req.Token, func(r *siteRecord) { r.markOpen(o.req.Token) })
}
