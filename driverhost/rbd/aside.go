//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

var _ driverhost.Discarder = (*Driver)(nil)

// quarantinePrefix begins the name of a quarantined image, which was renamed to free its name for a
// replica or a volume. Its former name and its id follow.
const quarantinePrefix = "aside-"

// nameBeforeQuarantine returns the former name of a quarantined image, and any other name unchanged.
func nameBeforeQuarantine(image string) string {
	rest, ok := strings.CutPrefix(image, quarantinePrefix)
	if end := strings.LastIndex(rest, "-"); ok && end >= 0 {
		return rest[:end]
	}
	return image
}

func (n naming) isQuarantined(image string) bool {
	if n.isNovaPool { // also the images of a rescue
		return strings.HasPrefix(image, quarantinePrefix) && strings.Contains(image, "_disk")
	}
	return !n.isVolume(image) && n.isVolume(nameBeforeQuarantine(image))
}

// replicaCreationTime is how long a replica that rbd-mirror creates may look like an image without mirroring.
const replicaCreationTime = 10 * time.Second

// isNameConflict reports whether an image has the name of a replicated volume at home without being its
// replica, as after a creation that was repeated there. rbd-mirror cannot copy the volume then. In
// doubt, it returns false.
func (p *pool) isNameConflict(name string, home *pool) bool {
	local, err := p.readMirrorInfo(name)
	if err != nil {
		return false
	}
	volume, err := home.readMirrorInfo(name)
	if err != nil || !volume.Primary || volume.GlobalID == local.GlobalID {
		return false
	}
	if local.State != rbd.MirrorImageDisabled {
		return local.State == rbd.MirrorImageEnabled
	}

	// A new replica looks unmirrored too. So does one that a resync has just removed, but its name is gone.
	created, err := p.creationTime(name)
	return err == nil && time.Since(created) > replicaCreationTime
}

// quarantine blocklists the clients of an image, disables its mirroring and renames it. It returns the
// new name. An interrupted call leaves a name conflict, which a later call resolves.
func (d *Driver) quarantine(ctx context.Context, p *pool, name string) (newName string, err error) {
	d.log.Warn("setting an image aside", "image", name)
	err = d.withClientsBlocklisted(ctx, p, []string{name}, func() error {
		return p.withImage(name, func(i *rbd.Image) error {
			id, err := i.GetId()
			if err != nil {
				return err
			}
			newName = quarantinePrefix + name + "-" + id
			return forceDisableMirroring(i)
		})
	})
	err = cmp.Or(err, driverhost.Allowed(ctx))
	if err == nil {
		err = rbd.GetImage(p.io, name).Rename(newName)
	}
	if err != nil {
		return "", fmt.Errorf("set %s aside: %w", name, err)
	}
	return newName, p.removeFromRoster(name)
}

// forceDisableMirroring disables the mirroring of an image, primary or not. That drops the journal. So
// it first takes the lock of a primary image, which replays the last writes of a blocklisted client.
func forceDisableMirroring(image *rbd.Image) error {
	info, err := image.GetMirrorImageInfo()
	if err == nil && info.Primary {
		err = checkExclusiveLock(image)
	}
	if err != nil || info.State == rbd.MirrorImageDisabled {
		return err
	}
	return image.MirrorDisable(true)
}

// describeQuarantined describes the renamed images of a site, and those that groups have left there with
// unreplicated writes. The latter keep their names and are read-only; rbd-mirror refuses to overwrite
// them. The result's Mark is a digest, by which Discard knows what the operator was shown.
func (all groupLocations) describeQuarantined(renamed []string) driverhost.Aside {
	images := slices.Clone(renamed)
	digest := sha256.New()
	_, _ = fmt.Fprint(digest, strings.Join(renamed, " ")) // writing to a hash never fails
	for _, group := range slices.Sorted(maps.Keys(all)) {
		location := all[group]
		if len(location.Aside) > 0 {
			images = append(images, location.Aside...)
			_, _ = fmt.Fprintln(digest, location.Token, location.Aside)
		}
	}
	if len(images) == 0 {
		return driverhost.Aside{}
	}
	return driverhost.Aside{
		Copies: uint64(len(images)),
		Mark:   fmt.Sprintf("%x", digest.Sum(nil)),
		Where:  "images whose writes can be rescued: " + strings.Join(images, ", "),
	}
}

// Discard implements [driverhost.Discarder]. It removes the renamed images that the operator was shown.
// It resyncs the other quarantined images, if their volumes are still primary at the other site.
func (d *Driver) Discard(ctx context.Context, req driverhost.DiscardRequest) error {
	ctx = allowLockBreaking(ctx)
	s, err := d.site(req.BackendID)
	if err != nil {
		return err
	}
	home := d.otherSite(s.id)
	if home == nil {
		return nil
	}
	for _, one := range []*site{s, home} {
		if err := checkReachable(ctx, one); err != nil {
			return fmt.Errorf("site %s: %w", one.id, err)
		}
	}
	return s.withPool(ctx, func(p *pool) error {
		return p.withTendLock(func() error { return d.discardQuarantined(ctx, p, s, home, req.Mark) })
	})
}

// discardQuarantined does the work of Discard at s, whose pool is p. The caller holds the lock of
// [pool.withTendLock].
func (d *Driver) discardQuarantined(ctx context.Context, p *pool, s, home *site, digest string) error {
	// Do nothing unless the quarantined images are still those that the operator has given up.
	departed, stored, err := d.departedGroups(ctx, s, home)
	if err != nil {
		return err
	}
	_, renamed, err := p.listImages()
	if err != nil || stored.describeQuarantined(renamed).Mark != digest {
		return err
	}

	if err := p.removeCopies(ctx, renamed); err != nil {
		return err
	}

	// Resync the quarantined images of groups.
	images, err := s.readMirrored(ctx)
	if err != nil {
		return err
	}
	for group, location := range departed {
		if len(location.Aside) == 0 {
			continue
		}
		diverged, err := divergedImages(ctx, home, (*site).readView, images, location)
		if err != nil {
			return err
		}
		if err := d.requestResync(ctx, p, only(location.Aside).filter(diverged)); err != nil {
			return err
		}
		location.Aside = nil
		location.Discarded = time.Now()
		departed[group] = location
	}

	if err := driverhost.Allowed(ctx); err != nil || len(departed) == 0 {
		return err
	}
	return p.writeGroupLocations(departed)
}
