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

// asidePrefix begins the name of an image that has made way for a replica. Its former name and its id follow.
const asidePrefix = "aside-"

// originOf returns the name that an image had before it was set aside.
func originOf(image string) string {
	rest, ok := strings.CutPrefix(image, asidePrefix)
	if end := strings.LastIndex(rest, "-"); ok && end >= 0 {
		return rest[:end]
	}
	return image
}

func (n naming) isAside(image string) bool { return !n.isVolume(image) && n.isVolume(originOf(image)) }

// mirroredWithin is how long a replica that rbd-mirror creates may look like an image without mirroring.
const mirroredWithin = 10 * time.Second

// isNamesake reports whether an image has the name of a replicated volume at home without being its
// replica, as after a creation that was repeated there. rbd-mirror cannot copy the volume then. In
// doubt, it returns false.
func (p *pool) isNamesake(name string, home *pool) bool {
	here, err := p.mirroring(name)
	if err != nil {
		return false
	}
	if volume, err := home.mirroring(name); err != nil || !volume.Primary || volume.GlobalID == here.GlobalID {
		return false
	}
	if here.State != rbd.MirrorImageDisabled {
		return here.State == rbd.MirrorImageEnabled
	}
	created, err := p.created(name) // a replica that a resync has just removed looks unmirrored too, but has lost its name
	return err == nil && time.Since(created) > mirroredWithin
}

// setAside takes an image from its clients and out of mirroring, and returns its new name. An
// interrupted call leaves a namesake.
func (d *Driver) setAside(ctx context.Context, p *pool, name string) (aside string, err error) {
	d.log.Warn("setting an image aside", "image", name)
	err = d.withoutClients(ctx, p, []string{name}, func() error {
		return p.with(name, func(i *rbd.Image) error {
			id, err := i.GetId()
			if aside = asidePrefix + name + "-" + id; err != nil {
				return err
			}
			return unmirror(i)
		})
	})
	if err = cmp.Or(err, driverhost.Allowed(ctx)); err == nil {
		err = rbd.GetImage(p.io, name).Rename(aside)
	}
	if err != nil {
		return "", fmt.Errorf("set %s aside: %w", name, err)
	}
	return aside, p.withdraw(name)
}

// unmirror ends the mirroring of an image at either site. That drops the journal, so it first takes
// the lock, which replays the last writes of a client that was cut off.
func unmirror(image *rbd.Image) error {
	info, err := image.GetMirrorImageInfo()
	if err == nil && info.Primary {
		err = prove(image)
	}
	if err != nil || info.State == rbd.MirrorImageDisabled {
		return err
	}
	return image.MirrorDisable(true)
}

// aside describes the renamed images of a site, and those that groups have left there with data of
// their own. The latter stay where they are, read-only, because rbd-mirror refuses to overwrite them.
func (all places) aside(renamed []string) driverhost.Aside {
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
	if err != nil {
		return err
	}
	_, renamed, err := p.contents()
	if err != nil || here.aside(renamed).Mark != mark {
		return err
	}
	if err := p.removeAll(ctx, renamed); err != nil {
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
		split, err := diverged(ctx, home, (*site).look, old, one)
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
