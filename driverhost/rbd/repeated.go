//go:build ceph

package rbd

import (
	"cmp"
	"context"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// changeNew is [Driver.change] for a call that may create its volume.
func (d *Driver) changeNew(ctx context.Context, token driverhost.Token, v driverhost.Volume, do func(*pool) error) error {
	return d.change(ctx, token, v, func(p *pool) error {
		if err := p.refuseIfFull(siteSpace.blocksData); err != nil {
			return err
		}
		if v.Replicated && v.Status == "creating" {
			if err := d.makeWay(ctx, p, token, v); err != nil {
				return err
			}
		}
		return do(p)
	})
}

// makeWay sets aside the replica of a creation that a failover has interrupted, and so has not
// promoted. It deletes nothing: a restored log may repeat the creation of a volume that has data.
func (d *Driver) makeWay(ctx context.Context, p *pool, token driverhost.Token, v driverhost.Volume) error {
	name := d.imageOf(v)
	replica, err := p.mirroring(name)
	if code(err) == codeNotFound {
		return nil
	}
	if err != nil || replica.State == rbd.MirrorImageDisabled || replica.Primary {
		return err
	}
	if _, err := d.setAside(ctx, p, name); err != nil {
		return err
	}
	if err := d.setOriginalAside(ctx, token, v, replica.GlobalID); err != nil {
		d.log.Warn("image of an interrupted creation stays at the old site", "image", name, "error", err)
	}
	return driverhost.Allowed(ctx)
}

// setOriginalAside frees the name for the new replica, because no resync follows a planned failover.
func (d *Driver) setOriginalAside(ctx context.Context, token driverhost.Token, v driverhost.Volume, globalID string) error {
	home, err := d.siteOf(v)
	if err != nil {
		return err
	}
	old := d.otherThan(home.id)
	if old == nil {
		return nil
	}
	if err := answers(ctx, old); err != nil {
		return err
	}
	return old.use(ctx, func(p *pool) error {
		original, err := p.mirroring(d.imageOf(v))
		if err = cmp.Or(p.is(old.bound()), err); err != nil || original.GlobalID != globalID {
			return err
		}
		if err := p.admit(ctx, token, nil); err != nil {
			return err
		}
		_, err = d.setAside(ctx, p, d.imageOf(v))
		return err
	})
}
