//go:build ceph

package rbd

import (
	"cmp"
	"context"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// withTokenForCreate is [Driver.withToken] for a call that may create its volume. It also refuses a full
// pool, and frees the volume's name.
func (d *Driver) withTokenForCreate(ctx context.Context, token driverhost.Token, v driverhost.Volume, do func(*pool) error) error {
	return d.withToken(ctx, token, v, func(p *pool) error {
		if err := p.refuseIfFull(siteSpace.blocksData); err != nil {
			return err
		}
		if v.Replicated && v.Status == "creating" {
			if err := d.quarantineStaleReplica(ctx, p, token, v); err != nil {
				return err
			}
		}
		return do(p)
	})
}

// quarantineStaleReplica frees the name of a volume whose creation a failover has interrupted. The
// failover has not promoted its replica. Nothing is deleted, because a restored Raft log may repeat the
// creation of a volume that has data.
func (d *Driver) quarantineStaleReplica(ctx context.Context, p *pool, token driverhost.Token, v driverhost.Volume) error {
	name := d.imageOf(v)
	replica, err := p.readMirrorInfo(name)
	if cephCode(err) == codeNotFound {
		return nil
	}
	if err != nil || replica.State == rbd.MirrorImageDisabled || replica.Primary {
		return err
	}
	if _, err := d.quarantine(ctx, p, name); err != nil {
		return err
	}
	if err := d.quarantineOriginal(ctx, token, v, replica.GlobalID); err != nil {
		d.log.Warn("image of an interrupted creation stays at the old site", "image", name, "error", err)
	}
	return driverhost.Allowed(ctx)
}

// quarantineOriginal frees the name at the old site for the new replica, because no resync follows a
// planned failover.
func (d *Driver) quarantineOriginal(ctx context.Context, token driverhost.Token, v driverhost.Volume, globalID string) error {
	home, err := d.siteOf(v)
	if err != nil {
		return err
	}

	old := d.otherSite(home.id)
	if old == nil {
		return nil
	}
	if err := checkReachable(ctx, old); err != nil {
		return err
	}

	return old.withPool(ctx, func(p *pool) error {
		original, err := p.readMirrorInfo(d.imageOf(v))
		err = cmp.Or(p.checkIdentity(old.boundIdentity()), err)
		if err != nil || original.GlobalID != globalID {
			return err
		}

		if err := p.admitToken(ctx, token, nil); err != nil {
			return err
		}
		_, err = d.quarantine(ctx, p, d.imageOf(v))
		return err
	})
}
