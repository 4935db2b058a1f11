//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// This file fails both pools of a [twoPools] over as one. Nova's pool takes part only if the request has disks.

// Prepare implements [driverhost.Preparer].
func (t *twoPools) Prepare(ctx context.Context, req driverhost.DemoteRequest) error {
	ctx = allowLockBreaking(ctx)
	forVolumes, forDisks := splitDemotion(req)
	var disksErr error
	var calls sync.WaitGroup
	if len(forDisks.Volumes) > 0 {
		calls.Go(func() { disksErr = t.disks.Prepare(ctx, forDisks) })
	}
	err := t.Driver.Prepare(ctx, forVolumes)
	calls.Wait()
	return cmp.Or(err, inNovaPool(disksErr))
}

func splitDemotion(req driverhost.DemoteRequest) (forVolumes, forDisks driverhost.DemoteRequest) {
	forVolumes = req
	forDisks = req
	forDisks.Groups = nil
	forVolumes.Volumes, forDisks.Volumes = splitDisks(req.Volumes)
	return forVolumes, forDisks
}

// Demote implements [driverhost.Driver]. It demotes no image before the replicas of both pools are ready.
func (t *twoPools) Demote(ctx context.Context, req driverhost.DemoteRequest) error {
	ctx = allowLockBreaking(ctx)
	forVolumes, forDisks := splitDemotion(req)
	if len(forDisks.Volumes) == 0 {
		return t.Driver.Demote(ctx, forVolumes)
	}

	disks, err := t.disks.checkReplicas(ctx, forDisks)
	if err != nil {
		return inNovaPool(err)
	}
	volumes, err := t.checkReplicas(ctx, forVolumes)
	if err != nil {
		return err
	}

	if err := disks.demote(ctx); err != nil {
		return inNovaPool(err)
	}
	return volumes.demote(ctx)
}

// Failover implements [driverhost.Driver].
func (t *twoPools) Failover(ctx context.Context, req driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	ctx = allowLockBreaking(ctx)
	forVolumes := req
	forDisks := req
	forDisks.Identity = ""
	forDisks.Groups = nil
	forVolumes.Volumes, forDisks.Volumes = splitDisks(req.Volumes)
	forVolumes.Others, forDisks.Others = splitDisks(req.Others)

	switch {
	case len(forDisks.Volumes) == 0:
		return t.Driver.Failover(ctx, forVolumes)
	case req.Planned:
		return t.plannedFailover(ctx, forVolumes, forDisks)
	}
	return t.forcedFailover(ctx, forVolumes, forDisks)
}

// forcedFailover promotes both pools at once. A fault of Nova's pool leaves the disks pending, and does not
// delay the volumes.
func (t *twoPools) forcedFailover(ctx context.Context, forVolumes, forDisks driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	// A refusal guarantees that nothing is promoted, so it must precede the promotion of any disk.
	err := t.withPromotion(ctx, forVolumes, func(o *poolPromotion) error { return o.checkTarget(ctx) })
	if err != nil {
		return driverhost.FailoverResult{}, err
	}

	var disks driverhost.FailoverResult
	var disksErr error
	var calls sync.WaitGroup
	calls.Go(func() { disks, disksErr = t.disks.Failover(ctx, forDisks) })
	volumes, err := t.Driver.Failover(ctx, forVolumes)
	calls.Wait()

	// The disks may be promoted by now, so a refusal of the volumes no longer proves that nothing is. The
	// error keeps its text, but must not count as a refusal.
	switch {
	case promotedNothing(err):
		return volumes, errors.New("outcome unknown: " + err.Error())
	case err != nil:
		return volumes, err
	case errors.Is(disksErr, driverhost.ErrFenced), isBlocklisted(disksErr), driverhost.Allowed(ctx) != nil:
		return volumes, fmt.Errorf("outcome unknown: %v", cmp.Or(inNovaPool(disksErr), driverhost.Allowed(ctx))) //nolint:errorlint // it must not count as a refusal
	case disksErr != nil:
		disks = allPending(forDisks.Volumes, inNovaPool(disksErr))
	}
	return joinResults(volumes, disks), nil
}

// promotedNothing reports whether an error of Failover guarantees that the call has left nothing promoted.
func promotedNothing(err error) bool {
	return errors.Is(err, driverhost.ErrUnableToFailOver) ||
		errors.Is(err, driverhost.ErrInvalidReplicationTarget) ||
		errors.Is(err, driverhost.ErrNotBegun)
}

// allPending returns the result of a pool that could not fail over. Its old site may still be open.
func allPending(disks []driverhost.Volume, cause error) driverhost.FailoverResult {
	result := driverhost.FailoverResult{OldSite: driverhost.OldSiteUnreachable}
	for _, v := range disks {
		result.Volumes = append(result.Volumes, driverhost.VolumeResult{VolumeID: v.ID, Failed: true, Pending: true, Error: cause.Error()})
	}
	return result
}

// joinResults adds the result of Nova's pool to that of the volumes. The old site is as open as either pool.
func joinResults(volumes, disks driverhost.FailoverResult) driverhost.FailoverResult {
	closedToOpen := []driverhost.OldSite{"", driverhost.OldSiteFenced, driverhost.OldSiteUnreachable, driverhost.OldSiteOpen}
	if slices.Index(closedToOpen, disks.OldSite) > slices.Index(closedToOpen, volumes.OldSite) {
		volumes.OldSite = disks.OldSite
	}
	volumes.Volumes = append(volumes.Volumes, disks.Volumes...)
	return volumes
}

// plannedPromotion is the result of Nova's pool in a planned failover that still waits for the volumes.
type plannedPromotion struct {
	attempt attempt
	result  driverhost.FailoverResult
}

