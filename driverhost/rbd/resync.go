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

// reportedWithin is how old the last report of a mirror daemon about an image may be.
const reportedWithin = time.Minute

// ResyncSite implements [driverhost.Driver]. An image whose demotion was replicated becomes a replica of
// the active site by itself. The others have unreplicated writes, so rbd-mirror reports a split brain until
// a resync copies them anew. rbd-mirror also keeps the images of volumes that were deleted meanwhile, so
// ResyncSite removes them.
func (d *Driver) ResyncSite(ctx context.Context, req driverhost.SiteRequest) (left driverhost.Resync, err error) {
	ctx = allowLockBreaking(ctx)
	s, err := d.inactiveSite(req)
	if err != nil {
		return left, err
	}
	active, err := d.site(req.ActiveBackendID)
	if err != nil {
		return left, err
	}
	err = s.withPool(ctx, func(p *pool) error {
		if err := p.checkIdentity(s.boundIdentity()); err != nil {
			return err
		}
		if err := p.admitResync(ctx, req.Token, active); err != nil {
			return err
		}
		left, err = d.resyncRound(ctx, p, active, req)
		return err
	})
	return left, err
}

// resyncPlan is the result of the last full comparison of both sites.
type resyncPlan struct {
	token   driverhost.Token
	initial []string // the images of the volumes that existed when the resync began
	images  []string // those that must replicate from the active site
	expires time.Time
}

// A plan is valid for a multiple of the time that it took to make, within a limit.
const (
	resyncPlanReuse   = 10
	longestResyncPlan = 5 * time.Minute
)

// resyncRound is one round of ResyncSite, at the pool of the old site.
//
// A full comparison reads every image at both sites, which slows rbd-mirror down on a large, busy
// pool. So most rounds read only the daemon's reports. Only a full comparison can end the resync.
func (d *Driver) resyncRound(ctx context.Context, p *pool, active *site, req driverhost.SiteRequest) (driverhost.Resync, error) {
	plan := d.resyncPlan.Load()
	if plan != nil && plan.token == req.Token && time.Now().Before(plan.expires) {
		reports, err := p.listMirrored()
		if err != nil {
			return driverhost.Resync{}, err
		}
		left, err := d.resyncDiverged(ctx, p, reports, only(plan.images).filter(d.imagesOf(req.Volumes)))
		if err != nil || left.Left > 0 {
			return left, err
		}
	}
	return d.compareAndResync(ctx, p, active, req)
}

// compareAndResync compares the images of both sites, removes the obsolete ones, and resyncs the others.
func (d *Driver) compareAndResync(ctx context.Context, p *pool, active *site, req driverhost.SiteRequest) (left driverhost.Resync, err error) {
	began := time.Now()
	isOwn, err := claimAtBoth(ctx, p, active, d.imagesOf(slices.Concat(req.Volumes, req.Others)))
	if err != nil {
		return left, err
	}
	oldImages, err := p.readMirrored(ctx) // before those of the active site, which may get new ones
	if err != nil {
		return left, err
	}

	// Remove the images that no volume needs.
	volumes := d.imagesOf(req.Volumes)
	primary, unknown, err := d.imagesToKeep(ctx, active, volumes, d.imagesOf(req.Others))
	if err != nil {
		return left, err
	}
	onlyCopies, err := d.onlyAtOldSite(ctx, active, d.imagesOf(req.Others))
	if err != nil {
		return left, err
	}
	keep := slices.Concat(primary, volumes, onlyCopies, unknown)
	if err := d.removeObsolete(ctx, p, active, oldImages, keep, isOwn); err != nil {
		return left, err
	}

	// Skip the volumes that are not primary at the active site: those that have missed the failover, and
	// those of groups that are active at this site.
	volumes = only(primary).filter(volumes)
	volumes = allBut(d.imagesOfGroupsAt(req.BackendID, req.Volumes)).filter(volumes)
	if err := d.removeInterrupted(ctx, p, active, req, oldImages, volumes); err != nil {
		return left, err
	}
	if volumes, err = p.withoutTakenNames(ctx, active, volumes, oldImages); err != nil {
		return left, err
	}

	// Resync the rest.
	initial := d.initialImages(req)
	volumes = only(initial).filter(volumes)
	left, err = d.resyncDiverged(ctx, p, oldImages, volumes)
	if err != nil {
		return left, err
	}
	if left.Left == 0 {
		d.resyncPlan.Store(nil)
		return left, nil
	}

	// Let the next rounds skip this comparison.
	validFor := min(resyncPlanReuse*time.Since(began), longestResyncPlan)
	d.resyncPlan.Store(&resyncPlan{token: req.Token, initial: initial, images: volumes, expires: time.Now().Add(validFor)})
	return left, nil
}

