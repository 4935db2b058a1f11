//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// Demote demotes the images of the active site, or of one group, for a planned failover. librbd asks
// their clients to finish their writes. The data then arrive at the target while Failover waits.
//
// Replication must work beforehand, because rbd-mirror does not begin to copy an image that is
// demoted already. The daemon's status may be 30 s old, so Demote does not rely on it. It sets
// [markKey] in each image, and waits until that mark arrives at the target.
func (d *Driver) Demote(ctx context.Context, req driverhost.DemoteRequest) error {
	ctx = allowLockBreaking(ctx)
	h, err := d.checkReplicas(ctx, req)
	if err != nil {
		return err
	}
	return h.demote(ctx)
}

// checkReplicas returns once the replicas are ready for a planned failover. The old site still serves.
func (d *Driver) checkReplicas(ctx context.Context, req driverhost.DemoteRequest) (switchover, error) {
	h, err := d.newSwitchover(ctx, req)
	if err != nil {
		return h, err
	}

	// Check that replication works for every image. Up to the demotion, a failure changes the role of no
	// image, so the cluster stays as it was.
	if err := h.refuseReplacedDisks(ctx); err != nil {
		return h, notBegun(err)
	}
	if err := h.cutOffPausedServers(ctx); err != nil {
		return h, notBegun(err)
	}
	if err := h.awaitReplicas(ctx); err != nil {
		return h, err
	}

	// Every replica has the mark, or is primary already. Refuse a primary that may lack writes, and make
	// the replicas equal to their sources.
	if err := h.refuseDiverged(ctx); err != nil {
		return h, notBegun(err)
	}
	if err := h.repairReplicas(ctx); err != nil {
		return h, notBegun(err)
	}
	return h, nil
}

// demote raises the token at the old site, and demotes its images.
func (h switchover) demote(ctx context.Context) error {
	return h.from.withPool(ctx, func(p *pool) error {
		// Record the token before any demotion, so that this site refuses calls of the old epoch.
		err := p.admitToken(ctx, h.req.Token, func(r *siteRecord) {
			if h.req.Group == "" {
				r.Open = false
			}
		})
		if err != nil {
			return err
		}
		return h.d.demoteAll(ctx, p, h.images, h.req.ID)
	})
}

// notBegun tells the agent that a failover has failed before it changed the role of any image.
func notBegun(cause error) error { return fmt.Errorf("%w: %w", driverhost.ErrNotBegun, cause) }

var _ driverhost.Preparer = (*Driver)(nil)

// Prepare implements [driverhost.Preparer]. It sends the marks that Demote waits for.
func (d *Driver) Prepare(ctx context.Context, req driverhost.DemoteRequest) error {
	ctx = allowLockBreaking(ctx)
	h, err := d.newSwitchover(ctx, req)
	if err != nil {
		return err
	}
	if err := h.cutOffPausedServers(ctx); err != nil {
		return err
	}
	if err := h.sendMarks(ctx, h.images); err != nil {
		return err
	}
	_, err = h.awaitMarks(ctx, h.images, callWithin)
	return err
}

// switchover is the part of a planned failover before the promotion.
type switchover struct {
	d            *Driver
	req          driverhost.DemoteRequest
	from, target *site
	images       []string // the images to demote
}

// newSwitchover finds the sites and images of a request. It refuses an unreachable target and full pools.
func (d *Driver) newSwitchover(ctx context.Context, req driverhost.DemoteRequest) (h switchover, err error) {
	if req.Volumes, err = d.withoutDeleted(ctx, req.Volumes); err != nil {
		return h, notBegun(err)
	}

	// The images of a group that is active at another site are not demoted here.
	elsewhere := d.imagesOfGroups(req.Volumes, req.Groups, func(m driverhost.GroupMove) bool { return m.From != req.From })
	h = switchover{d: d, req: req, images: allBut(elsewhere).filter(d.imagesOf(req.Volumes))}

	if h.from, err = d.site(req.From); err != nil {
		return h, notBegun(err)
	}
	if h.target, err = d.site(req.Target); err != nil {
		return h, notBegun(err)
	}
	if _, err := h.target.connect(ctx); err != nil {
		return h, fmt.Errorf("%w: %w", driverhost.ErrTargetUnreachable, err)
	}
	return h, h.refuseFullSites(ctx)
}

