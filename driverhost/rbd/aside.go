//go:build ceph

package rbd

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

var _ driverhost.Discarder = (*Driver)(nil)

// aside describes the images that groups have left at a site with data of their own. They stay
// where they are, read-only, because rbd-mirror refuses to overwrite them.
func (all places) aside() driverhost.Aside {
	var images, groups []string
	mark := sha256.New()
	for _, group := range slices.Sorted(maps.Keys(all)) {
		if one := all[group]; len(one.Aside) > 0 {
			images, groups = append(images, one.Aside...), append(groups, group)
			_, _ = fmt.Fprintln(mark, one.Token, one.Aside) // a hash takes every write
		}
	}
	if len(images) == 0 {
		return driverhost.Aside{}
	}
	return driverhost.Aside{
		Copies: uint64(len(images)), Mark: fmt.Sprintf("%x", mark.Sum(nil)),
		Where: fmt.Sprintf("read-only images from before the forced failover of group %s, which rbd export can save: %s",
			strings.Join(groups, ", "), strings.Join(images, ", ")),
	}
}

// Discard implements [driverhost.Discarder]. It has rbd-mirror start again with the images that
// the operator was shown, if their volumes still accept writes at the other site.
func (d *Driver) Discard(ctx context.Context, req driverhost.DiscardRequest) error {
	s, err := d.site(req.BackendID)
	if err != nil {
		return err
	}
	home := d.otherThan(s.id)
	if home == nil {
		return nil
	}
	for _, one := range []*site{s, home} {
		if err := answers(ctx, one); err != nil {
			return fmt.Errorf("site %s: %w", one.id, err)
		}
	}
	return s.use(ctx, func(p *pool) error {
		return p.alone(func() error { return d.discard(ctx, p, s, home, req.Mark) })
	})
}

func (d *Driver) discard(ctx context.Context, p *pool, s, home *site, mark string) error {
	gone, here, err := d.left(ctx, s, home)
	if err != nil || here.aside().Mark != mark {
		return err
	}
	old, err := s.images(ctx)
	if err != nil {
		return err
	}
	for group, one := range gone {
		if len(one.Aside) == 0 {
			continue
		}
		split, err := diverged(ctx, home, old, one)
		if err == nil {
			err = d.startAgain(ctx, p, only(one.Aside).of(split))
		}
		if err != nil {
			return err
		}
		one.Aside, one.Discarded = nil, time.Now()
		gone[group] = one
	}
	if err := driverhost.Allowed(ctx); err != nil || len(gone) == 0 {
		return err
	}
	return p.note(gone)
}