// claimAtBoth claims the disks of a resync at both sites, and returns which images are the backend's.
func claimAtBoth(ctx context.Context, old *pool, active *site, known []string) (isOwn imageSet, err error) {
	err = active.withPool(ctx, func(home *pool) error {
		for _, p := range []*pool{old, home} {
			if err := p.claim(known); err != nil {
				return err
			}
		}
		isOwn, err = claimedAtEither(old, home)
		return err
	})
	return isOwn, err
}

// initialImages returns the images that existed when the resync began. It waits for no newer ones, which
// replicate by themselves: on a busy pool, one of them is always in its first copy.
func (d *Driver) initialImages(req driverhost.SiteRequest) []string {
	if plan := d.resyncPlan.Load(); plan != nil && plan.token == req.Token {
		return plan.initial
	}
	return d.imagesOf(slices.Concat(req.Volumes, req.Others))
}

// removeInterrupted removes what creations have left at the old site before they were repeated at the active one.
func (d *Driver) removeInterrupted(ctx context.Context, old *pool, active *site, req driverhost.SiteRequest, oldImages map[string]mirroredImage, volumes []string) error {
	existing, err := rbd.GetImageNames(old.io)
	if err != nil {
		return fmt.Errorf("list the images: %w", err)
	}

	if old.isNovaPool { // see withoutTakenNames
		existing = only(slices.Collect(maps.Keys(oldImages))).filter(existing)
	}

	// A creation leaves an incoming image, or an image with the volume's name that is not its replica.
	var incoming, replicas []string
	for _, v := range slices.Concat(req.Volumes, req.Others) {
		incoming = append(incoming, incomingPrefix+v.ID)
	}
	for _, image := range oldImages {
		if image.primary || image.isReplaying() || image.isSplitBrain() {
			replicas = append(replicas, image.name)
		}
	}
	suspects := allBut(replicas).filter(only(volumes).filter(existing))

	return active.withPool(ctx, func(home *pool) error {
		errs := inParallel(suspects, func(name string) error {
			defer driverhost.ReportProgress(ctx)
			if !old.isNameConflict(name, home) {
				return nil
			}
			newName, err := d.quarantine(ctx, old, name)
			if err != nil {
				return err
			}
			return old.removeCopy(ctx, newName)
		})
		errs = append(errs, old.removeCopies(ctx, only(incoming).filter(existing)))
		return errors.Join(errs...)
	})
}

// imagesToKeep returns two kinds of images at the active site: the primary ones, and the replicas that the
// failover has not promoted because the Raft log does not know them, as after an older state backup was
// restored. No user has deleted the latter. Unlike the copies that [Driver.removeDeletedAtActive] removes,
// they were there before the site got its token.
//
// It does not read the images in others, which [Driver.onlyAtOldSite] handles: the replica of a volume that has
// missed the failover may not answer.
func (d *Driver) imagesToKeep(ctx context.Context, active *site, volumes, others []string) (primary, unknown []string, err error) {
	isKnown := only(volumes)
	err = active.withPool(ctx, func(p *pool) error {
		images, err := p.readMirroredIn(ctx, allBut(others))
		if err != nil {
			return err
		}
		record, err := p.io.Stat(p.ownName(recordObject))
		if err != nil {
			return fmt.Errorf("read the age of the site's record: %w", err)
		}

		for _, image := range images {
			switch {
			case image.primary:
				primary = append(primary, image.name)
			case !isKnown(image.name) && !p.createdAfter(image.name, record.ModTime):
				d.log.Warn("keeping an image that the log does not know", "image", image.name)
				unknown = append(unknown, image.name)
			}
		}
		return nil
	})
	return primary, unknown, err
}

// onlyAtOldSite returns the images whose only complete copy may be at the old site. others are the images
// of unreplicated volumes, and of volumes that have missed the failover. It omits those that exist
// unmirrored at the active site: their replication was stopped there, so their old copies are outdated.
func (d *Driver) onlyAtOldSite(ctx context.Context, active *site, others []string) (found []string, err error) {
	if d.isNovaPool { // an unmirrored image at the active site may be one that an evacuation has left behind
		return others, nil
	}
	err = active.withPool(ctx, func(p *pool) error {
		volumes, err := p.listVolumes()
		if err != nil {
			return err
		}
		mirrored, err := p.listMirrored()
		unmirrored := slices.DeleteFunc(volumes, func(name string) bool {
			_, isMirrored := mirrored[name]
			return isMirrored
		})
		found = allBut(unmirrored).filter(others)
		return err
	})
	return found, err
}

// createdAfter reports whether an image is surely younger than t. In doubt, it is not.
func (p *pool) createdAfter(name string, t time.Time) bool {
	created, err := p.creationTime(name)
	return err == nil && created.Unix() > t.Unix()
}

func (p *pool) creationTime(name string) (time.Time, error) {
	var created rbd.Timespec
	err := p.viewImage(name, func(i *rbd.Image) (err error) {
		created, err = i.GetCreateTimestamp()
		return err
	})
	return time.Unix(created.Sec, 0), err
}

