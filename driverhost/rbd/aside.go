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

// quarantinePrefix begins the name of an image that has made way for a replica. Its former name and its id follow.
const quarantinePrefix = "aside-"

// nameBeforeQuarantine returns the name that an image had before it was set aside.
func nameBeforeQuarantine(image string) string {
	rest, ok := strings.CutPrefix(image, quarantinePrefix)
	if end := strings.LastIndex(rest, "-"); ok && end >= 0 {
		return rest[:end]
	}
	return image
}

func (n naming) isQuarantined(image string) bool {
	return !n.isVolume(image) && n.isVolume(nameBeforeQuarantine(image))
}

// replicaCreationTime is how long a replica that rbd-mirror creates may look like an image without mirroring.
const replicaCreationTime = 10 * time.Second

// isNameConflict reports whether an image has the name of a replicated volume at home without being its
// replica, as after a creation that was repeated there. rbd-mirror cannot copy the volume then. In
// doubt, it returns false.
func (p *pool) isNameConflict(name string, home *pool) bool {
	here, err := p.readMirrorInfo(name)
	if err != nil {
		return false
	}
	if volume, err := home.readMirrorInfo(name); err != nil || !volume.Primary || volume.GlobalID == here.GlobalID {
		return false
	}
	if here.State != rbd.MirrorImageDisabled {
		return here.State == rbd.MirrorImageEnabled
	}
	created, err := p.creationTime(name) // a replica that a resync has just removed looks unmirrored too, but has lost its name
	return err == nil && time.Since(created) > replicaCreationTime
}

// quarantine takes an image from its clients and out of mirroring, and returns its new name. An
// interrupted call leaves a namesake.
func (d *Driver) quarantine(ctx context.Context, p *pool, name string) (aside string, err error) {
	d.log.Warn("setting an image aside", "image", name)
	err = d.withClientsBlocklisted(ctx, p, []string{name}, func() error {
		return p.withImage(name, func(i *rbd.Image) error {
			id, err := i.GetId()
			if aside = quarantinePrefix + name + "-" + id; err != nil {
				return err
			}
			return forceDisableMirroring(i)
		})
	})
	if err = cmp.Or(err, driverhost.Allowed(ctx)); err == nil {
		err = rbd.GetImage(p.io, name).Rename(aside)
	}
	if err != nil {
		return "", fmt.Errorf("set %s aside: %w", name, err)
	}
	return aside, p.removeFromRoster(name)
}

// forceDisableMirroring ends the mirroring of an image at either site. That drops the journal, so it first takes
// the lock, which replays the last writes of a client that was cut off.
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

// describeQuarantined describes the renamed images of a site, and those that groups have left there with data of
// their own. The latter stay where they are, read-only, because rbd-mirror refuses to overwrite them.
func (all groupLocations) describeQuarantined(renamed []string) driverhost.Aside {
	images, mark := slices.Clone(renamed), sha256.New()
	_, _ = fmt.Fprint(mark, strings.Join(renamed, " ")) // a hash takes every write
	for _, group := range slices.Sorted(maps.Keys(all)) {
		if one := all[group]; len(one.Aside) > 0 {
			images = append(images, one.Aside...)
			_, _ = fmt.Fprintln(mark, one.Token, one.Aside)
		}
	}
	if len(images) == 0 {
		return driverhost.Aside{}
	}
	return driverhost.Aside{
		Copies: uint64(len(images)), Mark: fmt.Sprintf("%x", mark.Sum(nil)),
		Where: "images that lockstep lost-writes can rescue: " + strings.Join(images, ", "),
	}
}

// Discard implements [driverhost.Discarder]. It removes the renamed images that the operator was shown.
// It has rbd-mirror start again with the others, if their volumes still accept writes at the other site.
func (d *Driver) Discard(ctx context.Context, req driverhost.DiscardRequest) error {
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

func (d *Driver) discardQuarantined(ctx context.Context, p *pool, s, home *site, mark string) error {
	gone, here, err := d.departedGroups(ctx, s, home)
	if err != nil {
		return err
	}
	_, renamed, err := p.listImages()
	if err != nil || here.describeQuarantined(renamed).Mark != mark {
		return err
	}
	if err := p.removeCopies(ctx, renamed); err != nil {
		return err
	}
	old, err := s.readMirrored(ctx)
	if err != nil {
		return err
	}
	for group, one := range gone {
		if len(one.Aside) == 0 {
			continue
		}
		split, err := divergedImages(ctx, home, (*site).readView, old, one)
		if err == nil {
			err = d.requestResync(ctx, p, only(one.Aside).filter(split))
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
	return p.writeGroupLocations(gone)
}
