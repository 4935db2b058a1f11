package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const undamaged = "written before its replica was damaged"

// extraChecks are the checks that run only if the lab program offers an extra by name. They need further
// commands of that program, or failovers of their own.
func (r *run) extraChecks() []check {
	can := r.driver.Capabilities()
	return []check{
		{
			"a volume that was closed by hand is reported, not connected, and settled",
			r.targeted(can.Settle, "settle", r.extra("close", r.withFirst(r.checkSettleStray))),
		},
		{
			"a planned failover mends a damaged replica, or refuses",
			r.targeted(can.Ancestry && can.Demote, "ancestry and demote", r.extra("damage", r.withFirst(r.checkDamagedReplica))),
		},
		{
			"verification finds a damaged replica, and repairs it",
			r.targeted(can.Verify, "verify", r.extra("damage", r.withFirst(r.verifiesReplica))),
		},
		{
			"the measurement has a group that is at another site",
			r.targeted(can.Groups && can.Demote, "groups and demote", r.extra("groups", r.measuresGroup)),
		},
	}
}

// extra returns a check that is skipped without the named extra, and that starts with healthy replication.
func (r *run) extra(name string, run func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if !r.Lab.offers(ctx, name) {
			return skip("needs a lab program with the extra %q", name)
		}
		if err := r.ensureReplication(ctx); err != nil {
			return err
		}
		return run(ctx)
	}
}

// ensureReplication reprotects the other site if the driver can, and waits until replication works.
func (r *run) ensureReplication(ctx context.Context) error {
	if r.driver.Capabilities().Reprotect {
		if err := r.reprotects(ctx); err != nil {
			return err
		}
	}
	return r.followed(ctx)
}

// checkDamagedReplica makes a switchover to a damaged replica. The driver must repair the replica, or refuse.
// In both cases the volume keeps its data, and ends up at the site where it began.
func (r *run) checkDamagedReplica(ctx context.Context, v *driverhost.Volume) error {
	if err := errors.Join(r.writes(ctx, v, undamaged), r.awaitSync(ctx, r.other())); err != nil {
		return err
	}
	if _, err := r.Lab.run(ctx, nil, nil, "damage", r.other(), v.ID); err != nil {
		return err
	}

	req, err := r.request(ctx)
	if err != nil {
		return err
	}
	req.Volumes[0].Suspect = true
	err = r.switchOver(ctx, req)

	// After a refusal, promote the original site again, as an agent would.
	if errors.Is(err, driverhost.ErrUnableToFailOver) || errors.Is(err, driverhost.ErrNotBegun) {
		original := req.From
		req.From = req.Target
		req.Target = original
		req.Identity = r.identified[original]
		req.Volumes[0].Suspect = false
		return errors.Join(r.promote(ctx, req), r.arrive(ctx, req, undamaged))
	}
	if err != nil {
		return err
	}
	return errors.Join(r.arrive(ctx, req, undamaged), r.failsBack(ctx))
}

// switchOver makes the calls of a planned failover. For an agent, a failed demotion is a refusal.
func (r *run) switchOver(ctx context.Context, req driverhost.FailoverRequest) error {
	req.Planned = true
	if err := r.driver.Demote(ctx, demotion(req, req.Token)); err != nil {
		return fmt.Errorf("%w: demote: %w", driverhost.ErrUnableToFailOver, err)
	}
	return r.promote(ctx, req)
}

func (r *run) failsBack(ctx context.Context) error {
	req, err := r.request(ctx)
	if err := errors.Join(err, r.ensureReplication(ctx)); err != nil {
		return err
	}
	if err := r.switchOver(ctx, req); err != nil {
		return err
	}
	return r.arrive(ctx, req, "")
}

// measuresGroup fails over only a new group, and checks that the driver's statistics report it at its new site.
// The group's volume stays there until the final clean-up.
func (r *run) measuresGroup(ctx context.Context) error {
	v := r.newVolume(1)
	v.Group = uuid.NewString()
	v.Site = r.active
	req, err := r.request(ctx)
	if err := errors.Join(err, r.create(ctx, &v), r.awaitSync(ctx, req.Target)); err != nil {
		return err
	}

	req.Group = v.Group
	req.Volumes = []driverhost.Volume{v}
	req.Groups = []driverhost.GroupMove{{ID: v.Group, From: req.From, Target: req.Target}}
	if err := r.switchOver(ctx, req); err != nil {
		return err
	}

	// Tell the driver about the switch. The group's volume is the one that was created last.
	r.token = req.Token
	r.groups = &driverhost.GroupSites{v.Group: req.Target}
	r.volumes[len(r.volumes)-1].Site = req.Target
	if err := r.switched(ctx); err != nil {
		return err
	}

	// The cluster's active site is now the group's replication target.
	stats, err := r.driver.Stats(ctx)
	isGroupsTarget := func(t driverhost.TargetStats) bool { return t.Group == v.Group && t.BackendID == r.active }
	if slices.ContainsFunc(stats.Groups, isGroupsTarget) {
		return r.followed(ctx) // until then, the old copy counts as a volume of the active site
	}
	return cmp.Or(err, fmt.Errorf("site %q must follow group %s, and the measurement of groups is %+v", r.active, v.Group, stats.Groups))
}
