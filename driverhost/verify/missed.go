package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const onlyHere = "written while the target was down"

// keepsMissed has a volume miss a forced failover. Its only copy must outlive the resync of its
// site, and be the volume again after a failback.
func (r *run) keepsMissed(ctx context.Context) error {
	v := r.newVolume(1)
	if err := r.miss(ctx, &v); err != nil {
		return err
	}

	v.Missed, v.Site = true, r.other()
	if err := r.recovers(ctx, &v); err != nil {
		return err
	}

	// Fail back to the site that has the volume's only copy.
	req, err := r.request(ctx)
	if err != nil {
		return err
	}
	req.Planned = r.driver.Capabilities().Demote
	if req.Planned {
		if err := r.driver.Demote(ctx, demotion(req, req.Token)); err != nil {
			return fmt.Errorf("demote: %w", err)
		}
	}

	req.Volumes = append(req.Volumes, v)
	v.Missed, v.Site = false, ""
	r.volumes = slices.Insert(r.volumes, 0, v)
	if err := r.promote(ctx, req); err != nil {
		r.volumes = r.volumes[1:]
		return errors.Join(fmt.Errorf("the resync or the failback has lost the volume: %w", err), r.arrive(ctx, req, ""))
	}
	return r.arrive(ctx, req, onlyHere)
}

// recovers makes all sites follow again. It looks for the lost write at each as late as the contract
// keeps it there.
func (r *run) recovers(ctx context.Context, missed *driverhost.Volume) error {
	resyncs := r.driver.Capabilities().Reprotect
	if resyncs {
		if err := r.reprotectsBeside(ctx, []driverhost.Volume{*missed}, r.seekAtOld); err != nil {
			return err
		}
	}
	if err := r.followed(ctx); err != nil {
		return err
	}
	if !resyncs {
		r.seekAtOld(ctx)
	}
	r.seekAtThird(ctx)
	return nil
}

// miss creates a volume while the target is down, and fails over while the old site is. Both
// are up again afterwards.
func (r *run) miss(ctx context.Context, v *driverhost.Volume) error {
	if err := r.followed(ctx); err != nil {
		return err
	}

	targetUp, err := r.Lab.interrupt(ctx, r.other())
	if err != nil {
		return err
	}
	err = r.create(ctx, v)
	if err == nil {
		r.volumes = r.volumes[:len(r.volumes)-1] // it cannot follow
		err = errors.Join(r.writes(ctx, v, onlyHere), r.writeToLose(ctx))
	}
	if err != nil {
		return errors.Join(err, targetUp())
	}

	// Interrupt the active site before the target returns, so that the volume cannot be replicated.
	oldUp, err := r.Lab.interrupt(ctx, r.active)
	if err != nil {
		return errors.Join(err, targetUp())
	}
	err = targetUp()
	if err == nil {
		err = r.flees(ctx)
	}
	return errors.Join(err, oldUp())
}

// finds asks for a volume that exists, as a record that is out of date, and for one that does not.
func (r *run) finds(ctx context.Context, v *driverhost.Volume) error {
	finder, ok := r.driver.(driverhost.Finder)
	if !ok {
		return errors.New("the driver has the capability find, but no method Find")
	}

	old, absent := *v, r.newVolume(1)
	old.Site, old.SizeGiB, old.ProviderLocation, absent.Site = r.active, v.SizeGiB+1, "", r.active
	res, err := finder.Find(ctx, driverhost.FindRequest{ActiveBackendID: r.active, Volumes: []driverhost.Volume{old, absent}})
	if err != nil {
		return err
	}

	found := map[string]driverhost.FoundVolume{}
	for _, one := range res.Volumes {
		found[one.ID] = one
	}
	is := found[v.ID]
	set(&old.ProviderLocation, is.ProviderLocation)

	switch {
	case found[absent.ID].Site != "":
		return fmt.Errorf("a volume that was never created is found at site %q", found[absent.ID].Site)
	case is.Site != r.active || is.Closed:
		return fmt.Errorf("a volume that is open at site %q is found at %q, closed: %t", r.active, is.Site, is.Closed)
	case is.SizeGiB != 0 && is.SizeGiB != v.SizeGiB:
		return fmt.Errorf("a volume of %d GiB is found with %d", v.SizeGiB, is.SizeGiB)
	case old.ProviderLocation != v.ProviderLocation:
		return fmt.Errorf("a volume at %q is found at %q", v.ProviderLocation, old.ProviderLocation)
	}
	return nil
}
