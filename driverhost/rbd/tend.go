//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

var _ driverhost.Tender = (*Driver)(nil)

// Tend implements [driverhost.Tender]. It demotes the images that groups have left at a site while it
// was unreachable, and quarantines those with unreplicated writes. The agent does not call CloseSite
// for such a site, because other volumes may be active there.
//
// FailoverCompleted must not do this. After an adoption, it is told the sites of the groups before a
// survey has corrected them.
func (d *Driver) Tend(ctx context.Context, req driverhost.TendRequest) error {
	var errs []error
	for _, s := range d.sites {
		if err := d.tendSite(ctx, s, req.Token); err != nil && !errors.Is(err, errOtherMember) {
			errs = append(errs, fmt.Errorf("groups that have left site %s: %w", s.id, err))
		}
		if err := d.resendDeletions(ctx, s, req.Token); err != nil && !errors.Is(err, errOtherMember) {
			errs = append(errs, fmt.Errorf("site %s: %w", s.id, err))
		}
	}
	errs = append(errs, d.renewBlocklists(ctx))
	errs = append(errs, d.backfillRoster(ctx))
	errs = append(errs, d.tendSchedules(ctx, req.RPOTarget))
	errs = append(errs, d.expireBaselines(ctx))
	errs = append(errs, d.repairJournals(ctx, req.Token))
	return errors.Join(errs...)
}

// tendSite cleans up after the groups that have left a site.
func (d *Driver) tendSite(ctx context.Context, s *site, token driverhost.Token) error {
	home := d.otherSite(s.id)
	if home == nil || !d.hasGroupLocations(ctx, home) || checkReachable(ctx, s) != nil {
		return nil //nolint:nilerr // Sites reports a lost site
	}

	// Planning only reads, so it can be abandoned when ctx ends.
	plan, err := runCancellable(ctx, func() (groupCleanup, error) { return d.planCleanup(ctx, s, home, (*site).monitorView) })
	if err != nil || plan.isEmpty() {
		return err
	}

	// Wait for the changes, so that none is on its way when a failover leads to the site.
	return s.withPool(ctx, func(p *pool) error {
		return p.withTendLock(func() error { return d.runCleanup(ctx, s, home, token) })
	})
}

// hasGroupLocations reports whether a site answers, and knows of a failover of any group.
func (d *Driver) hasGroupLocations(ctx context.Context, s *site) bool {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	if s.isOverdue() {
		return false
	}
	all, err := runCancellable(ctx, func() (groupLocations, error) { return s.readGroupLocations(ctx) })
	return err == nil && len(all) > 0
}

// readGroupLocations reads the group locations at a site, after it has checked the pool's identity.
func (s *site) readGroupLocations(ctx context.Context) (locations groupLocations, err error) {
	err = s.withPool(ctx, func(p *pool) error {
		if err := p.checkIdentity(s.boundIdentity()); err != nil {
			return err
		}
		locations, err = p.readGroupLocations()
		return err
	})
	return locations, err
}

// readMirrored returns the mirrored images of a site by name.
func (s *site) readMirrored(ctx context.Context) (images map[string]mirroredImage, err error) {
	err = s.withPool(ctx, func(p *pool) error {
		images, err = p.readMirrored(ctx)
		return err
	})
	return images, err
}

// siteReader is [site.readView], or the cheaper [site.monitorView].
type siteReader func(*site, context.Context) siteView

// groupCleanup is the work that is due at a site for the groups that have left it.
type groupCleanup struct {
	undemoted     []string       // images that may still be primary
	nameConflicts []string       // images that have the names of volumes which the groups have got since
	changed       groupLocations // the locations to write
}

func (c groupCleanup) isEmpty() bool {
	return len(c.undemoted) == 0 && len(c.nameConflicts) == 0 && len(c.changed) == 0
}

// departedGroups returns the newest locations of the groups that have left s for home, and all locations
// that s has stored. Ceph and the Raft log must agree that a group is at home.
func (d *Driver) departedGroups(ctx context.Context, s, home *site) (departed, stored groupLocations, err error) {
	if stored, err = s.readGroupLocations(ctx); err != nil {
		return nil, nil, err
	}
	atHome, err := home.readGroupLocations(ctx)
	if err != nil {
		return nil, nil, err
	}
	completed := d.lastCompleted()
	departed = groupLocations{}
	for group, location := range newestLocations(stored, atHome) {
		if location.Site == home.id && completed.Groups != nil && completed.SiteOf(group) == home.id {
			departed[group] = location
		}
	}
	return departed, stored, nil
}

