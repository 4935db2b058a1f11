//go:build ceph

package rbd

import (
	"context"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// beginDraft returns the image that takes the new bytes of a volume. An existing one is written in place.
func (d *Driver) beginDraft(ctx context.Context, req driverhost.BlocksJob) (name string, err error) {
	ctx = allowLockBreaking(ctx)
	name = d.imageOf(req.Volume)
	err = d.withTokenForCreate(ctx, req.Token, req.Volume, func(p *pool) error {
		if p.mayExist(name) {
			return p.withImage(name, beginRewrite)
		}
		if err := checkSupported(req.Volume); err != nil {
			return err
		}
		name = incomingPrefix + req.Volume.ID
		return p.createImage(name, req.Volume.SizeGiB)
	})
	return name, err
}

// PublishBlocks implements [driverhost.Drafter].
func (d *Driver) PublishBlocks(ctx context.Context, req driverhost.BlocksJob) (driverhost.VolumeUpdate, error) {
	ctx = allowLockBreaking(ctx)
	name := d.imageOf(req.Volume)
	err := d.withToken(ctx, req.Token, req.Volume, func(p *pool) error {
		d.forgetJob(req.Job)
		if !p.mayExist(name) {
			endWrites := func(i *rbd.Image) error { return p.endWrites(ctx, i) }
			if err := p.finishIncoming(ctx, req.Volume, endWrites); err != nil {
				return err
			}
		}
		return p.withImage(name, func(i *rbd.Image) error { return d.applyVolumeType(ctx, p, i, req.Volume) })
	})
	return driverhost.VolumeUpdate{ProviderID: &name}, err
}

// dropDraft removes the image of a new volume that a job has not published.
func (p *pool) dropDraft(ctx context.Context, req driverhost.BlocksJob) error {
	name := incomingPrefix + req.Volume.ID
	if !req.Draft || !p.mayExist(name) {
		return nil
	}
	return p.removeImage(ctx, name, deadClientTimeout)
}
