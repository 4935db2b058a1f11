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

var errStray = errors.New("it was demoted or promoted by hand: run lockstep cluster settle")

// siteView is what one site shows of its mirrored images.
type siteView struct {
	site     string
	roster   roster
	images   map[string]mirroredImage
	groups   groupLocations
	record   siteRecord
	setup    siteSetup                 // only from monitorViewWithSetup
	space    siteSpace                 // likewise
	journals []driverhost.JournalStats // likewise
	err      error                     // if not nil, only site is set
}

// readView reads every image of a site now.
func (s *site) readView(ctx context.Context) siteView {
	return s.readViewWith(ctx, func(p *pool, _ roster) (map[string]mirroredImage, error) {
		return p.readMirroredOrUnreadable(ctx, allBut(nil))
	})
}

// monitorView is look for periodic work. It takes the images from the site's monitor.
func (s *site) monitorView(ctx context.Context) siteView {
	return s.readViewWith(ctx, func(p *pool, open roster) (map[string]mirroredImage, error) { return s.monitor.update(ctx, p, open) })
}

// readViewWith reads in the opposite order of a failover's writes: token, images, roster. So a change that
// it sees comes with its explanation.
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

func (s *site) failedView(err error) siteView {
	return siteView{site: s.id, err: fmt.Errorf("site %s: %w", s.id, err)}
}

// viewWithTimeout reads a site that may hang.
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

func (v siteView) stateOf(name string, told driverhost.FailoverCompletedRequest) imageState {
	group, listed := v.roster[name]
	return imageState{listed: listed, expected: listed && told.SiteOf(group) == v.site, primary: v.images[name].primary}
}

// findStrays returns the strays that belong at a site, by image. It finds none during a failover, which
// has a later epoch than the driver was told.
func (n naming) findStrays(home, other siteView, told driverhost.FailoverCompletedRequest) map[string]driverhost.Stray {
	found := map[string]driverhost.Stray{}
	if max(home.record.Token.Epoch, other.record.Token.Epoch) > told.Token.Epoch {
		return found
	}
	for name, one := range home.images {
		if one.unreadable != nil || !wasSwitchedByHand(home.stateOf(name, told), other.stateOf(name, told)) {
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

func (n naming) straysOfBoth(a, b siteView, told driverhost.FailoverCompletedRequest) map[string]driverhost.Stray {
	strays := n.findStrays(a, b, told)
	maps.Copy(strays, n.findStrays(b, a, told))
	return strays
}

// recheckRoles observes a site again, with the present roles of the suspected images.
func (s *site) recheckRoles(ctx context.Context, last siteView, suspects map[string]driverhost.Stray) siteView {
	if last.err != nil {
		return last
	}
	for name := range suspects {
		s.monitor.doubtful.Store(name, true)
	}
	return s.viewWithTimeout(ctx, (*site).monitorViewWithSetup)
}

// withBothPools calls do with the pools of two sites, if they are the cluster's.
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
