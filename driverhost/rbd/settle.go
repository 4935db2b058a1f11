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

// settleWithin is how long rbd-mirror may make no progress. It may have to reverse its direction first.
const settleWithin = 2 * time.Minute

var _ driverhost.Settler = (*Driver)(nil)

// settlement is one call of SettleVolume. home is the site at which the image should be primary.
type settlement struct {
	d                   *Driver
	home, other         *pool
	homeSite, otherSite *site
	name                string
}

// SettleVolume implements [driverhost.Settler]. It reconciles a promotion or a demotion by hand. That is
// a planned failover of one image, unless the two sites have diverged. Each step follows from the state
// of the images, so any member can continue.
func (d *Driver) SettleVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	ctx = allowLockBreaking(ctx)
	home, err := d.siteOf(req.Volume)
	if err != nil {
		return err
	}
	other := d.otherSite(home.id)
	if other == nil || !req.Volume.Replicated || req.Volume.Missed {
		return nil
	}
	if err := awaitReachable(ctx, other); err != nil {
		return fmt.Errorf("site %s may have newer data: %w: bring it back, then settle the cluster", other.id, err)
	}

	return withBothPools(ctx, home, other, func(here, there *pool) error {
		for _, p := range []*pool{here, there} {
			if err := p.admitToken(ctx, req.Token, nil); err != nil {
				return err
			}
		}
		s := settlement{d: d, home: here, other: there, name: d.imageOf(req.Volume), homeSite: home, otherSite: other}
		return s.run(ctx)
	})
}

func (s settlement) run(ctx context.Context) error {
	// Make the image primary at home.
	atHome, err := s.home.readMirrorInfo(s.name)
	if err != nil {
		return err
	}
	if atHome.State != rbd.MirrorImageEnabled {
		return errNotMirrored
	}
	if !atHome.Primary {
		if err := s.promoteAtHome(ctx); err != nil {
			return err
		}
	}

	// Quarantine the other image if it cannot become the replica.
	atOther, err := s.other.readMirrorInfo(s.name)
	if cephCode(err) == codeNotFound {
		return nil
	}
	if err != nil {
		return err
	}
	if atOther.Primary || s.other.isNameConflict(s.name, s.home) {
		_, err = s.d.quarantine(ctx, s.other, s.name)
	}
	return err
}

// promoteAtHome makes the image primary at home. The other one stays primary only if the two have diverged.
func (s settlement) promoteAtHome(ctx context.Context) error {
	images := []string{s.name}
	atOther, err := s.other.readMirrorInfo(s.name)
	if err != nil && cephCode(err) != codeNotFound {
		return err
	}

	// Fetch what was written at the other site, and demote the image there.
	if atOther.Primary {
		if err := s.d.cutOffPausedServers(ctx, s.other, images); err != nil {
			return err
		}
		err := catchUp(ctx, s.other, s.home, s.name)
		if errors.Is(err, errDiverged) {
			errs := s.promotion().forcePromoteAll(ctx, images, hasAnsweringOwner) // a guest may have the image open
			return withStatusHint(errs[0])
		}
		if err != nil {
			return err
		}

		if err := s.repairHome(ctx); err != nil {
			return err
		}
		if err := s.d.demoteAll(ctx, s.other, images, ""); err != nil {
			return err
		}
	}

	// The comparison reports its progress to the context of the try, which otherwise ends after [imageStall].
	o := s.promotion()
	errs := o.tryEach(ctx, images, settleWithin, func(ctx context.Context, name string) error {
		return o.makeWritable(ctx, name, func(image *rbd.Image) error { return s.afterDemotion(ctx, image) })
	})
	return withStatusHint(errs[0])
}

// repairHome compares the two images while the other one still serves.
func (s settlement) repairHome(ctx context.Context) error {
	// No comparison has preceded the promotion at the other site, so home may have the only intact copy.
	err := s.home.viewImage(s.name, func(image *rbd.Image) error {
		formerPrimary, err := s.home.copyOf(image)
		if err != nil {
			return err
		}
		return formerPrimary.noteUnverifiedDemotion()
	})
	if err != nil {
		return err
	}
	_, err = compareImage(ctx, s.otherSite, s.homeSite, s.name, func(c *comparison) ([]string, error) {
		return s.d.repairAll(ctx, c, allObjects)
	})
	return s.withChoiceOfCopy(err)
}

// withChoiceOfCopy replaces the advice of a comparison, which assumes that the volume's own site is primary.
func (s settlement) withChoiceOfCopy(err error) error {
	if _, differs := errors.AsType[differenceError](err); !differs {
		return err
	}
	s.d.log.Warn("image differs between the sites", "image", s.name, "error", err)
	return fmt.Errorf("%s differs between the sites, and either may have the intact copy: check its data, then at site %s run "+
		"rbd mirror image resync %s/%[1]s to keep the data of site %[4]s, or rbd mirror image promote --force %[3]s/%[1]s to keep its own, "+
		"and settle the cluster again", s.name, s.homeSite.id, s.homeSite.cfg.Pool, s.otherSite.id)
}

// promotion returns a promotion at home that accepts a half-rewritten image. The image is the volume
// itself, and not a replica.
func (s settlement) promotion() *poolPromotion {
	return &poolPromotion{d: s.d, p: s.home, volumes: map[string]driverhost.Volume{s.name: {Rewriting: true}}}
}

// afterDemotion promotes the image if the other site's demotion has arrived.
func (s settlement) afterDemotion(ctx context.Context, image *rbd.Image) error {
	if err := cmp.Or(checkComplete(image, true), s.home.refuseUnfinishedCopy(image)); err != nil {
		return err
	}

	mode, err := modeOf(image)
	if err != nil {
		return err
	}
	copied, err := s.home.hasCopiedDemotion(image, mode)
	if err == nil && copied && s.other.mayExist(s.name) {
		_, err = s.d.repairDemoted(ctx, s.homeSite, s.name, allObjects)
	}
	if err != nil {
		return s.withChoiceOfCopy(err)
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

// catchUp waits until a replica has all writes that its source has now. It returns [errDiverged] if
// rbd-mirror reports a split brain.
func catchUp(ctx context.Context, source, replica *pool, name string) error {
	// Send a random value behind the writes.
	probe := rand.Text()
	sendProbe := func(i *rbd.Image) error { return source.replicateMetadata(ctx, i, probeKey, probe) }
	if err := source.forEachPrimary(ctx, []string{name}, sendProbe); err != nil {
		return err
	}

	// Wait for it as long as data arrive.
	var wait dataWait
	err := replica.viewImage(name, func(i *rbd.Image) error {
		return retryWhile(ctx, func() (again bool, err error) {
			value, err := i.GetMetadata(probeKey)
			if value == probe || isBlocklisted(err) {
				return false, err
			}
			if localStatus(i).SplitBrain() {
				return false, errDiverged
			}
			again = wait.continues(ctx, replica, []string{name}, settleWithin)
			return again, errors.New("its last writes have not arrived")
		})
	})
	if err != nil {
		return fmt.Errorf("%s: %w: see rbd mirror image status", name, err)
	}
	return nil
}
