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

// loss is what the kit has seen of a write that the forced failover of keepsMissed loses. Failovers
// are slow, so the checks of lost writes share that one, and report afterwards.
type loss struct {
	volume string // empty unless the write was made
	third  string // a site that got the write

	atOld, atThird, refusal error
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
	targets := r.driver.About().Targets
	i := slices.IndexFunc(targets, func(site string) bool { return site != r.active && site != r.other() })
	if i < 0 || !can.Ancestry {
		r.loss.atThird = skip("needs a second replication target")
		return nil
	}
	r.loss.third = targets[i]
	return r.synced(ctx, r.loss.third)
}

// synced waits until a site has all that was written so far.
func (r *run) synced(ctx context.Context, site string) error {
	since := time.Now()
	return within(ctx, replicaPatience, func() error {
		stats, err := r.driver.Stats(ctx)
		behind := slices.ContainsFunc(r.ownReplicas(stats), func(replica driverhost.ReplicaStats) bool {
			return replica.BackendID == site && !replica.RecoveryPoint.After(since)
		})
		if !behind && slices.ContainsFunc(stats.Targets, func(t driverhost.TargetStats) bool { return t.BackendID == site && t.LastSync.After(since) }) {
			return nil
		}
		return cmp.Or(err, fmt.Errorf("site %q reports no sync since the last write", site))
	})
}

// seekAtOld looks for the lost write at the old site, which no resync may have touched yet.
func (r *run) seekAtOld(ctx context.Context) {
	if r.loss.volume != "" {
		r.loss.atOld = r.rescuesAt(ctx, r.other())
		r.loss.refusal = onScratch(r, r.refusesRescue)(ctx)
	}
}

// seekAtThird looks for the lost write at the third site, which must follow the new one by now.
func (r *run) seekAtThird(ctx context.Context) {
	if r.loss.third != "" {
		r.loss.atThird = r.rescuesAt(ctx, r.loss.third)
	}
}

// rescuesAt tries each listed copy of the volume, because earlier failovers may have left some.
func (r *run) rescuesAt(ctx context.Context, site string) error {
	copies, err := r.lostAt(ctx, site)
	if err != nil {
		return err
	}

	err = fmt.Errorf("site %q lists no copy of volume %s, whose last write the active site lacks", site, r.loss.volume)
	for _, lost := range copies {
		err = onScratch(r, func(ctx context.Context, rescuer driverhost.Rescuer, v *driverhost.Volume) error {
			v.SizeGiB, v.Replicated = lost.SizeGiB, false // the old site cannot follow yet
			return r.rescues(ctx, rescuer, v, driverhost.RescueRequest{Token: r.token, Volume: *v, BackendID: site, Reference: lost.Reference})
		})(ctx)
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

func (r *run) rescues(ctx context.Context, rescuer driverhost.Rescuer, v *driverhost.Volume, req driverhost.RescueRequest) error {
	if err := twice(func() error {
		update, err := rescuer.RescueVolume(ctx, req)
		note(v, update)
		return err
	}); err != nil {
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
	copies, err = paged(func(c driverhost.LostCopy) string { return c.Reference }, func(after string, limit int) (page []driverhost.LostCopy, err error) {
		err = within(ctx, time.Minute, func() error {
			page, err = rescuer.LostWrites(ctx, driverhost.LostWritesRequest{BackendID: site, After: after, Limit: limit})
			return err
		})
		return page, err
	})
	return slices.DeleteFunc(copies, func(c driverhost.LostCopy) bool { return c.StorageID != r.loss.volume }), err
}

// refusesRescue also tries the names of a volume in use, which may be another project's.
func (r *run) refusesRescue(ctx context.Context, rescuer driverhost.Rescuer, v *driverhost.Volume) error {
	live := r.volumes[0]
	v.SizeGiB, v.Replicated = live.SizeGiB, false
	for _, req := range []driverhost.RescueRequest{
		{BackendID: r.other(), Reference: "no-such-" + v.ID},
		{BackendID: r.active, Reference: "volume-" + live.ID},
		{BackendID: r.active, Reference: cmp.Or(live.ProviderLocation, live.ID)},
	} {
		req.Token, req.Volume = r.token, *v
		_, err := rescuer.RescueVolume(ctx, req)
		if err := wantError(err, fs.ErrNotExist); err != nil {
			return fmt.Errorf("reference %q at site %q: %w", req.Reference, req.BackendID, err)
		}
	}
	return nil
}
