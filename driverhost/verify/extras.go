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

// extraChecks are the checks that a lab program must ask for. They need more of it, or failovers
// of their own.
func (r *run) extraChecks() []check {
	can := r.driver.Capabilities()
	return []check{
		{"a volume that was closed by hand is reported, not connected, and settled", r.targeted(can.Settle, "settle", r.extra("close", r.withFirst(r.settlesStray)))},
		{"a planned failover mends a damaged replica, or refuses", r.targeted(can.Ancestry && can.Demote, "ancestry and demote", r.extra("damage", r.withFirst(r.mends)))},
		{"verification finds a damaged replica, and repairs it", r.targeted(can.Verify, "verify", r.extra("damage", r.withFirst(r.verifiesReplica)))},
		{"the measurement has a group that is at another site", r.targeted(can.Groups && can.Demote, "groups and demote", r.extra("groups", r.measuresGroup))},
	}
}

func (r *run) extra(name string, run func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if !r.Lab.offers(ctx, name) {
			return skip("needs a lab program with the extra %q", name)
		}
		if err := r.protected(ctx); err != nil {
			return err
		}
		return run(ctx)
	}
}

// protected makes the other site follow.
func (r *run) protected(ctx context.Context) error {
	if r.driver.Capabilities().Reprotect {
		if err := r.reprotects(ctx); err != nil {
			return err
		}
	}
	return r.followed(ctx)
}

// mends fails over to a damaged replica, and back unless the driver refuses.
func (r *run) mends(ctx context.Context, v *driverhost.Volume) error {
	if err := errors.Join(r.writes(ctx, v, undamaged), r.synced(ctx, r.other())); err != nil {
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
	if err := r.switchOver(ctx, req); errors.Is(err, driverhost.ErrUnableToFailOver) || errors.Is(err, driverhost.ErrNotBegun) {
		req.From, req.Target, req.Identity, req.Volumes[0].Suspect = req.Target, req.From, r.identified[req.From], false
		return errors.Join(r.promote(ctx, req), r.arrive(ctx, req, undamaged))
	} else if err != nil {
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
	if err := errors.Join(err, r.protected(ctx)); err != nil {
		return err
	}
	if err := r.switchOver(ctx, req); err != nil {
		return err
	}
	return r.arrive(ctx, req, "")
}

// measuresGroup fails a new group over alone. Its volume is deleted there, with all others.
func (r *run) measuresGroup(ctx context.Context) error {
	v := r.newVolume(1)
	v.Group, v.Site = uuid.NewString(), r.active
	req, err := r.request(ctx)
	if err := errors.Join(err, r.create(ctx, &v), r.synced(ctx, req.Target)); err != nil {
		return err
	}

	req.Group, req.Volumes = v.Group, []driverhost.Volume{v}
	req.Groups = []driverhost.GroupMove{{ID: v.Group, From: req.From, Target: req.Target}}
	if err := r.switchOver(ctx, req); err != nil {
		return err
	}

	r.token, r.groups, r.volumes[len(r.volumes)-1].Site = req.Token, &driverhost.GroupSites{v.Group: req.Target}, req.Target
	if err := r.switched(ctx); err != nil {
		return err
	}

	stats, err := r.driver.Stats(ctx)
	if slices.ContainsFunc(stats.Groups, func(t driverhost.TargetStats) bool { return t.Group == v.Group && t.BackendID == r.active }) {
		return r.followed(ctx) // until then, the old copy counts as a volume of the active site
	}
	return cmp.Or(err, fmt.Errorf("site %q must follow group %s, and the measurement of groups is %+v", r.active, v.Group, stats.Groups))
}
