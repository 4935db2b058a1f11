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

// Demote closes the site in use, or the images of one group, for a planned failover. It asks the
// users of the volumes to finish their writes. The data then arrive at the target while Failover
// waits for them.
//
// The target must follow before: its mirror daemon does not begin to copy an image that is
// already closed. What the daemon reports may be 30 s old, so Demote marks each image, and
// waits until the mark arrives.
func (d *Driver) Demote(ctx context.Context, req driverhost.DemoteRequest) error {
	h, err := d.newSwitchover(ctx, req)
	if err != nil {
		return err
	}
	if err := h.awaitReplicas(ctx); err != nil {
		return err
	}
	if err = h.refuseDiverged(ctx); err == nil {
		err = h.repairReplicas(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", driverhost.ErrNotBegun, err)
	}
	return h.from.withPool(ctx, func(p *pool) error {
		if err := p.admitToken(ctx, req.Token, func(r *siteRecord) { r.Open = r.Open && req.Group != "" }); err != nil {
			return err
		}
		return d.demoteAll(ctx, p, h.images, req.ID)
	})
}

var _ driverhost.Preparer = (*Driver)(nil)

// Prepare implements [driverhost.Preparer]. It sends the marks that Demote waits for.
func (d *Driver) Prepare(ctx context.Context, req driverhost.DemoteRequest) error {
	h, err := d.newSwitchover(ctx, req)
	if err == nil {
		err = h.sendMarks(ctx, h.images)
	}
	if err != nil {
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
	images       []string // those that leave from
}

func (d *Driver) newSwitchover(ctx context.Context, req driverhost.DemoteRequest) (h switchover, err error) {
	if req.Volumes, err = d.withoutDeleted(ctx, req.Volumes); err != nil {
		return h, fmt.Errorf("%w: %w", driverhost.ErrNotBegun, err)
	}
	elsewhere := d.imagesOfGroups(req.Volumes, req.Groups, func(m driverhost.GroupMove) bool { return m.From != req.From })
	h = switchover{d: d, req: req, images: allBut(elsewhere).filter(d.imagesOf(req.Volumes))}
	if h.from, err = d.site(req.From); err == nil {
		h.target, err = d.site(req.Target)
	}
	if err != nil {
		return h, fmt.Errorf("%w: %w", driverhost.ErrNotBegun, err)
	}
	if _, err := h.target.connect(ctx); err != nil {
		return h, fmt.Errorf("%w: %w", driverhost.ErrTargetUnreachable, err)
	}
	if err := h.refuseFullSites(ctx); err != nil {
		return h, err
	}
	return h, nil
}

// withoutDeleted omits the volumes whose deletion has removed their image, but was interrupted by
// the failover before it could report that.
func (d *Driver) withoutDeleted(ctx context.Context, volumes []driverhost.Volume) ([]driverhost.Volume, error) {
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

// awaitReplicas returns an error, and has changed nothing of importance, unless the target
// follows with all images.
func (h switchover) awaitReplicas(ctx context.Context) error {
	left, _ := h.awaitMarks(ctx, h.images, 0) // the second look reports why
	if err := h.sendMarks(ctx, left); err != nil {
		return fmt.Errorf("%w: %w", driverhost.ErrNotBegun, err)
	}
	left, err := h.awaitMarks(ctx, left, callWithin)
	if err == nil {
		h.d.endWait(h.req.ID)
		return nil
	}
	if h.d.keepWaiting(ctx, h.req.ID, h.target, left, dataStall) {
		return driverhost.RetryAfter(time.Second, h.notReplicatingError(err))
	}
	return h.notReplicatingError(cmp.Or(h.findSplitBrain(ctx, left), err))
}

func (h switchover) notReplicatingError(cause error) error {
	return fmt.Errorf("%w: site %s does not follow: %w", driverhost.ErrNotBegun, h.target.id, cause)
}

// findSplitBrain returns an error if the target's mirror daemon has given up on one of the images.
func (h switchover) findSplitBrain(ctx context.Context, images []string) error {
	replicas, _ := h.target.readMirrored(ctx) // the caller has a less specific error
	for _, name := range images {
		if replicas[name].isSplitBrain() {
			return fmt.Errorf("its mirror daemon reports split-brain for %s: run lockstep reprotect if lockstep status "+
				"advises that, or else run rbd mirror image resync %s/%[1]s at that site", name, h.target.cfg.Pool)
		}
	}
	return nil
}

func (h switchover) sendMarks(ctx context.Context, images []string) error {
	return h.from.withPool(ctx, func(p *pool) error {
		return p.forEachPrimary(ctx, images, func(i *rbd.Image) error { return p.sendMarkOnce(ctx, i, h.req.ID) })
	})
}

// awaitMarks returns the images whose marks are not at the target after a while, and why. What Prepare
// has seen does not count for Demote, which has another token.
func (h switchover) awaitMarks(ctx context.Context, images []string, stall time.Duration) (left []string, err error) {
	left = images
	err = h.target.withPool(ctx, func(p *pool) error {
		var errs []error
		left, errs = h.d.marksArrived.runStep(attempt{h.req.ID, h.req.Token}, images, func(unseen []string) []error {
			return retryEach(ctx, unseen, stall, func(name string) (bool, error) {
				err := p.viewImage(name, func(i *rbd.Image) error { return checkMarkArrived(i, h.req.ID) })
				return !isBlocklisted(err), err
			})
		})
		return errors.Join(errs...)
	})
	return left, err
}

// refuseDiverged returns an error if an image is open at the target without all data of the old
// site. Failover would take it for promoted. It was forced open by hand, or its group has left the
// target, which Tend has not closed yet.
func (h switchover) refuseDiverged(ctx context.Context) error {
	if h.from == h.target {
		return nil
	}
	there, err := h.target.readMirrored(ctx)
	open := imageSet(func(name string) bool { return there[name].primary }).filter(h.images)
	if err != nil || len(open) == 0 {
		return err
	}
	from := h.from.readView(ctx)
	for _, name := range open {
		if _, listed := from.roster[name]; from.images[name].primary || listed && from.images[name].isSplitBrain() {
			return fmt.Errorf("%s is open at site %s, and may lack writes of site %s: run lockstep cluster settle", name, h.target.id, h.from.id)
		}
	}
	return from.err
}

// markKey is the key in an image's metadata for the last failover that has closed the image,
// or is about to. The mirror daemon copies metadata in order with data.
const markKey = "lockstep.failover"

// sentAttribute is an attribute of an image's header with the last mark that is on its way to the
// replica. The mark alone does not prove that: a driver can crash before it takes the mirror snapshot.
const sentAttribute = "lockstep.sent"

// sendMarkOnce notes a failover in an image that accepts writes.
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

// checkMarkArrived returns an error unless an image has followed the old site since a failover has
// begun, or is promoted already.
//
// Ceph promotes an image without force once it is demoted everywhere. It also does so if the
// image was demoted itself a moment ago, in an earlier failover, and has not followed the
// other site since. That would lose what was written there.
func checkMarkArrived(image *rbd.Image, failover string) error {
	info, err := image.GetMirrorImageInfo()
	if err != nil || info.Primary {
		return err
	}
	mark, err := image.GetMetadata(markKey)
	if cephCode(err) == codeNotFound || err == nil && mark != failover {
		return fmt.Errorf("%s lacks the last data", image.GetName())
	}
	return err
}

// demoteAll makes images read-only for everybody but the mirror daemon. The failover is empty
// if no promotion follows.
func (d *Driver) demoteAll(ctx context.Context, p *pool, images []string, failover string) error {
	err := p.forEachPrimary(ctx, images, func(i *rbd.Image) error {
		if was, _ := i.GetMetadata(markKey); failover != "" && was != failover {
			if err := i.SetMetadata(markKey, failover); err != nil {
				return err
			}
		}
		if err := d.demoteImage(ctx, p, i, failover); err != nil {
			return err
		}
		driverhost.ReportProgress(ctx)
		return nil
	})
	if err != nil {
		return err
	}
	return p.removeFromRoster(images...)
}

// demoteImage makes one image read-only.
//
// With snapshot mirroring, a write that waits for the lock during Ceph's demotion succeeds after the
// last mirror snapshot, and is never replicated. So demote first takes the lock, which makes the
// clients flush their writes, and then blocklists them.
func (d *Driver) demoteImage(ctx context.Context, p *pool, image *rbd.Image, failover string) error {
	mode, err := modeOf(image)
	if err != nil {
		return err
	}
	if mode == Snapshot {
		if err := image.LockAcquire(rbd.LockModeExclusive); err != nil {
			return fmt.Errorf("take the lock: %w", err)
		}
		if err := d.blocklistClients(ctx, p, []string{image.GetName()}, atOldSite); err != nil {
			return err
		}
	}
	if err := d.noteLastChanges(p, image, mode, failover); err != nil {
		return err
	}
	return image.MirrorDemote()
}

// forEachPrimary calls do for those of the images that accept writes.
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