// planCleanup finds what is due at s for the groups that have left it for home. It changes nothing.
func (d *Driver) planCleanup(ctx context.Context, s, home *site, read siteReader) (plan groupCleanup, err error) {
	departed, stored, err := d.departedGroups(ctx, s, home)
	if err != nil {
		return plan, err
	}

	// A deleted group no longer has quarantined images.
	plan.changed = groupLocations{}
	for group, location := range stored {
		_, hasDeparted := departed[group]
		if !hasDeparted && len(location.Aside) > 0 {
			location.Aside = nil
			plan.changed[group] = location
		}
	}
	if len(departed) == 0 {
		return plan, nil
	}

	// Find the images that each group has left primary, or with unreplicated writes.
	view := read(s, ctx)
	if view.err != nil {
		return plan, view.err
	}
	for group, location := range departed {
		plan.undemoted = append(plan.undemoted, view.undemotedImages(group, location)...)
		if location.Aside, err = divergedImages(ctx, home, read, view.images, location); err != nil {
			return plan, err
		}
		before := stored[group]
		if before.Token != location.Token || !slices.Equal(before.Aside, location.Aside) {
			plan.changed[group] = location
		}
	}
	plan.nameConflicts, err = view.nameConflicts(ctx, s, home, departed)
	return plan, err
}

// undemotedImages returns the images that Lockstep has left primary for a group that is elsewhere now.
// It omits one that was promoted by hand after its demotion: that is a stray, and may have the newest data.
func (v siteView) undemotedImages(group string, location groupLocation) []string {
	var names []string
	// The site gets the new location only after its images were demoted.
	if v.groups[group].Token != location.Token {
		names = filterImages(location.Images, func(name string) bool { return v.images[name].primary })
	}
	for name, listedGroup := range v.roster {
		if listedGroup == group {
			names = append(names, name)
		}
	}
	return names
}

// nameConflicts returns the images at s that occupy the names of the departed groups' replicas.
func (v siteView) nameConflicts(ctx context.Context, s, home *site, departed groupLocations) (found []string, err error) {
	err = withBothPools(ctx, s, home, func(oldPool, homePool *pool) error {
		listed, err := homePool.readRoster()
		for name, group := range listed {
			location, hasDeparted := departed[group]
			if !hasDeparted || v.images[name].isReplaying() || slices.Contains(location.Images, name) {
				continue
			}
			if oldPool.isNameConflict(name, homePool) {
				found = append(found, name)
			}
		}
		return err
	})
	return found, err
}

// divergedImages returns the demoted images of a group that need a resync, and whose volumes are primary at home.
func divergedImages(ctx context.Context, home *site, read siteReader, old map[string]mirroredImage, group groupLocation) ([]string, error) {
	diverged := filterImages(group.Images, func(name string) bool { return !old[name].primary && old[name].needsResyncSince(group.Discarded) })
	if len(diverged) == 0 {
		return nil, nil
	}
	homeView := read(home, ctx)
	diverged = filterImages(diverged, func(name string) bool { return homeView.images[name].primary })
	return diverged, homeView.err
}

// runCleanup plans again with the present roles, because another member may have been first. It then
// carries out that plan. The caller holds the lock of [pool.withTendLock].
func (d *Driver) runCleanup(ctx context.Context, s, home *site, token driverhost.Token) error {
	ctx = allowLockBreaking(ctx)
	plan, err := d.planCleanup(ctx, s, home, (*site).readView)
	if err != nil {
		return err
	}
	if len(plan.undemoted) > 0 {
		d.log.Warn("closing images that their groups have left", "site", s.id, "images", len(plan.undemoted))
		if err := d.fence(ctx, s, fenceRequest{token: token, images: only(plan.undemoted)}); err != nil {
			return err
		}
	}
	if len(plan.changed) == 0 && len(plan.nameConflicts) == 0 {
		return nil
	}

	return s.withPool(ctx, func(p *pool) error {
		if err := p.admitToken(ctx, token, nil); err != nil {
			return err
		}
		for _, name := range plan.nameConflicts {
			if _, err := d.quarantine(ctx, p, name); err != nil {
				return err
			}
		}
		return p.writeGroupLocations(plan.changed)
	})
}
