//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

var _ driverhost.Rescuer = (*Driver)(nil)

// LostWrites implements [driverhost.Rescuer]. A reference is the name of an image.
func (d *Driver) LostWrites(ctx context.Context, req driverhost.LostWritesRequest) ([]driverhost.LostCopy, error) {
	s, err := d.site(req.BackendID)
	if err != nil {
		return nil, err
	}
	return ask(ctx, func() (page []driverhost.LostCopy, err error) {
		names, err := d.lostAt(ctx, s)
		if err != nil {
			return nil, err
		}
		err = d.viewEach(ctx, s.id, driverhost.NamesAfter(names, req.After, req.Limit), func(i *rbd.Image) (func(), error) {
			size, err := i.GetSize()
			one := driverhost.LostCopy{Reference: i.GetName(), StorageID: d.storageID(originOf(i.GetName())), SizeGiB: wholeGiB(size)}
			if at, err := i.GetModifyTimestamp(); err == nil && at.Sec > 0 {
				one.WrittenAt = time.Unix(at.Sec, 0)
			}
			return func() { page = append(page, one) }, err
		})
		slices.SortFunc(page, func(a, b driverhost.LostCopy) int { return cmp.Compare(a.Reference, b.Reference) })
		return page, err
	})
}

// lostAt returns the images that may have writes which only a site has. None accepts writes, and
// whatever closed it has replayed its journal.
func (d *Driver) lostAt(ctx context.Context, s *site) (names []string, err error) {
	active, told := d.current(), d.lastTold()
	if err := retry(ctx, callWithin, func() (bool, error) { return true, answers(ctx, s) }); err != nil {
		return nil, fmt.Errorf("site %s: %w: bring it back first", s.id, err)
	}
	v := s.look(ctx)
	if v.err != nil {
		return nil, v.err
	}
	for name := range v.images {
		if one := v.standing(name, told); one.primary && !one.due && (one.listed || s != active && v.record.Open) {
			return nil, fmt.Errorf("site %s is not closed yet: %s accepts writes: try again in a minute", s.id, name)
		}
	}
	for _, one := range v.places {
		names = append(names, one.Aside...)
	}
	err = both(ctx, s, active, func(p, home *pool) error {
		volumes, aside, err := p.contents()
		names = append(names, aside...)
		if s == active || err != nil {
			return err
		}
		hasOwn := each(volumes, func(name string) bool {
			defer driverhost.ReportProgress(ctx)
			return v.hasOwn(name, p, home)
		})
		for i, name := range volumes {
			if hasOwn[i] {
				names = append(names, name)
			}
		}
		return nil
	})
	return names, err
}

// hasOwn reports whether an image of the site that is not in use may have writes of its own.
// rbd-mirror replays only onto an ancestor of the volume.
func (v sight) hasOwn(name string, p, home *pool) bool {
	one, isMirrored := v.images[name]
	if !isMirrored {
		return p.isNamesake(name, home)
	}
	if _, listed := v.roster[name]; listed || one.primary || one.follows() {
		return false
	}
	return !errors.Is(p.view(name, func(i *rbd.Image) error { return whole(i, true) }), replica.ErrIncomplete)
}

// RescueVolume implements [driverhost.Rescuer].
func (d *Driver) RescueVolume(ctx context.Context, req driverhost.RescueRequest) (driverhost.VolumeUpdate, error) {
	v, name := req.Volume, d.imageOf(req.Volume)
	s, err := d.site(req.BackendID)
	if err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	return driverhost.VolumeUpdate{ProviderID: &name}, d.changeNew(ctx, req.Token, v, func(p *pool) error {
		if err := p.with(name, func(i *rbd.Image) error { return d.conform(ctx, p, i, v) }); code(err) != codeNotFound {
			return err // an earlier call has copied it
		}
		lost, err := d.lostAt(ctx, s)
		if err != nil {
			return err
		}
		if !slices.Contains(lost, req.Reference) {
			return fmt.Errorf("%w: site %s has no lost writes in %q: run lockstep lost-writes list", fs.ErrNotExist, s.id, req.Reference)
		}
		return s.use(ctx, func(old *pool) error {
			return old.view(req.Reference, func(lost *rbd.Image) error { return d.rescue(ctx, p, v, old, lost) })
		})
	})
}

func (d *Driver) rescue(ctx context.Context, p *pool, v driverhost.Volume, old *pool, lost *rbd.Image) error {
	source, err := diskOf(lost)
	if err != nil {
		return err
	}
	if source.size > v.SizeGiB*gib {
		return fmt.Errorf("%w: the copy has %d bytes, more than %d GiB: choose a larger volume", fs.ErrInvalid, source.size, v.SizeGiB)
	}
	return d.createFilled(ctx, p, v, func(i *rbd.Image) error {
		if err := fill(ctx, i, source); err != nil {
			return err
		}
		return old.stillHas(lost)
	})
}

// stillHas returns an error if an open image was deleted or replaced. Reads then return zeros.
func (p *pool) stillHas(image *rbd.Image) error {
	return p.view(image.GetName(), func(now *rbd.Image) error {
		was, errWas := image.GetId()
		is, errIs := now.GetId()
		if err := errors.Join(errWas, errIs); err != nil || is == was {
			return err
		}
		return fmt.Errorf("%w: %s was discarded during the copy", fs.ErrNotExist, image.GetName())
	})
}