// plannedFailover promotes the disks, and then the volumes. If those refuse, it demotes the disks again.
func (t *twoPools) plannedFailover(ctx context.Context, forVolumes, forDisks driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	disks, err := t.promoteDisksOnce(ctx, forDisks)
	if err != nil {
		return driverhost.FailoverResult{}, inNovaPool(err)
	}

	// While the volumes wait for their data, the agent calls again, and the disks stay promoted.
	volumes, err := t.Driver.Failover(ctx, forVolumes)
	if _, continues := driverhost.RetryDelay(err); continues {
		return volumes, err
	}

	// Unless the volumes have refused, nothing is undone: they are promoted, or their outcome is unknown.
	t.rememberPromotion(plannedPromotion{})
	if !promotedNothing(err) {
		return joinResults(volumes, disks), err
	}

	// The volumes have refused, so the old site will be reopened. Wait for that site to see the promotion
	// of the disks, and then demote them again.
	undoErr := t.disks.withPromotion(ctx, forDisks, func(o *poolPromotion) error {
		images := o.d.imagesOf(o.req.Volumes)
		if diverging, cause := o.awaitReversal(ctx); cause != nil {
			// The old site has all data. With this key, ReplicateDisks does not accept the images here as its replicas.
			markUndone := func(i *rbd.Image) error { return i.SetMetadata(undoneKey, o.req.ID) }
			if err := o.p.forEachPrimary(ctx, diverging, markUndone); err != nil {
				return err
			}
			err = fmt.Errorf("%w; site %s has not followed the promotion of %d of Nova's disks, which are unprotected until they are copied again: "+
				"check rbd-mirror there", err, o.req.From, len(diverging))
		}
		return o.undoPlanned(ctx, images)
	})

	if undoErr != nil {
		return volumes, errors.New("outcome unknown: " + errors.Join(err, inNovaPool(undoErr)).Error())
	}
	return volumes, err
}

// awaitReversal waits until the old site follows the promoted images. If it were reopened without having seen
// their promotion, the two sites would diverge. It sends a mark of its own, because the old site has the failover's.
// It returns the images that the old site may not follow, and why.
func (o *poolPromotion) awaitReversal(ctx context.Context) (diverging []string, err error) {
	images := o.d.imagesOf(slices.DeleteFunc(slices.Clone(o.req.Volumes), func(v driverhost.Volume) bool { return v.Missed }))
	from, err := o.d.site(o.req.From)
	if err != nil {
		return images, err
	}

	req := driverhost.DemoteRequest{Token: o.req.Token, ID: o.req.ID + "-undone"}
	back := switchover{d: o.d, req: req, from: o.d.sites[o.req.Target], target: from}
	if err := back.sendMarks(ctx, images); err != nil {
		return images, err
	}
	return back.awaitMarks(ctx, images, dataStall)
}

// promoteDisksOnce spares the repeated calls of one attempt the work on disks that are promoted already.
func (t *twoPools) promoteDisksOnce(ctx context.Context, req driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	thisAttempt := attempt{failover: req.ID, token: req.Token}
	t.mu.Lock()
	last := t.disksPromoted
	t.mu.Unlock()
	if last.attempt == thisAttempt {
		return last.result, nil
	}

	result, err := t.disks.Failover(ctx, req)
	if err == nil {
		t.rememberPromotion(plannedPromotion{attempt: thisAttempt, result: result})
	}
	return result, err
}

func (t *twoPools) rememberPromotion(p plannedPromotion) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.disksPromoted = p
}

func splitSiteRequest(req driverhost.SiteRequest) (forVolumes, forDisks driverhost.SiteRequest) {
	forVolumes = req
	forDisks = req
	forDisks.Identity = ""
	forVolumes.Volumes, forDisks.Volumes = splitDisks(req.Volumes)
	forVolumes.Others, forDisks.Others = splitDisks(req.Others)
	return forVolumes, forDisks
}

// oldSiteError returns the error of Nova's pool at an old site. Without any disk, the call only removes
// those of deleted instances, which must not hold up the volumes.
func (t *twoPools) oldSiteError(forDisks driverhost.SiteRequest, err error) error {
	if err != nil && len(forDisks.Volumes)+len(forDisks.Others) == 0 {
		t.log.Warn("pool of Nova's disks skipped at the old site", "site", forDisks.BackendID, "error", err)
		return nil
	}
	return inNovaPool(err)
}

// CloseSite implements [driverhost.Driver]. The pool of the volumes comes first, because only it shows
// whether the site has the right storage.
func (t *twoPools) CloseSite(ctx context.Context, req driverhost.SiteRequest) error {
	ctx = allowLockBreaking(ctx)
	forVolumes, forDisks := splitSiteRequest(req)
	err := t.Driver.CloseSite(ctx, forVolumes)
	if err != nil && !isUnreadable(err) {
		return err
	}
	return errors.Join(err, t.oldSiteError(forDisks, t.disks.CloseSite(ctx, forDisks)))
}

// ResyncSite implements [driverhost.Driver].
func (t *twoPools) ResyncSite(ctx context.Context, req driverhost.SiteRequest) (driverhost.Resync, error) {
	ctx = allowLockBreaking(ctx)
	forVolumes, forDisks := splitSiteRequest(req)
	volumes, err := t.Driver.ResyncSite(ctx, forVolumes)
	if err != nil {
		return volumes, err
	}
	disks, err := t.disks.ResyncSite(ctx, forDisks)
	both := driverhost.Resync{Left: volumes.Left + disks.Left, Note: cmp.Or(volumes.Note, disks.Note)}
	return both, t.oldSiteError(forDisks, err)
}
