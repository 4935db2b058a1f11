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

	all        []driverhost.Volume          // with them
	volumes    map[string]driverhost.Volume // those of req, by image
	rolledBack sync.Map                     // its keys are the images for [driverhost.VolumeResult].RolledBack
	resident   []string                     // images of the groups that work at the target already
	away       []string                     // images of the groups that stay at the other site, while the backend's is reopened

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
	err = target.use(ctx, func(p *pool) error {
		o.p = p
		if err := o.begin(ctx); err != nil {
			return err
		}
		if req.Planned {
			if res.OldSite, err = o.closeLatePromotions(ctx); err == nil {
				err = o.planned(ctx)
			}
		} else {
			res, err = o.forced(ctx)
		}
		res.ChangedSnapshots = d.notes.changedSnapshots(req.ID)
		if err == nil {
			err = o.enrolPromoted(res.Volumes)
		}
		if err != nil {
			return err
		}
		return o.notePlaces(ctx, res.Volumes)
	})
	return res, err
}

// begin raises the token at the target. A forced failover is refused before that, because the
// log then stays in its epoch, and the target must still admit the calls for what works there.
func (o *poolPromotion) begin(ctx context.Context) error {
	if err := o.p.is(o.req.Identity); err != nil {
		return fmt.Errorf("%w: %w", driverhost.ErrInvalidReplicationTarget, err)
	}
	if !o.req.Planned {
		if err := o.p.unreadable.probe(ctx, wholePool); err != nil {
			return fmt.Errorf("%w: site %s: %w", driverhost.ErrTargetUnreachable, o.req.Target, poolUnreadable(err))
		}
	}
	token := o.req.Token
	was, _, err := o.p.record()
	if err == nil && !token.Less(was.Token) {
		err = o.refuseFullTarget(ctx, was)
	}
	if err == nil && !o.req.Planned && !token.Less(was.Token) {
		err = o.refusal(ctx, was.Token.Epoch == token.Epoch)
	}
	if err != nil {
		return err
	}
	again := false // another executor has begun
	err = o.p.admit(ctx, token, func(r *record) {
		begun := r.Open && r.Since.Epoch == token.Epoch
		if o.req.Group != "" { // it does not open the site
			begun = r.Token.Epoch == token.Epoch
		}
		again = begun && r.Token != token
	})
	if err != nil || !again {
		return err
	}
	return o.takeOver(ctx)
}

// refusal returns why a forced failover must not begin. If it has begun, images may be promoted.
// The target may lack all volumes of a group, because a tenant may have just created them.
func (o *poolPromotion) refusal(ctx context.Context, begun bool) error {
	images, err := o.existing()
	switch {
	case err == nil && o.req.Group == "" && !o.req.Completes && len(o.req.Volumes) > 0 && len(images) == 0:
		return fmt.Errorf("%w: site %s lacks all volumes", driverhost.ErrUnableToFailOver, o.req.Target)
	case err != nil || begun:
		return err
	}
	return o.refuseOutdated(ctx)
}

// takeOver cuts off the executor of an earlier attempt from the images that it has promoted.
// The volumes have no other users yet, unlike those that worked at the target before.
func (o *poolPromotion) takeOver(ctx context.Context) error {
	images, err := o.p.readableIn(ctx, allBut(nil))
	if err != nil {
		return err
	}
	promoted := primaryOf(images)
	if o.req.Group != "" {
		promoted = only(o.d.imagesOf(o.req.Volumes)).of(promoted)
	}
	if err := o.d.blocklistClients(ctx, o.p, allBut(o.resident).of(promoted), atTarget); !isUnreadable(err) {
		return err
	}
	return nil // the promotion of that image fails by itself
}

// planned promotes all images or none.
func (o *poolPromotion) planned(ctx context.Context) error {
	images, this := o.d.imagesOf(o.req.Volumes), attempt{o.req.ID, o.req.Token}
	pending, errs := o.d.followed.advance(this, images, func(left []string) []error {
		return each(left, step(ctx, func(name string) error { return o.p.view(name, o.arrived) }))
	})
	if errors.Join(errs...) == nil {
		if err := o.open(ctx); err != nil {
			return err
		}
		pending, errs = o.d.writable.advance(this, images, func(left []string) []error { return o.promote(ctx, left, callWithin, o.complete(ctx)) })
	}
	err := errors.Join(errs...)
	if err != nil && (slices.ContainsFunc(errs, replaced) || driverhost.Allowed(ctx) != nil) {
		return err
	}
	if err != nil && o.d.mayWait(ctx, o.req.ID, o.d.sites[o.req.Target], pending, dataStall) {
		return driverhost.RetryAfter(time.Second, fmt.Errorf("wait for the last data: %w", err))
	}
	o.d.endWait(o.req.ID)
	o.d.followed.forget()
	o.d.writable.forget()
	if err == nil {
		return nil
	}
	undo := o.p.admit(ctx, o.req.Token, func(r *record) { r.Open = r.Open && o.req.Group != "" })
	if undo == nil {
		undo = o.d.demoteAll(ctx, o.p, allBut(o.resident).of(images), o.req.ID)
	}
	if undo != nil {
		return fmt.Errorf("outcome unknown: %w", errors.Join(err, undo))
	}
	return fmt.Errorf("%w: %w", driverhost.ErrUnableToFailOver, err)
}

// existing returns the images of the request that the target has, in order. To open an image
// that does not exist takes as long as to promote one.
func (o *poolPromotion) existing() ([]string, error) {
	there, err := o.p.volumes()
	asked := o.d.imagesOf(o.req.Volumes)
	slices.Sort(asked)
	return slices.DeleteFunc(there, func(name string) bool { _, found := slices.BinarySearch(asked, name); return !found }), err
}

// replaced reports whether another executor has cut off this one.
func replaced(err error) bool { return code(err) == codeBlocklisted }

func (o *poolPromotion) results(failed map[string]error) []driverhost.VolumeResult {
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

func failedIn(results []driverhost.VolumeResult) map[string]bool {
	failed := map[string]bool{}
	for _, r := range results {
		failed[r.VolumeID] = r.Failed
	}
	return failed
}

// open notes that the target accepts writes from now on. A group alone does not open a site.
func (o *poolPromotion) open(ctx context.Context) error {
	if o.req.Group != "" {
		return o.p.admit(ctx, o.req.Token, nil)
	}
	return o.p.admit(ctx, o.req.Token, func(r *record) { r.open(o.req.Token) })
}
