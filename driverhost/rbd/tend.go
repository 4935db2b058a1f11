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

// Tend implements [driverhost.Tender]. It closes the images that groups have left at a site that
// was lost, and notes those that have data of their own. The agent does not call CloseSite for
// such a site, because other volumes may work there.
//
// FailoverCompleted must not do this. After an adoption, it is told the sites of the groups
// before a survey has corrected them.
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
	return errors.Join(append(errs, d.backfillRoster(ctx), d.tendSchedules(ctx, req.RPOTarget))...)
}

// tendSite first only reads, and gives that up when ctx ends. It waits for its changes, so that
// none is on its way when a failover leads to the site.
func (d *Driver) tendSite(ctx context.Context, s *site, token driverhost.Token) error {
	home := d.otherSite(s.id)
	if home == nil || !d.hasGroupLocations(ctx, home) || checkReachable(ctx, s) != nil {
		return nil //nolint:nilerr // Sites reports a lost site
	}
	due, err := runCancellable(ctx, func() (groupCleanup, error) { return d.planCleanup(ctx, s, home, (*site).monitorView) })
	if err != nil || len(due.undemoted)+len(due.nameConflicts)+len(due.changed) == 0 {
		return err
	}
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

// readGroupLocations reads the places of a site, which must be the storage that it is bound to.
func (s *site) readGroupLocations(ctx context.Context) (all groupLocations, err error) {
	err = s.withPool(ctx, func(p *pool) error {
		if err = p.checkIdentity(s.boundIdentity()); err == nil {
			all, err = p.readGroupLocations()
		}
		return err
	})
	return all, err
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

// groupCleanup is what is due at a site for the groups that have left it.
type groupCleanup struct {
	undemoted     []string // images that still accept writes
	nameConflicts []string // of volumes that the groups have got since
	changed       groupLocations
}

// departedGroups returns the groups that have left s for home, with the places that s should have, and
// those that it has. The storage and the log must agree that a group is at home.
func (d *Driver) departedGroups(ctx context.Context, s, home *site) (gone, here groupLocations, err error) {
	if here, err = s.readGroupLocations(ctx); err != nil {
		return nil, nil, err
	}
	there, err := home.readGroupLocations(ctx)
	if err != nil {
		return nil, nil, err
	}
	told := d.lastCompleted()
	gone = groupLocations{}
	for group, one := range newestLocations(here, there) {
		if one.Site == home.id && told.Groups != nil && told.SiteOf(group) == home.id {
			gone[group] = one
		}
	}
	return gone, here, nil
}

func (d *Driver) planCleanup(ctx context.Context, s, home *site, read siteReader) (due groupCleanup, err error) {
	gone, here, err := d.departedGroups(ctx, s, home)
	if err != nil {
		return due, err
	}
	due.changed = groupLocations{}
	for group, was := range here {
		if _, ok := gone[group]; !ok && len(was.Aside) > 0 { // the group was deleted
			was.Aside = nil
			due.changed[group] = was
		}
	}
	if len(gone) == 0 {
		return due, nil
	}
	old := read(s, ctx)
	if old.err != nil {
		return due, old.err
	}
	for group, now := range gone {
		due.undemoted = append(due.undemoted, old.undemotedImages(group, now)...)
		if now.Aside, err = divergedImages(ctx, home, read, old.images, now); err != nil {
			return due, err
		}
		if was := here[group]; was.Token != now.Token || !slices.Equal(was.Aside, now.Aside) {
			due.changed[group] = now
		}
	}
	due.nameConflicts, err = old.nameConflicts(ctx, s, home, gone)
	return due, err
}

// undemotedImages returns the images that Lockstep has left open for a group that is elsewhere now. One
// that was promoted by hand after its closing is a stray, and may have the newest data.
func (v siteView) undemotedImages(group string, now groupLocation) []string {
	var open []string
	if v.groups[group].Token != now.Token {
		open = imageSet(func(name string) bool { return v.images[name].primary }).filter(now.Images)
	}
	for name, of := range v.roster {
		if of == group {
			open = append(open, name)
		}
	}
	return open
}

// nameConflicts returns the images at s that are in the way of the replicas of groups.
func (v siteView) nameConflicts(ctx context.Context, s, home *site, gone groupLocations) (found []string, err error) {
	err = withBothPools(ctx, s, home, func(old, p *pool) error {
		listed, err := p.readRoster()
		for name, group := range listed {
			if now, ok := gone[group]; ok && !v.images[name].isReplaying() && !slices.Contains(now.Images, name) && old.isNameConflict(name, p) {
				found = append(found, name)
			}
		}
		return err
	})
	return found, err
}

// divergedImages returns the closed images of a group that do not follow the volumes at home.
func divergedImages(ctx context.Context, home *site, read siteReader, old map[string]mirroredImage, group groupLocation) ([]string, error) {
	split := imageSet(func(name string) bool { return !old[name].primary && old[name].needsResyncSince(group.Discarded) }).filter(group.Images)
	if len(split) == 0 {
		return nil, nil
	}
	live := read(home, ctx)
	return imageSet(func(name string) bool { return live.images[name].primary }).filter(split), live.err
}

// runCleanup looks again, because another member may have been first.
func (d *Driver) runCleanup(ctx context.Context, s, home *site, token driverhost.Token) error {
	due, err := d.planCleanup(ctx, s, home, (*site).readView)
	if err != nil {
		return err
	}
	if len(due.undemoted) > 0 {
		d.log.Warn("closing images that their groups have left", "site", s.id, "images", len(due.undemoted))
		if err := d.fence(ctx, s, fenceRequest{token: token, images: only(due.undemoted)}); err != nil {
			return err
		}
	}
	if len(due.changed)+len(due.nameConflicts) == 0 {
		return nil
	}
	return s.withPool(ctx, func(p *pool) error {
		if err := p.admitToken(ctx, token, nil); err != nil {
			return err
		}
		for _, name := range due.nameConflicts {
			if _, err := d.quarantine(ctx, p, name); err != nil {
				return err
			}
		}
		return p.writeGroupLocations(due.changed)
	})
}
