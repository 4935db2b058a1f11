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
	return errors.Join(append(errs, d.enrolEarlier(ctx), d.tendSchedules(ctx, req.RPOTarget))...)
}

// tendSite first only reads, and gives that up when ctx ends. It waits for its changes, so that
// none is on its way when a failover leads to the site.
func (d *Driver) tendSite(ctx context.Context, s *site, token driverhost.Token) error {
	home := d.otherThan(s.id)
	if home == nil || !d.hasPlaces(ctx, home) || answers(ctx, s) != nil {
		return nil //nolint:nilerr // Sites reports a lost site
	}
	due, err := ask(ctx, func() (chores, error) { return d.choresAt(ctx, s, home, (*site).observe) })
	if err != nil || len(due.open)+len(due.namesakes)+len(due.changed) == 0 {
		return err
	}
	return s.use(ctx, func(p *pool) error {
		return p.alone(func() error { return d.doChores(ctx, s, home, token) })
	})
}

// hasPlaces reports whether a site answers, and knows of a failover of any group.
func (d *Driver) hasPlaces(ctx context.Context, s *site) bool {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	if s.silent() {
		return false
	}
	all, err := ask(ctx, func() (places, error) { return s.places(ctx) })
	return err == nil && len(all) > 0
}

// places reads the places of a site, which must be the storage that it is bound to.
func (s *site) places(ctx context.Context) (all places, err error) {
	err = s.use(ctx, func(p *pool) error {
		if err = p.is(s.bound()); err == nil {
			all, err = p.places()
		}
		return err
	})
	return all, err
}

// images returns the mirrored images of a site by name.
func (s *site) images(ctx context.Context) (images map[string]mirrored, err error) {
	err = s.use(ctx, func(p *pool) error {
		images, err = p.mirrored(ctx)
		return err
	})
	return images, err
}

// siteReader is [site.look], or the cheaper [site.observe].
type siteReader func(*site, context.Context) sight

// chores is what is due at a site for the groups that have left it.
type chores struct {
	open      []string // images that still accept writes
	namesakes []string // of volumes that the groups have got since
	changed   places
}

// left returns the groups that have left s for home, with the places that s should have, and
// those that it has. The storage and the log must agree that a group is at home.
func (d *Driver) left(ctx context.Context, s, home *site) (gone, here places, err error) {
	if here, err = s.places(ctx); err != nil {
		return nil, nil, err
	}
	there, err := home.places(ctx)
	if err != nil {
		return nil, nil, err
	}
	told := d.lastTold()
	gone = places{}
	for group, one := range newest(here, there) {
		if one.Site == home.id && told.Groups != nil && told.SiteOf(group) == home.id {
			gone[group] = one
		}
	}
	return gone, here, nil
}

func (d *Driver) choresAt(ctx context.Context, s, home *site, read siteReader) (due chores, err error) {
	gone, here, err := d.left(ctx, s, home)
	if err != nil {
		return due, err
	}
	due.changed = places{}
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
		due.open = append(due.open, old.unclosed(group, now)...)
		if now.Aside, err = diverged(ctx, home, read, old.images, now); err != nil {
			return due, err
		}
		if was := here[group]; was.Token != now.Token || !slices.Equal(was.Aside, now.Aside) {
			due.changed[group] = now
		}
	}
	due.namesakes, err = old.namesakes(ctx, s, home, gone)
	return due, err
}

// unclosed returns the images that Lockstep has left open for a group that is elsewhere now. One
// that was promoted by hand after its closing is a stray, and may have the newest data.
func (v sight) unclosed(group string, now place) []string {
	var open []string
	if v.places[group].Token != now.Token {
		open = scope(func(name string) bool { return v.images[name].primary }).of(now.Images)
	}
	for name, of := range v.roster {
		if of == group {
			open = append(open, name)
		}
	}
	return open
}

// namesakes returns the images at s that are in the way of the replicas of groups.
func (v sight) namesakes(ctx context.Context, s, home *site, gone places) (found []string, err error) {
	err = both(ctx, s, home, func(old, p *pool) error {
		listed, err := p.roster()
		for name, group := range listed {
			if now, ok := gone[group]; ok && !v.images[name].follows() && !slices.Contains(now.Images, name) && old.isNamesake(name, p) {
				found = append(found, name)
			}
		}
		return err
	})
	return found, err
}

// diverged returns the closed images of a group that do not follow the volumes at home.
func diverged(ctx context.Context, home *site, read siteReader, old map[string]mirrored, group place) ([]string, error) {
	split := scope(func(name string) bool { return !old[name].primary && old[name].refusedAfter(group.Discarded) }).of(group.Images)
	if len(split) == 0 {
		return nil, nil
	}
	live := read(home, ctx)
	return scope(func(name string) bool { return live.images[name].primary }).of(split), live.err
}

// doChores looks again, because another member may have been first.
func (d *Driver) doChores(ctx context.Context, s, home *site, token driverhost.Token) error {
	due, err := d.choresAt(ctx, s, home, (*site).look)
	if err != nil {
		return err
	}
	if len(due.open) > 0 {
		d.log.Warn("closing images that their groups have left", "site", s.id, "images", len(due.open))
		if err := d.fence(ctx, s, closing{token: token, images: only(due.open)}); err != nil {
			return err
		}
	}
	if len(due.changed)+len(due.namesakes) == 0 {
		return nil
	}
	return s.use(ctx, func(p *pool) error {
		if err := p.admit(ctx, token, nil); err != nil {
			return err
		}
		for _, name := range due.namesakes {
			if _, err := d.setAside(ctx, p, name); err != nil {
				return err
			}
		}
		return p.note(due.changed)
	})
}
