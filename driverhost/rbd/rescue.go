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
	return runCancellable(ctx, func() (page []driverhost.LostCopy, err error) {
		names, err := d.imagesWithLostWrites(ctx, s)
		if err != nil {
			return nil, err
		}
		err = d.viewEach(ctx, s.id, driverhost.NamesAfter(names, req.After, req.Limit), func(i *rbd.Image) (func(), error) {
			size, err := i.GetSize()
			one := driverhost.LostCopy{Reference: i.GetName(), StorageID: d.storageID(nameBeforeQuarantine(i.GetName())), SizeGiB: wholeGiB(size)}
			if at, err := i.GetModifyTimestamp(); err == nil && at.Sec > 0 {
				one.WrittenAt = time.Unix(at.Sec, 0)
			}
			return func() { page = append(page, one) }, err
		})
		slices.SortFunc(page, func(a, b driverhost.LostCopy) int { return cmp.Compare(a.Reference, b.Reference) })
		return page, err
	})
}

// imagesWithLostWrites returns the images that may have writes which only a site has. None accepts writes, and
// whatever closed it has replayed its journal.
func (d *Driver) imagesWithLostWrites(ctx context.Context, s *site) (names []string, err error) {
	active, told := d.activeSite(), d.lastCompleted()
	if err := retry(ctx, callWithin, func() (bool, error) { return true, checkReachable(ctx, s) }); err != nil {
		return nil, fmt.Errorf("site %s: %w: bring it back first", s.id, err)
	}
	v := s.readView(ctx)
	if v.err != nil {
		return nil, v.err
	}
	for name := range v.images {
		if one := v.stateOf(name, told); one.primary && !one.expected && (one.listed || s != active && v.record.Open) {
			return nil, fmt.Errorf("site %s is not closed yet: %s accepts writes: try again in a minute", s.id, name)
		}
	}
	for _, one := range v.groups {
		names = append(names, one.Aside...)
	}
	err = withBothPools(ctx, s, active, func(p, home *pool) error {
		volumes, aside, err := p.listImages()
		names = append(names, aside...)
		if s == active || err != nil {
			return err
		}
		hasOwn := inParallel(volumes, func(name string) bool {
			defer driverhost.ReportProgress(ctx)
			return v.mayHaveOwnWrites(name, p, home)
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

// mayHaveOwnWrites reports whether an image of the site that is not in use may have writes of its own.
// rbd-mirror replays only onto an ancestor of the volume.
func (v siteView) mayHaveOwnWrites(name string, p, home *pool) bool {
	one, isMirrored := v.images[name]
	if !isMirrored {
		return p.isNameConflict(name, home)
	}
	if _, listed := v.roster[name]; listed || one.primary || one.isReplaying() {
		return false
	}
	return !errors.Is(p.viewImage(name, func(i *rbd.Image) error { return checkComplete(i, true) }), replica.ErrIncomplete)
}

// RescueVolume implements [driverhost.Rescuer].
func (d *Driver) RescueVolume(ctx context.Context, req driverhost.RescueRequest) (driverhost.VolumeUpdate, error) {
	v, name := req.Volume, d.imageOf(req.Volume)
	s, err := d.site(req.BackendID)
	if err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	return driverhost.VolumeUpdate{ProviderID: &name}, d.withTokenForCreate(ctx, req.Token, v, func(p *pool) error {
		if err := p.withImage(name, func(i *rbd.Image) error { return d.applyVolumeType(ctx, p, i, v) }); cephCode(err) != codeNotFound {
			return err // an earlier call has copied it
		}
		lost, err := d.imagesWithLostWrites(ctx, s)
		if err != nil {
			return err
		}
		if !slices.Contains(lost, req.Reference) {
			return fmt.Errorf("%w: site %s has no lost writes in %q: run lockstep lost-writes list", fs.ErrNotExist, s.id, req.Reference)
		}
		return s.withPool(ctx, func(old *pool) error {
			return old.viewImage(req.Reference, func(lost *rbd.Image) error { return d.copyLostImage(ctx, p, v, old, lost) })
		})
	})
}

func (d *Driver) copyLostImage(ctx context.Context, p *pool, v driverhost.Volume, old *pool, lost *rbd.Image) error {
	source, err := diskOf(lost)
	if err != nil {
		return err
	}
	if source.size > v.SizeGiB*gib {
		return fmt.Errorf("%w: the copy has %d bytes, more than %d GiB: choose a larger volume", fs.ErrInvalid, source.size, v.SizeGiB)
	}
	return d.createFilled(ctx, p, v, func(i *rbd.Image) error {
		if err := fillImage(ctx, i, source); err != nil {
			return err
		}
		return old.checkSameImage(lost)
	})
}

// checkSameImage returns an error if an open image was deleted or replaced. Reads then return zeros.
func (p *pool) checkSameImage(image *rbd.Image) error {
	return p.viewImage(image.GetName(), func(now *rbd.Image) error {
		was, errWas := image.GetId()
		is, errIs := now.GetId()
		if err := errors.Join(errWas, errIs); err != nil || is == was {
			return err
		}
		return fmt.Errorf("%w: %s was discarded during the copy", fs.ErrNotExist, image.GetName())
	})
}
