//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// settleWithin is how long the mirror daemons may send nothing. They may have to turn round first.
const settleWithin = 2 * time.Minute

var _ driverhost.Settler = (*Driver)(nil)

// settlement is one call of SettleVolume.
type settlement struct {
	d           *Driver
	home, other *pool
	name        string
	homeSite    *site
}

// SettleVolume implements [driverhost.Settler]. It is a planned failover of one image, unless the
// two sites have diverged. Each step follows from the state of the images, so any member can continue.
func (d *Driver) SettleVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	home, err := d.siteOf(req.Volume)
	if err != nil {
		return err
	}
	other := d.otherSite(home.id)
	if other == nil || !req.Volume.Replicated || req.Volume.Missed {
		return nil
	}
	if err := retry(ctx, callWithin, func() (bool, error) { return true, checkReachable(ctx, other) }); err != nil {
		return fmt.Errorf("site %s may have newer data: %w: bring it back, then run lockstep cluster settle", other.id, err)
	}
	return withBothPools(ctx, home, other, func(here, there *pool) error {
		for _, p := range []*pool{here, there} {
			if err := p.admitToken(ctx, req.Token, nil); err != nil {
				return err
			}
		}
		return settlement{d: d, home: here, other: there, name: d.imageOf(req.Volume), homeSite: home}.run(ctx)
	})
}

func (s settlement) run(ctx context.Context) error {
	here, err := s.home.readMirrorInfo(s.name)
	if err != nil || here.State != rbd.MirrorImageEnabled {
		return cmp.Or(err, errNotMirrored)
	}
	if !here.Primary {
		if err := s.promoteAtHome(ctx); err != nil {
			return err
		}
	}
	there, err := s.other.readMirrorInfo(s.name)
	switch {
	case cephCode(err) == codeNotFound:
		return nil
	case err != nil || !there.Primary && !s.other.isNameConflict(s.name, s.home):
		return err
	}
	_, err = s.d.quarantine(ctx, s.other, s.name)
	return err
}

// promoteAtHome opens the image at home. The other one stays open only if the two have diverged.
func (s settlement) promoteAtHome(ctx context.Context) error {
	there, err := s.other.readMirrorInfo(s.name)
	if err != nil && cephCode(err) != codeNotFound {
		return err
	}
	if there.Primary {
		err = catchUp(ctx, s.other, s.home, s.name)
		if errors.Is(err, errDiverged) {
			return withStatusHint(s.promotion().forcePromoteAll(ctx, []string{s.name})[0])
		}
		if err == nil {
			err = s.d.demoteAll(ctx, s.other, []string{s.name}, "")
		}
		if err != nil {
			return err
		}
	}
	afterDemotion := func(image *rbd.Image) error { return s.afterDemotion(ctx, image) }
	return withStatusHint(s.promotion().promoteAll(ctx, []string{s.name}, settleWithin, afterDemotion)[0])
}

// promotion opens the image at home even if it is half rewritten: it is the volume itself, not a replica.
func (s settlement) promotion() *poolPromotion {
	return &poolPromotion{d: s.d, p: s.home, volumes: map[string]driverhost.Volume{s.name: {Rewriting: true}}}
}

// afterDemotion promotes the image if the other site's demotion has arrived.
func (s settlement) afterDemotion(ctx context.Context, image *rbd.Image) error {
	if err := cmp.Or(checkComplete(image, true), s.home.refuseUnfinishedCopy(image)); err != nil {
		return err
	}
	copied, err := s.home.hasCopiedDemotion(image)
	if err == nil && copied {
		_, err = s.d.repairDemoted(ctx, s.homeSite, s.name, allObjects)
	}
	if err != nil {
		return err
	}
	return image.MirrorPromote(false)
}

func withStatusHint(err error) error {
	if err != nil {
		return fmt.Errorf("%w: see rbd mirror image status", err)
	}
	return nil
}

// probeKey is the key in an image's metadata for a random value, whose arrival shows that the replica has caught up.
const probeKey = "lockstep.probe"

var errDiverged = errors.New("the two sites have diverged")

// catchUp waits until a replica has all that its source has now.
func catchUp(ctx context.Context, source, replica *pool, name string) error {
	probe := rand.Text()
	if err := source.forEachPrimary(ctx, []string{name}, func(i *rbd.Image) error { return source.replicateMetadata(ctx, i, probeKey, probe) }); err != nil {
		return err
	}
	var wait dataWait
	err := replica.viewImage(name, func(i *rbd.Image) error {
		return retryWhile(ctx, func() (bool, error) {
			if has, err := i.GetMetadata(probeKey); has == probe || isBlocklisted(err) {
				return false, err
			}
			if localStatus(i).SplitBrain() {
				return false, errDiverged
			}
			return wait.continues(ctx, replica, []string{name}, settleWithin), errors.New("its last writes have not arrived")
		})
	})
	if err != nil {
		return fmt.Errorf("%s: %w: see rbd mirror image status", name, err)
	}
	return nil
}
