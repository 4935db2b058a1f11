package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const unreplicatedData = "written while the target was down"

// keepsMissed checks a volume that had no replica at the time of a forced failover. Its only copy must
// survive the resync of the former primary, and be usable again after a failback.
func (r *run) keepsMissed(ctx context.Context) error {
	v := r.newVolume(1)
	if err := r.createMissedVolume(ctx, &v); err != nil {
		return err
	}

	// The volume stayed at the former primary.
	v.Missed = true
	v.Site = r.other()
	if err := r.resumeReplication(ctx, &v); err != nil {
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

	// The request lists the volume as missed. The run's own list has it as an ordinary volume again, and in
	// first place, because arrive checks the data of the first volume.
	req.Volumes = append(req.Volumes, v)
	v.Missed = false
	v.Site = ""
	r.volumes = slices.Insert(r.volumes, 0, v)
	if err := r.promote(ctx, req); err != nil {
		r.volumes = r.volumes[1:]
		lostErr := fmt.Errorf("the resync or the failback has lost the volume: %w", err)
		arriveErr := r.arrive(ctx, req, "") // complete the failback without the volume, for the later checks
		return errors.Join(lostErr, arriveErr)
	}
	return r.arrive(ctx, req, unreplicatedData)
}

// resumeReplication waits until all sites replicate again. It looks for the unreplicated write at each
// site at the last moment at which the driver contract still guarantees that the write is there.
func (r *run) resumeReplication(ctx context.Context, missed *driverhost.Volume) error {
	resyncs := r.driver.Capabilities().Reprotect
	if resyncs {
		if err := r.reprotectsBeside(ctx, []driverhost.Volume{*missed}, r.rescueAtFormerPrimary); err != nil {
			return err
		}
	}
	if err := r.followed(ctx); err != nil {
		return err
	}
	if !resyncs {
		r.rescueAtFormerPrimary(ctx)
	}
	r.rescueAtThirdSite(ctx)
	return nil
}

// createMissedVolume creates a volume while the target is down, and then fails over while the active site
// is down. Both sites are up again afterwards.
func (r *run) createMissedVolume(ctx context.Context, v *driverhost.Volume) error {
	if err := r.followed(ctx); err != nil {
		return err
	}

	restoreTarget, err := r.Lab.interrupt(ctx, r.other())
	if err != nil {
		return err
	}
	err = r.create(ctx, v)
	if err == nil {
		r.volumes = r.volumes[:len(r.volumes)-1] // create has listed the volume, but it cannot fail over
		writeErr := r.writes(ctx, v, unreplicatedData)
		lostWriteErr := r.writeToLose(ctx)
		err = errors.Join(writeErr, lostWriteErr)
	}
	if err != nil {
		return errors.Join(err, restoreTarget())
	}

	// Interrupt the active site before the target returns, so that the volume cannot be replicated.
	restoreFormerPrimary, err := r.Lab.interrupt(ctx, r.active)
	if err != nil {
		return errors.Join(err, restoreTarget())
	}
	err = restoreTarget()
	if err == nil {
		err = r.failOverDuringOutage(ctx)
	}
	return errors.Join(err, restoreFormerPrimary())
}

// finds checks Find with two records: an outdated record of an existing volume, and a volume that was never created.
func (r *run) finds(ctx context.Context, v *driverhost.Volume) error {
	finder, ok := r.driver.(driverhost.Finder)
	if !ok {
		return errors.New("the driver has the capability find, but no method Find")
	}

	// The outdated record has the wrong size and no location, which the driver's answer must correct.
	outdated := *v
	outdated.Site = r.active
	outdated.SizeGiB = v.SizeGiB + 1
	outdated.ProviderLocation = ""

	absent := r.newVolume(1)
	absent.Site = r.active

	res, err := finder.Find(ctx, driverhost.FindRequest{ActiveBackendID: r.active, Volumes: []driverhost.Volume{outdated, absent}})
	if err != nil {
		return err
	}

	found := map[string]driverhost.FoundVolume{}
	for _, one := range res.Volumes {
		found[one.ID] = one
	}
	got := found[v.ID]
	set(&outdated.ProviderLocation, got.ProviderLocation)

	switch {
	case found[absent.ID].Site != "":
		return fmt.Errorf("a volume that was never created is found at site %q", found[absent.ID].Site)
	case got.Site != r.active || got.Closed:
		return fmt.Errorf("a volume that is open at site %q is found at %q, closed: %t", r.active, got.Site, got.Closed)
	case got.SizeGiB != 0 && got.SizeGiB != v.SizeGiB:
		return fmt.Errorf("a volume of %d GiB is found with %d", v.SizeGiB, got.SizeGiB)
	case outdated.ProviderLocation != v.ProviderLocation:
		return fmt.Errorf("a volume at %q is found at %q", v.ProviderLocation, outdated.ProviderLocation)
	}
	return nil
}
