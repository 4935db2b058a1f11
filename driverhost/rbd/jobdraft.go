//go:build ceph

package rbd

import (
	"context"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// beginDraft returns the image that takes the new bytes of a volume. An existing one is written in place.
func (d *Driver) beginDraft(ctx context.Context, req driverhost.BlocksJob) (name string, err error) {
	name = d.imageOf(req.Volume)
	err = d.changeNew(ctx, req.Token, req.Volume, func(p *pool) error {
		if p.mayHave(name) {
			return p.with(name, beginRewrite)
		}
		if err := feasible(req.Volume); err != nil {
			return err
		}
		name = incomingPrefix + req.Volume.ID
		return p.create(name, req.Volume.SizeGiB)
	})
	return name, err
}

// PublishBlocks implements [driverhost.Drafter].
func (d *Driver) PublishBlocks(ctx context.Context, req driverhost.BlocksJob) (driverhost.VolumeUpdate, error) {
	name := d.imageOf(req.Volume)
	return driverhost.VolumeUpdate{ProviderID: &name}, d.change(ctx, req.Token, req.Volume, func(p *pool) error {
		if d.forgetJob(req.Job); !p.mayHave(name) {
			if err := p.finishIncoming(ctx, req.Volume, func(i *rbd.Image) error { return p.endWrites(ctx, i) }); err != nil {
				return err
			}
		}
		return p.with(name, func(i *rbd.Image) error { return d.conform(ctx, p, i, req.Volume) })
	})
}

// dropDraft removes the image of a new volume that a job has not published.
func (p *pool) dropDraft(ctx context.Context, req driverhost.BlocksJob) error {
	name := incomingPrefix + req.Volume.ID
	if !req.Draft || !p.mayHave(name) {
		return nil
	}
	return p.remove(ctx, name, forgetWithin)
}
