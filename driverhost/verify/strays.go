package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	unsettled = "written before the volume is settled"

	// strayTimeout is how long the contract gives a driver to notice a manual promotion or demotion.
	strayTimeout = 45 * time.Second
)

// noStrays returns an error if the driver reports one of the kit's volumes as a stray.
func (r *run) noStrays(ctx context.Context) error {
	stats, err := r.driver.Stats(ctx)
	for _, stray := range stats.Strays {
		if slices.ContainsFunc(r.volumes, func(v driverhost.Volume) bool { return v.StorageID() == stray.StorageID }) {
			return fmt.Errorf("a volume that is open only at site %q is reported as a stray: %+v", r.active, stray)
		}
	}
	return err
}

// checkSettleSound checks that SettleVolume does no harm to a volume that is not a stray.
func (r *run) checkSettleSound(ctx context.Context, v *driverhost.Volume) error {
	if err := errors.Join(r.noStrays(ctx), ifReachable(r.writes(ctx, v, unsettled))); err != nil {
		return err
	}
	return r.settles(ctx, v)
}

// settles calls SettleVolume twice. The volume must keep its data, accept writes, and no longer be a stray.
func (r *run) settles(ctx context.Context, v *driverhost.Volume) error {
	settler, ok := r.driver.(driverhost.Settler)
	if !ok {
		return errors.ErrUnsupported
	}
	req := driverhost.VolumeRequest{Token: r.token, Volume: *v}
	req.Volume.Site = r.active
	if err := twice(func() error { return settler.SettleVolume(ctx, req) }); err != nil {
		return fmt.Errorf("settle: %w", err)
	}
	if err := ifReachable(errors.Join(r.holds(ctx, v, unsettled), r.writes(ctx, v, created))); err != nil {
		return fmt.Errorf("after it was settled: %w", err)
	}
	return within(ctx, strayTimeout, func() error { return r.noStrays(ctx) })
}

// checkSettleStray demotes a volume with the lab program. The driver must report it as a stray, refuse
// to connect it, and make it writable again in SettleVolume.
func (r *run) checkSettleStray(ctx context.Context, v *driverhost.Volume) error {
	if err := r.writes(ctx, v, unsettled); err != nil {
		return err
	}
	if _, err := r.Lab.run(ctx, nil, nil, "close", r.active, v.ID); err != nil {
		return err
	}

	err := within(ctx, strayTimeout, func() error {
		stats, err := r.driver.Stats(ctx)
		if slices.Contains(stats.Strays, driverhost.Stray{StorageID: v.ID}) {
			return nil
		}
		return cmp.Or(err, fmt.Errorf("volume %s has been open at no site for %v, and the strays are %+v",
			v.ID, strayTimeout, stats.Strays))
	})
	return errors.Join(err, r.refusesConnection(ctx, v), r.settles(ctx, v))
}

func (r *run) refusesConnection(ctx context.Context, v *driverhost.Volume) error {
	if !r.driver.Capabilities().Connect {
		return nil
	}
	req := r.connection(v)
	if _, err := r.initialize(ctx, &req); err == nil {
		return errors.Join(errors.New("a server is connected to a copy that accepts no writes"), r.driver.TerminateConnection(ctx, req))
	}
	return nil
}