// withoutDeleted omits the volumes whose deletion has removed their image, but was interrupted by
// the failover before it could report that.
func (d *Driver) withoutDeleted(ctx context.Context, volumes []driverhost.Volume) ([]driverhost.Volume, error) {
	if d.isNovaPool {
		return d.withoutDeletedDisks(ctx, volumes)
	}

	deleted := map[string]bool{}
	for _, v := range volumes {
		if !v.Deleting {
			continue
		}
		s, err := d.site(v.Site)
		if err != nil {
			return nil, err
		}
		err = s.withPool(ctx, func(p *pool) error {
			deleted[v.ID] = !p.mayExist(d.imageOf(v))
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(slices.Clone(volumes), func(v driverhost.Volume) bool { return deleted[v.ID] }), nil
}

// awaitReplicas returns nil once every replica has the failover's mark, which shows that replication
// works. While data still arrive, it asks the agent to call again. It changes nothing but the marks.
func (h switchover) awaitReplicas(ctx context.Context) error {
	// Prepare may have sent most marks already.
	missing, _ := h.awaitMarks(ctx, h.images, 0) // the second call reports the error
	if err := h.sendMarks(ctx, missing); err != nil {
		return notBegun(err)
	}

	missing, err := h.awaitMarks(ctx, missing, callWithin)
	if err == nil {
		h.d.endWait(h.req.ID)
		return nil
	}

	// Some marks are missing. The agent calls again as long as data arrive. After that, look for a cause
	// that tells the operator more.
	if h.d.keepWaiting(ctx, h.req.ID, h.target, missing, dataStall) {
		return driverhost.RetryAfter(time.Second, h.notReplicatingError(err))
	}
	return h.notReplicatingError(cmp.Or(h.findSplitBrain(ctx, missing), err))
}

func (h switchover) notReplicatingError(cause error) error {
	return fmt.Errorf("%w: site %s does not follow: %w", driverhost.ErrNotBegun, h.target.id, cause)
}

// findSplitBrain returns an error if the target's mirror daemon has given up on one of the images.
func (h switchover) findSplitBrain(ctx context.Context, images []string) error {
	replicas, _ := h.target.readMirrored(ctx) // the caller has a less specific error
	for _, name := range images {
		if replicas[name].isSplitBrain() {
			return fmt.Errorf("its mirror daemon reports split-brain for %s: reprotect that site if the cluster's status "+
				"advises that, or else run rbd mirror image resync %s/%[1]s at that site", name, h.target.cfg.Pool)
		}
	}
	return nil
}

// cutOffPausedServers must precede the marks, for which librbd would break a paused server's lock.
func (h switchover) cutOffPausedServers(ctx context.Context) error {
	return h.from.withPool(ctx, func(p *pool) error { return h.d.cutOffPausedServers(ctx, p, h.images) })
}

func (h switchover) sendMarks(ctx context.Context, images []string) error {
	return h.from.withPool(ctx, func(p *pool) error {
		return p.forEachPrimary(ctx, images, func(i *rbd.Image) error { return p.sendMarkOnce(ctx, i, h.req.ID) })
	})
}

// awaitMarks waits for the marks until none has arrived for the stall time. It returns the images whose
// marks are missing, and why. What Prepare has seen does not count for Demote, which has another token.
func (h switchover) awaitMarks(ctx context.Context, images []string, stall time.Duration) (missing []string, err error) {
	missing = images
	thisAttempt := attempt{failover: h.req.ID, token: h.req.Token}

	err = h.target.withPool(ctx, func(p *pool) error {
		checkMark := func(name string) (again bool, err error) {
			err = p.viewImage(name, func(i *rbd.Image) error { return checkMarkArrived(i, h.req.ID) })
			return !isBlocklisted(err), err
		}
		var errs []error
		missing, errs = h.d.marksArrived.runStep(thisAttempt, images, func(left []string) []error {
			return retryEach(ctx, left, stall, checkMark)
		})
		return errors.Join(errs...)
	})
	return missing, err
}

// refuseDiverged returns an error if an image is primary at the target, and may lack writes of the old
// site. Failover would count it as promoted. Either someone has promoted it by force, or its group has
// left the target and Tend has not demoted it yet.
func (h switchover) refuseDiverged(ctx context.Context) error {
	if h.from == h.target {
		return nil
	}
	targetImages, err := h.target.readMirrored(ctx)
	if err != nil {
		return err
	}

	primaryAtTarget := filterImages(h.images, func(name string) bool { return targetImages[name].primary })
	if len(primaryAtTarget) == 0 {
		return nil
	}

	// Ask the old site about each of them. If it has the image as a primary too, or has had it open and now
	// reports a split brain, it may have writes that the target lacks.
	from := h.from.readView(ctx)
	for _, name := range primaryAtTarget {
		image := from.images[name]
		_, listed := from.roster[name]
		if image.primary || (listed && image.isSplitBrain()) {
			return fmt.Errorf("%s is open at site %s, and may lack writes of site %s: it must be settled", name, h.target.id, h.from.id)
		}
	}
	return from.err
}

// markKey is the image metadata key of the mark: the id of the last failover that has demoted the
// image, or is about to. rbd-mirror copies metadata in order with data, so a replica that has the mark
// also has all earlier writes.
const markKey = "lockstep.failover"

// sentAttribute is an attribute of an image's header with the last mark that is on its way to the
// replica. The mark alone does not prove that: a driver can crash before it takes the mirror snapshot.
const sentAttribute = "lockstep.sent"

// sendMarkOnce sets the mark of a failover in a primary image, unless an earlier call has sent it.
func (p *pool) sendMarkOnce(ctx context.Context, image *rbd.Image, failover string) error {
	if p.hasSentMark(image, failover) {
		return nil
	}
	if err := p.sendMark(ctx, image, failover); err != nil {
		return err
	}
	driverhost.ReportProgress(ctx)
	return nil
}

// hasSentMark reports false in doubt, because it is safe to send a mark twice.
func (p *pool) hasSentMark(image *rbd.Image, mark string) bool {
	current, _ := image.GetMetadata(markKey)
	if current != mark {
		return false
	}
	sent, _ := p.headerAttribute(image, sentAttribute)
	return sent == mark
}

func (p *pool) sendMark(ctx context.Context, image *rbd.Image, mark string) error {
	id, err := image.GetId()
	if err != nil {
		return err
	}
	if err := p.replicateMetadata(ctx, image, markKey, mark); err != nil {
		return err
	}
	return p.io.SetXattr(cls.Header(id), sentAttribute, []byte(mark))
}

// replicateMetadata sets metadata of an image, which reach the replica after all earlier writes.
func (p *pool) replicateMetadata(ctx context.Context, image *rbd.Image, key, value string) error {
	mode, err := modeOf(image)
	if err == nil {
		err = image.SetMetadata(key, value)
	}
	if err == nil && mode == Snapshot {
		err = p.createMirrorSnapshot(ctx, image) // or the mark waits for the next one on the schedule
	}
	return err
}

// checkMarkArrived returns an error unless an image has the mark of a failover, or is primary already.
//
// Ceph's own check is too weak. It promotes an image without force once that is demoted at both sites,
// even if an earlier failover has just demoted it here and nothing was replicated since. That would
// lose what was written at the other site.
func checkMarkArrived(image *rbd.Image, failover string) error {
	info, err := image.GetMirrorImageInfo()
	if err != nil || info.Primary {
		return err
	}
	mark, err := image.GetMetadata(markKey)
	if cephCode(err) == codeNotFound || (err == nil && mark != failover) {
		return fmt.Errorf("%s lacks the last data", image.GetName())
	}
	return err
}

// demoteAll marks and demotes those of the images that are primary, and removes all from the roster.
// Only rbd-mirror can write to them afterwards. failover is empty if no promotion follows.
func (d *Driver) demoteAll(ctx context.Context, p *pool, images []string, failover string) error {
	servers := d.newServerCutoff(ctx, p, images)
	err := p.forEachPrimary(ctx, images, func(i *rbd.Image) error {
		// The promotion at the target waits for this failover's mark, so no image is demoted without it.
		mark, _ := i.GetMetadata(markKey)
		if failover != "" && mark != failover {
			if err := i.SetMetadata(markKey, failover); err != nil {
				return err
			}
		}
		if err := d.demoteImage(ctx, servers, i, failover); err != nil {
			return err
		}
		driverhost.ReportProgress(ctx)
		return nil
	})
	if err != nil {
		return err
	}

	// librbd may have blocklisted a lock owner for only an hour. Record such entries, so that Tend renews them.
	if err := p.recordExpiringEntries(); err != nil {
		return err
	}
	return p.removeFromRoster(images...)
}

// demoteImage makes one image read-only. It first takes the lock, which makes the clients flush their
// writes, and then blocklists them.
func (d *Driver) demoteImage(ctx context.Context, servers serverCutoff, image *rbd.Image, failover string) error {
	mode, err := modeOf(image)
	if err != nil {
		return err
	}

	if err := image.LockAcquire(rbd.LockModeExclusive); err != nil {
		return fmt.Errorf("take the lock: %w", err)
	}
	if err := servers.beforeDemotion(ctx, image, mode); err != nil {
		return err
	}

	if err := d.noteLastChanges(servers.p, image, mode, failover); err != nil {
		return err
	}
	return image.MirrorDemote()
}

// forEachPrimary opens the images in parallel, and calls do for those that are mirrored and primary.
func (p *pool) forEachPrimary(ctx context.Context, images []string, do func(*rbd.Image) error) error {
	return errors.Join(inParallelN(parallelCommits, images, func(name string) error {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		err := p.withImage(name, func(i *rbd.Image) error {
			info, err := i.GetMirrorImageInfo()
			if err != nil || info.State != rbd.MirrorImageEnabled || !info.Primary {
				return err
			}
			return do(i)
		})
		if err != nil {
			return fmt.Errorf("close %s: %w", name, err)
		}
		return nil
	})...)
}