// resyncDiverged requests a resync of those images that need one. It returns how many of the images are not
// complete replicas yet.
func (d *Driver) resyncDiverged(ctx context.Context, p *pool, all map[string]mirroredImage, images []string) (left driverhost.Resync, err error) {
	var diverged []string
	for _, name := range images {
		image := all[name]
		if image.primary {
			return left, fmt.Errorf("the site is not closed: %s accepts writes", name)
		}
		if image.hasFirstCopy() {
			continue
		}
		left.Left++
		left.Note = "rbd-mirror copies the images"
		if d.needsResync(image) {
			diverged = append(diverged, name)
		}
	}
	return left, d.requestResync(ctx, p, diverged)
}

// removeObsolete removes the backend's images that are not in keep from the old site, and then from the active one.
func (d *Driver) removeObsolete(ctx context.Context, old *pool, active *site, all map[string]mirroredImage, keep []string, isOwn imageSet) error {
	own := maps.Clone(all)
	maps.DeleteFunc(own, func(name string, _ mirroredImage) bool { return !isOwn(name) })
	if unclaimed := len(all) - len(own); unclaimed > 0 {
		d.log.Warn("keeping disks that no backend has claimed", "disks", unclaimed)
	}
	if err := d.removeDeleted(ctx, old, own, keep); err != nil {
		return err
	}
	return d.removeDeletedAtActive(ctx, active, keep, isOwn)
}

// removeDeletedAtActive removes the images of deleted volumes from the active site. rbd-mirror may have
// copied them back there, because they were still primary at the old site.
func (d *Driver) removeDeletedAtActive(ctx context.Context, active *site, keep []string, isOwn imageSet) error {
	isKept := only(keep)
	return active.withPool(ctx, func(p *pool) error {
		all, err := p.readMirroredIn(ctx, func(name string) bool { return isOwn(name) && !isKept(name) })
		if err != nil {
			return err
		}
		return d.removeDeleted(ctx, p, all, keep)
	})
}

// removeDeleted removes the images that are not in keep, because their volumes were deleted while the site
// was inactive. It never removes a primary image, or one whose data a clone still shares.
func (d *Driver) removeDeleted(ctx context.Context, p *pool, all map[string]mirroredImage, keep []string) error {
	var gone []string
	isKept := only(keep)
	for _, one := range all {
		if !one.primary && !isKept(one.name) && !p.hasClones(one.name) {
			gone = append(gone, one.name)
		}
	}
	return errors.Join(inParallel(gone, withProgress(ctx, func(name string) error {
		d.log.Info("removing the image of a deleted volume", "image", name)
		err := p.removeReplica(ctx, name)
		if errors.Is(err, errMirroringChanged) { // on a busy pool, rbd-mirror is always removing some replica
			return nil
		}
		return err
	}))...)
}

var errMirroringChanged = errors.New("its mirroring has just changed")

// removeReplica removes a non-primary image with its snapshots. A crash in the middle may leave an unused
// image behind.
func (p *pool) removeReplica(ctx context.Context, name string) error {
	err := p.withImage(name, func(i *rbd.Image) error {
		info, err := i.GetMirrorImageInfo()
		switch {
		case err != nil:
			return err
		case info.Primary || info.State != rbd.MirrorImageEnabled:
			return fmt.Errorf("remove %s: %w", name, errMirroringChanged)
		}
		return i.MirrorDisable(true)
	})
	if err == nil {
		err = p.withImage(name, func(i *rbd.Image) error {
			snapshots, err := i.GetSnapshotNames()
			for _, s := range snapshots {
				err = errors.Join(err, removeSnapshot(i, s.Name))
			}
			return err
		})
	}

	if err == nil {
		err = p.removeImage(ctx, name, deadClientTimeout) // a mirror daemon may still have the image open
	}
	if cephCode(err) == codeNotFound {
		return nil
	}
	return err
}

// needsResync reports whether the mirror daemon of this site refuses to continue with an image,
// because the image has data of its own, or has missed too much. What the daemon said before
// the last resync does not count. After other errors it tries again by itself.
func (d *Driver) needsResync(image mirroredImage) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return image.needsResyncSince(d.resyncs[image.name])
}

// needsResyncSince is [Driver.needsResync] for an image whose last resync was requested at that time.
func (m mirroredImage) needsResyncSince(resync time.Time) bool {
	return m.Local.NeedsResync() && m.Local.Updated.After(resync.Add(reportedWithin))
}

// requestResync has the mirror daemon replace images by new copies of those at the active site.
func (d *Driver) requestResync(ctx context.Context, p *pool, images []string) error {
	return errors.Join(inParallel(images, withProgress(ctx, func(name string) error {
		d.log.Info("copying an image again", "image", name)
		err := p.withImage(name, (*rbd.Image).MirrorResync)
		if err != nil && cephCode(err) != codeNotFound { // rbd-mirror may be replacing the image already
			return fmt.Errorf("copy %s again: %w", name, err)
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		d.resyncs[name] = time.Now()
		return nil
	}))...)
}
