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

// glanceStall is how long Stats waits for the next answer of the other site.
const glanceStall = 6 * time.Second

var errStray = errors.New("it was demoted or promoted by hand: run lockstep cluster settle")

// sight is what one site shows of its mirrored images.
type sight struct {
	site     string
	roster   roster
	images   map[string]mirrored
	places   places
	record   record
	setup    siteSetup                 // only from observeWithSetup
	space    siteSpace                 // likewise
	journals []driverhost.JournalStats // likewise
	err      error                     // if not nil, only site is set
}

// look reads every image of a site now.
func (s *site) look(ctx context.Context) sight {
	return s.lookWith(ctx, func(p *pool, _ roster) (map[string]mirrored, error) { return p.readableIn(ctx, allBut(nil)) })
}

// observe is look for periodic work. It takes the images from the site's monitor.
func (s *site) observe(ctx context.Context) sight {
	return s.lookWith(ctx, func(p *pool, open roster) (map[string]mirrored, error) { return s.monitor.update(ctx, p, open) })
}

// lookWith reads in the opposite order of a failover's writes: token, images, roster. So a change that
// it sees comes with its explanation.
func (s *site) lookWith(ctx context.Context, images func(*pool, roster) (map[string]mirrored, error)) sight {
	v := sight{site: s.id}
	err := s.use(ctx, func(p *pool) (err error) {
		if v.places, err = s.places(ctx); err != nil {
			return err
		}
		if v.roster, err = p.roster(); err != nil {
			return err
		}
		if v.images, err = images(p, v.roster); err != nil {
			return err
		}
		v.record, _, err = p.record()
		return err
	})
	if err != nil {
		return s.unseen(err)
	}
	return v
}

func (s *site) unseen(err error) sight {
	return sight{site: s.id, err: fmt.Errorf("site %s: %w", s.id, err)}
}

// glance reads a site that may hang.
func (s *site) glance(ctx context.Context, read siteReader) sight {
	ctx, cancel := driverhost.WithProgressTimeout(ctx, glanceStall)
	defer cancel()
	if err := answers(ctx, s); err != nil && !s.isSlow() {
		return s.unseen(err)
	}
	v, err := ask(ctx, func() (sight, error) { return read(s, ctx), nil })
	if err != nil {
		return s.unseen(err)
	}
	return v
}

func (v sight) standing(name string, told driverhost.FailoverCompletedRequest) standing {
	group, listed := v.roster[name]
	return standing{listed: listed, due: listed && told.SiteOf(group) == v.site, primary: v.images[name].primary}
}

// strays returns the strays that belong at a site, by image. It finds none during a failover, which
// has a later epoch than the driver was told.
func (n naming) strays(home, other sight, told driverhost.FailoverCompletedRequest) map[string]driverhost.Stray {
	found := map[string]driverhost.Stray{}
	if max(home.record.Token.Epoch, other.record.Token.Epoch) > told.Token.Epoch {
		return found
	}
	for name, one := range home.images {
		if one.unreadable != nil || !strayed(home.standing(name, told), other.standing(name, told)) {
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

func (n naming) straysOfBoth(a, b sight, told driverhost.FailoverCompletedRequest) map[string]driverhost.Stray {
	strays := n.strays(a, b, told)
	maps.Copy(strays, n.strays(b, a, told))
	return strays
}

// confirm observes a site again, with the present roles of the suspected images.
func (s *site) confirm(ctx context.Context, last sight, suspects map[string]driverhost.Stray) sight {
	if last.err != nil {
		return last
	}
	for name := range suspects {
		s.monitor.doubtful.Store(name, true)
	}
	return s.glance(ctx, (*site).observeWithSetup)
}

// both calls do with the pools of two sites, if they are the cluster's.
func both(ctx context.Context, a, b *site, do func(a, b *pool) error) error {
	return a.use(ctx, func(first *pool) error {
		return b.use(ctx, func(second *pool) error {
			if err := cmp.Or(first.is(a.bound()), second.is(b.bound())); err != nil {
				return err
			}
			return do(first, second)
		})
	})
}
