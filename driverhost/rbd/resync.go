//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// reportedWithin is how old the last report of a mirror daemon about an image may be.
const reportedWithin = time.Minute

// ResyncSite implements [driverhost.Driver]. Images whose demotion was complete follow the
// active site by themselves. rbd-mirror refuses the others, which have data of their own,
// until they are asked to start again from an empty image. It also keeps the images of volumes
// that were deleted meanwhile, so ResyncSite removes them.
func (d *Driver) ResyncSite(ctx context.Context, req driverhost.SiteRequest) (left driverhost.Resync, err error) {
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
	all, err := p.readMirrored(ctx) // before those of the active site, which may get new ones
	if err != nil {
		return left, err
	}
	volumes := d.imagesOf(req.Volumes)
	inUse, unknown, err := d.imagesToKeep(ctx, active, volumes, d.imagesOf(req.Others))
	if err != nil {
		return left, err
	}
	others, err := onlyAtOldSite(ctx, active, d.imagesOf(req.Others))
	if err != nil {
		return left, err
	}
	keep := slices.Concat(inUse, volumes, others, unknown)
	if err := d.removeObsolete(ctx, p, active, all, keep); err != nil {
		return left, err
	}
	// A volume that did not follow the failover has nothing to follow here.
	volumes = only(inUse).filter(volumes)
	volumes = allBut(d.imagesOfGroupsAt(req.BackendID, req.Volumes)).filter(volumes) // nor has a group that works here
	if err := d.removeInterrupted(ctx, p, active, req, all, volumes); err != nil {
		return left, err
	}
	initial := d.initialImages(req)
	volumes = only(initial).filter(volumes)
	left, err = d.resyncDiverged(ctx, p, all, volumes)
	if err != nil {
		return left, err
	}
	if left.Left == 0 {
		d.resyncPlan.Store(nil)
		return left, nil
	}

	validFor := min(resyncPlanReuse*time.Since(began), longestResyncPlan)
	d.resyncPlan.Store(&resyncPlan{token: req.Token, initial: initial, images: volumes, expires: time.Now().Add(validFor)})
	return left, nil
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
func (d *Driver) removeInterrupted(ctx context.Context, old *pool, active *site, req driverhost.SiteRequest, all map[string]mirroredImage, volumes []string) error {
	there, err := rbd.GetImageNames(old.io)
	if err != nil {
		return fmt.Errorf("list the images: %w", err)
	}
	var unfinished, replicas []string
	for _, v := range slices.Concat(req.Volumes, req.Others) {
		unfinished = append(unfinished, incomingPrefix+v.ID)
	}
	for _, one := range all {
		if one.primary || one.isReplaying() || one.isSplitBrain() {
			replicas = append(replicas, one.name)
		}
	}
	return active.withPool(ctx, func(home *pool) error {
		errs := inParallel(allBut(replicas).filter(only(volumes).filter(there)), func(name string) error {
			defer driverhost.ReportProgress(ctx)
			if !old.isNameConflict(name, home) {
				return nil
			}
			aside, err := d.quarantine(ctx, old, name)
			if err != nil {
				return err
			}
			return old.removeCopy(ctx, aside)
		})
		return errors.Join(append(errs, old.removeCopies(ctx, only(unfinished).filter(there)))...)
	})
}

// imagesToKeep returns the images that accept writes at the active site, and those that the failover
// has left behind there because the log does not know them, as after an older backup was
// restored. No user has deleted these. Unlike the copies that removeCopies removes, they were
// there before the site got its token. It does not read the others, which [onlyAtOldSite] keeps: the
// replica of a volume that has missed the failover may not answer.
func (d *Driver) imagesToKeep(ctx context.Context, active *site, volumes, others []string) (inUse, unknown []string, err error) {
	isKnown := only(volumes)
	err = active.withPool(ctx, func(p *pool) error {
		all, err := p.readMirroredIn(ctx, allBut(others))
		if err != nil {
			return err
		}
		token, err := p.io.Stat(recordObject)
		if err != nil {
			return fmt.Errorf("read the age of the site's record: %w", err)
		}
		for _, one := range all {
			switch {
			case one.primary:
				inUse = append(inUse, one.name)
			case !isKnown(one.name) && !p.createdAfter(one.name, token.ModTime):
				d.log.Warn("keeping an image that the log does not know", "image", one.name)
				unknown = append(unknown, one.name)
			}
		}
		return nil
	})
	return inUse, unknown, err
}

// onlyAtOldSite returns the images that only the old site may have whole: those of unreplicated
// volumes, and of volumes that have missed the failover.
// It leaves out those whose replication was stopped at the active site: their old copies are
// outdated.
func onlyAtOldSite(ctx context.Context, active *site, others []string) (found []string, err error) {
	err = active.withPool(ctx, func(p *pool) error {
		there, err := p.listVolumes()
		if err != nil {
			return err
		}
		copies, err := p.listMirrored()
		there = slices.DeleteFunc(there, func(name string) bool {
			_, isMirrored := copies[name]
			return isMirrored
		})
		found = slices.DeleteFunc(others, func(name string) bool { _, lives := slices.BinarySearch(there, name); return lives })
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

// resyncDiverged starts what is needed to make images follow the active site, and returns what is left.
func (d *Driver) resyncDiverged(ctx context.Context, p *pool, all map[string]mirroredImage, images []string) (left driverhost.Resync, err error) {
	var split []string
	for _, name := range images {
		one := all[name]
		if one.primary {
			return left, fmt.Errorf("the site is not closed: %s accepts writes", name)
		}
		if one.hasFirstCopy() {
			continue
		}
		left.Left++
		left.Note = "rbd-mirror copies the images"
		if d.needsResync(one) {
			split = append(split, name)
		}
	}
	return left, d.requestResync(ctx, p, split)
}

// removeObsolete removes the images that are not in keep from the old site, and then from the active one.
func (d *Driver) removeObsolete(ctx context.Context, old *pool, active *site, all map[string]mirroredImage, keep []string) error {
	if err := d.removeDeleted(ctx, old, all, keep); err != nil {
		return err
	}
	return d.removeDeletedAtActive(ctx, active, keep)
}

// removeDeletedAtActive removes the images of deleted volumes from the active site. rbd-mirror may have copied them
// back there, because they were still primary at the closed site.
func (d *Driver) removeDeletedAtActive(ctx context.Context, active *site, keep []string) error {
	return active.withPool(ctx, func(p *pool) error {
		all, err := p.readMirroredIn(ctx, allBut(keep))
		if err != nil {
			return err
		}
		return d.removeDeleted(ctx, p, all, keep)
	})
}

// removeDeleted removes the images of volumes that were deleted while the site was closed.
// It never removes an image that accepts writes, or whose data a clone still shares.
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

// removeReplica removes a mirrored image that accepts no writes, with its snapshots. A crash in
// the middle may leave an unused image behind.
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

// needsResyncSince is refused for an image whose last resync was at that time.
func (m mirroredImage) needsResyncSince(resync time.Time) bool {
	return m.Local.NeedsResync() && m.Local.Updated.After(resync.Add(reportedWithin))
}

// requestResync has the mirror daemon replace images by copies of those at the active site.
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
