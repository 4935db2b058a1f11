//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// glanceWithin bounds how long Stats waits for the images of the other site.
const glanceWithin = 6 * time.Second

var errStray = errors.New("it was demoted or promoted by hand: run lockstep cluster settle")

// sight is what one site shows of its mirrored images.
type sight struct {
	site   string
	roster roster
	images map[string]mirrored
	places places
	record record
	err    error // if not nil, only site is set
}

// look reads in the opposite order of a failover's writes: token, images, roster. So a change that
// it sees comes with its explanation.
func (s *site) look(ctx context.Context) sight {
	v := sight{site: s.id}
	err := s.use(ctx, func(p *pool) (err error) {
		if v.places, err = s.places(ctx); err != nil {
			return err
		}
		if v.roster, err = p.roster(); err != nil {
			return err
		}
		if v.images, err = s.images(ctx); err != nil {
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

// glance is look for a site that may hang.
func (s *site) glance(ctx context.Context) sight {
	ctx, cancel := context.WithTimeoutCause(ctx, glanceWithin, errNoAnswer)
	defer cancel()
	if err := answers(ctx, s); err != nil {
		return s.unseen(err)
	}
	v, err := ask(ctx, func() (sight, error) { return s.look(ctx), nil })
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
		if !strayed(home.standing(name, told), other.standing(name, told)) {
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
