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
	ctx = allowLockBreaking(ctx)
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

// imagesWithLostWrites returns the images at a site that may have unreplicated writes. None of them accepts
// writes, and their demotion or quarantine has replayed their journals.
func (d *Driver) imagesWithLostWrites(ctx context.Context, s *site) (names []string, err error) {
	active := d.activeSite()
	completed := d.lastCompleted()
	if err := awaitReachable(ctx, s); err != nil {
		return nil, fmt.Errorf("site %s: %w: bring it back first", s.id, err)
	}
	view := s.readView(ctx)
	if view.err != nil {
		return nil, view.err
	}

	// Refuse while CloseSite or Tend still has to demote an image.
	siteAwaitsFencing := s != active && view.record.Open
	var claimed claims
	err = s.withPool(ctx, func(p *pool) (err error) {
		claimed, err = p.readClaims()
		return err
	})
	if err != nil {
		return nil, err
	}

	for name := range view.images {
		state := view.stateOf(name, completed)
		if claimed.isOwn(name) && state.primary && !state.expected && (state.listed || siteAwaitsFencing) {
			return nil, fmt.Errorf("site %s is not closed yet: %s accepts writes: try again in a minute", s.id, name)
		}
	}

	// List the quarantined images, and at the former primary also those that do not replicate.
	for _, location := range view.groups {
		names = append(names, location.Aside...)
	}
	err = withBothPools(ctx, s, active, func(p, home *pool) error {
		volumes, quarantined, err := p.listImages()
		names = append(names, quarantined...)
		if s == active || err != nil {
			return err
		}
		volumes = filterImages(volumes, claimed.mayBeOwn)
		hasOwnWrites := inParallel(volumes, func(name string) bool {
			defer driverhost.ReportProgress(ctx)
			return view.mayHaveOwnWrites(name, p, home)
		})
		for i, name := range volumes {
			if hasOwnWrites[i] {
				names = append(names, name)
			}
		}
		return nil
	})
	return names, err
}

// mayHaveOwnWrites reports whether an image at the inactive site may have unreplicated writes. A replaying
// image cannot, because rbd-mirror replays only onto an earlier state of the volume.
func (v siteView) mayHaveOwnWrites(name string, p, home *pool) bool {
	image, isMirrored := v.images[name]
	if !isMirrored {
		return p.isNameConflict(name, home)
	}
	_, listed := v.roster[name]
	if listed || image.primary || image.isReplaying() {
		return false
	}
	err := p.viewImage(name, func(i *rbd.Image) error { return checkComplete(i, true) })
	return !errors.Is(err, replica.ErrIncomplete)
}

// RescueVolume implements [driverhost.Rescuer].
func (d *Driver) RescueVolume(ctx context.Context, req driverhost.RescueRequest) (driverhost.VolumeUpdate, error) {
	ctx = allowLockBreaking(ctx)
	return d.rescueFrom(ctx, d, req)
}

// reconnectWithin is how long a client of Ceph may take to notice that its cluster is back.
const reconnectWithin = 45 * time.Second

// rescueFrom is RescueVolume for an image in the pool of the driver source.
func (d *Driver) rescueFrom(ctx context.Context, source *Driver, req driverhost.RescueRequest) (driverhost.VolumeUpdate, error) {
	v := req.Volume
	name := d.imageOf(v)
	s, err := source.site(req.BackendID)
	if err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	err = d.withTokenForCreate(ctx, req.Token, v, func(p *pool) error {
		// If the image exists, an earlier call has copied the data.
		err := p.withImage(name, func(i *rbd.Image) error { return d.applyVolumeType(ctx, p, i, v) })
		if cephCode(err) != codeNotFound {
			return err
		}

		// Another member may have listed the copy while this one's client still pauses between its attempts to connect.
		_ = retry(ctx, reconnectWithin, func() (again bool, err error) {
			err = awaitReachable(ctx, s)
			return err != nil, err
		})
		candidates, err := source.imagesWithLostWrites(ctx, s)
		if err != nil {
			return err
		}
		if !slices.Contains(candidates, req.Reference) {
			return fmt.Errorf("%w: site %s has no lost writes in %q", fs.ErrNotExist, s.id, req.Reference)
		}
		return s.withPool(ctx, func(old *pool) error {
			return old.viewImage(req.Reference, func(lost *rbd.Image) error { return d.copyLostImage(ctx, p, v, old, lost) })
		})
	})
	return driverhost.VolumeUpdate{ProviderID: &name}, err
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
func (p *pool) checkSameImage(opened *rbd.Image) error {
	return p.viewImage(opened.GetName(), func(current *rbd.Image) error {
		openedID, openedErr := opened.GetId()
		currentID, currentErr := current.GetId()
		if err := errors.Join(openedErr, currentErr); err != nil {
			return err
		}
		if currentID != openedID {
			return fmt.Errorf("%w: %s was discarded during the copy", fs.ErrNotExist, opened.GetName())
		}
		return nil
	})
}
