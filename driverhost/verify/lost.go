package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const unreplicated = "written before a forced failover that loses it"

// loss has the results of the checks of unreplicated writes. Failovers are slow, so these checks run no failover
// of their own. They run during the forced failover of keepsMissed, and lossChecks only reports their results.
type loss struct {
	volume string // the volume with the unreplicated write; empty unless the write was made
	third  string // a third site that has received the write, if any

	atOld   error // of the rescue from the former primary
	atThird error // of the rescue from the third site
	refusal error // of the check that an invalid reference is refused
}

func (r *run) lossChecks() []check {
	can := r.driver.Capabilities()
	unseen := skip("no forced failover has lost a write: see the check of a volume that misses a failover")
	r.loss = loss{atOld: unseen, atThird: unseen, refusal: unseen}
	report := func(finding *error) func(context.Context) error {
		return r.targeted(can.Rescue, "rescue", func(context.Context) error { return *finding })
	}
	return []check{
		{"a write that only the old site has is listed and rescued, twice", report(&r.loss.atOld)},
		{"a reference that is not listed is not rescued", report(&r.loss.refusal)},
		{"newer data at a third site survive a forced failover", r.needs(can.Ancestry, "ancestry", report(&r.loss.atThird))},
	}
}

// writeToLose writes to a replicated volume while the target is down.
func (r *run) writeToLose(ctx context.Context) error {
	can := r.driver.Capabilities()
	if !can.Rescue || len(r.volumes) == 0 {
		return nil
	}
	v := &r.volumes[len(r.volumes)-1]
	if err := r.writes(ctx, v, unreplicated); err != nil {
		return err
	}
	r.loss.volume = v.ID

	// If there is a third site, wait until it has received the write.
	targets := r.driver.About().Targets
	i := slices.IndexFunc(targets, func(site string) bool { return site != r.active && site != r.other() })
	if i < 0 || !can.Ancestry {
		r.loss.atThird = skip("needs a second replication target")
		return nil
	}
	r.loss.third = targets[i]
	return r.awaitSync(ctx, r.loss.third)
}

// awaitSync waits until a site has all that was written so far.
func (r *run) awaitSync(ctx context.Context, site string) error {
	since := time.Now()
	return within(ctx, replicaTimeout, func() error {
		stats, err := r.driver.Stats(ctx)
		replicaIsBehind := slices.ContainsFunc(r.ownReplicas(stats), func(replica driverhost.ReplicaStats) bool {
			return replica.BackendID == site && !replica.RecoveryPoint.After(since)
		})
		siteHasSynced := slices.ContainsFunc(stats.Targets, func(t driverhost.TargetStats) bool {
			return t.BackendID == site && t.LastSync.After(since)
		})
		if siteHasSynced && !replicaIsBehind {
			return nil
		}
		return cmp.Or(err, fmt.Errorf("site %q reports no sync since the last write", site))
	})
}

// rescueAtFormerPrimary rescues the unreplicated write from the former primary. It must run before that site is resynchronized.
func (r *run) rescueAtFormerPrimary(ctx context.Context) {
	if r.loss.volume != "" {
		r.loss.atOld = r.rescuesAt(ctx, r.other())
		r.loss.refusal = onScratch(r, r.refusesRescue)(ctx)
	}
}

// rescueAtThirdSite rescues the unreplicated write from the third site, which must replicate the new active site by now.
func (r *run) rescueAtThirdSite(ctx context.Context) {
	if r.loss.third != "" {
		r.loss.atThird = r.rescuesAt(ctx, r.loss.third)
	}
}

// rescuesAt checks that a site lists a copy with the unreplicated write, and still does after its rescue. It
// tries each listed copy of the volume, because earlier failovers may have left some.
func (r *run) rescuesAt(ctx context.Context, site string) error {
	copies, err := r.lostAt(ctx, site)
	if err != nil {
		return err
	}

	err = fmt.Errorf("site %q lists no copy of volume %s, whose last write the active site lacks", site, r.loss.volume)
	for _, lost := range copies {
		rescueCopy := func(ctx context.Context, rescuer driverhost.Rescuer, v *driverhost.Volume) error {
			v.SizeGiB = lost.SizeGiB
			v.Replicated = false // the former primary cannot receive replicas yet
			req := driverhost.RescueRequest{Token: r.token, Volume: *v, BackendID: site, Reference: lost.Reference}
			return r.rescues(ctx, rescuer, v, req)
		}
		err = onScratch(r, rescueCopy)(ctx)
		if err == nil {
			break
		}
	}
	if err != nil {
		return err
	}

	left, err := r.lostAt(ctx, site)
	if err == nil && len(left) < len(copies) {
		err = fmt.Errorf("site %q no longer lists the copy after its rescue", site)
	}
	return err
}

// rescues calls RescueVolume twice, and checks that the new volume has the unreplicated write.
func (r *run) rescues(ctx context.Context, rescuer driverhost.Rescuer, v *driverhost.Volume, req driverhost.RescueRequest) error {
	err := twice(func() error {
		update, err := rescuer.RescueVolume(ctx, req)
		note(v, update)
		return err
	})
	if err != nil {
		return fmt.Errorf("rescue %q: %w", req.Reference, err)
	}
	v.Status = "available"
	return r.holds(ctx, v, unreplicated)
}

// lostAt returns the copies that a site lists of the volume with the lost write. It waits until the
// driver has compared the site.
func (r *run) lostAt(ctx context.Context, site string) (copies []driverhost.LostCopy, err error) {
	rescuer, ok := r.driver.(driverhost.Rescuer)
	if !ok {
		return nil, errors.ErrUnsupported
	}

	readPage := func(after string, limit int) (page []driverhost.LostCopy, err error) {
		err = within(ctx, time.Minute, func() error {
			page, err = rescuer.LostWrites(ctx, driverhost.LostWritesRequest{BackendID: site, After: after, Limit: limit})
			return err
		})
		return page, err
	}
	copies, err = paged(func(c driverhost.LostCopy) string { return c.Reference }, readPage)
	return slices.DeleteFunc(copies, func(c driverhost.LostCopy) bool { return c.StorageID != r.loss.volume }), err
}

// refusesRescue checks that the driver rescues only what it has listed. Besides an unknown reference, it tries
// the names of a live volume, which could belong to another project.
func (r *run) refusesRescue(ctx context.Context, rescuer driverhost.Rescuer, v *driverhost.Volume) error {
	live := r.volumes[0]
	v.SizeGiB = live.SizeGiB
	v.Replicated = false

	for _, req := range []driverhost.RescueRequest{
		{BackendID: r.other(), Reference: "no-such-" + v.ID},
		{BackendID: r.active, Reference: "volume-" + live.ID},
		{BackendID: r.active, Reference: cmp.Or(live.ProviderLocation, live.ID)},
	} {
		req.Token = r.token
		req.Volume = *v
		_, err := rescuer.RescueVolume(ctx, req)
		if err := wantError(err, fs.ErrNotExist); err != nil {
			return fmt.Errorf("reference %q at site %q: %w", req.Reference, req.BackendID, err)
		}
	}
	return nil
}
