//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// viewStall is how long Stats waits for the next answer of the other site.
const viewStall = 6 * time.Second

var errStray = errors.New("it was demoted or promoted by hand, and must be settled")

// siteView is the state of a site's mirrored images at one time.
type siteView struct {
	site     string
	roster   roster
	images   map[string]mirroredImage
	groups   groupLocations
	record   siteRecord
	setup    siteSetup                 // only from monitorViewWithSetup
	space    siteSpace                 // likewise
	journals []driverhost.JournalStats // likewise
	trimming uint64                    // likewise; see [trimBacklog]
	err      error                     // if not nil, only site is set
}

// readView reads the present role of every image at a site.
func (s *site) readView(ctx context.Context) siteView {
	return s.readViewWith(ctx, func(p *pool, _ roster) (map[string]mirroredImage, error) {
		return p.readMirroredOrUnreadable(ctx, allBut(nil))
	})
}

// monitorView is a cheaper [site.readView] for periodic work. The roles come from the site's [monitor],
// and may be outdated.
func (s *site) monitorView(ctx context.Context) siteView {
	return s.readViewWith(ctx, func(p *pool, open roster) (map[string]mirroredImage, error) { return s.monitor.update(ctx, p, open) })
}

// readViewWith reads the roster, the images and the record, in that order. A failover writes them in the
// opposite order. So a view that has a failover's change also has its token, and shows no false stray.
func (s *site) readViewWith(ctx context.Context, images func(*pool, roster) (map[string]mirroredImage, error)) siteView {
	v := siteView{site: s.id}
	err := s.withPool(ctx, func(p *pool) (err error) {
		if v.groups, err = s.readGroupLocations(ctx); err != nil {
			return err
		}
		if v.roster, err = p.readRoster(); err != nil {
			return err
		}
		if v.images, err = images(p, v.roster); err != nil {
			return err
		}
		v.record, _, err = p.readRecord()
		return err
	})
	if err != nil {
		return s.failedView(err)
	}
	return v
}

// failedView returns the view of a site that could not be read.
func (s *site) failedView(err error) siteView {
	return siteView{site: s.id, err: fmt.Errorf("site %s: %w", s.id, err)}
}

// viewWithTimeout reads a site that may hang. It gives up after [viewStall] without progress.
func (s *site) viewWithTimeout(ctx context.Context, read siteReader) siteView {
	ctx, cancel := driverhost.WithProgressTimeout(ctx, viewStall)
	defer cancel()
	if err := checkReachable(ctx, s); err != nil && !s.isSlow() {
		return s.failedView(err)
	}
	v, err := runCancellable(ctx, func() (siteView, error) { return read(s, ctx), nil })
	if err != nil {
		return s.failedView(err)
	}
	return v
}

func (v siteView) stateOf(name string, completed driverhost.FailoverCompletedRequest) imageState {
	group, listed := v.roster[name]
	return imageState{
		listed:   listed,
		expected: listed && completed.SiteOf(group) == v.site,
		primary:  v.images[name].primary,
	}
}

// findStrays returns the images that should be primary at home, but were switched by hand. It finds none
// during a failover, when a site has a later epoch than the last FailoverCompleted.
func (n naming) findStrays(home, other siteView, completed driverhost.FailoverCompletedRequest) map[string]driverhost.Stray {
	found := map[string]driverhost.Stray{}
	if max(home.record.Token.Epoch, other.record.Token.Epoch) > completed.Token.Epoch {
		return found
	}
	for name, one := range home.images {
		if one.unreadable != nil || !wasSwitchedByHand(home.stateOf(name, completed), other.stateOf(name, completed)) {
			continue
		}
		stray := driverhost.Stray{StorageID: n.storageID(name), Twice: one.primary}
		if other.images[name].primary {
			stray.OpenAt = other.site
		}
		found[name] = stray
	}
	return found
}

func (n naming) straysOfBoth(a, b siteView, completed driverhost.FailoverCompletedRequest) map[string]driverhost.Stray {
	strays := n.findStrays(a, b, completed)
	maps.Copy(strays, n.findStrays(b, a, completed))
	return strays
}

// recheckRoles returns a new view of a site, for which the monitor reads the roles of the suspects again.
func (s *site) recheckRoles(ctx context.Context, last siteView, suspects map[string]driverhost.Stray) siteView {
	if last.err != nil {
		return last
	}
	for name := range suspects {
		s.monitor.doubtful.Store(name, true)
	}
	return s.viewWithTimeout(ctx, (*site).monitorViewWithSetup)
}

// withBothPools calls do with the pools of two sites, after it has checked their identities.
func withBothPools(ctx context.Context, a, b *site, do func(a, b *pool) error) error {
	return a.withPool(ctx, func(first *pool) error {
		return b.withPool(ctx, func(second *pool) error {
			if err := cmp.Or(first.checkIdentity(a.boundIdentity()), second.checkIdentity(b.boundIdentity())); err != nil {
				return err
			}
			return do(first, second)
		})
	})
}
