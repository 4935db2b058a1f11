package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// failoverChecks are the checks of failovers and of the sites that they leave. The primary
// is lost, because a driver may be tempted to need it for its start.
func (r *run) failoverChecks() []check {
	can := r.driver.Capabilities()
	needsFailover := func(run func(context.Context) error) func(context.Context) error {
		return r.targeted(can.Failover && can.ActiveActive, "failover and active_active", run)
	}
	reprotectCheck := func(after string) check {
		return check{"the old site is closed and follows again after " + after, r.targeted(can.Reprotect, "reprotect", r.reprotects)}
	}

	return []check{
		{"the driver is told the active site, twice", needsFailover(r.announceActiveSite)},
		{"an unknown target is refused, and the active site still works", needsFailover(r.withFirst(r.refusesTarget))},
		{"a planned failover loses nothing", r.targeted(can.Demote, "demote", r.withFirst(r.checkPlannedFailover))},
		{"a call with an older token is refused", needsFailover(r.refusesOldToken)},
		reprotectCheck("a planned failover"),
		{"the last owner of a volume is found at the active site", r.needs(can.Owners, "owners", r.findsOwner)},
		{
			"sound storage has no strays, and settling a volume harms nothing",
			r.targeted(can.Settle, "settle", r.withFirst(r.checkSettleSound)),
		},
		{"a forced failover survives the death of its process", needsFailover(r.killed)},
		reprotectCheck("a forced failover"),
		{"the driver opens and fails over while the active site is down", needsFailover(r.checkActiveSiteOutage)},
		reprotectCheck("an outage"),
		{"10,000 volumes that the storage lacks do not end a failover", needsFailover(r.lacksVolumes)},
		reprotectCheck("a failover with missing volumes"),
		{"a volume that misses a failover survives the resync, and returns with a failback", needsFailover(r.keepsMissed)},
		{"volumes are found where they are", r.needs(can.Find, "find", r.withFirst(r.finds))},
	}
}

// targeted returns a check that is also skipped without a target.
func (r *run) targeted(can bool, capability string, run func(context.Context) error) func(context.Context) error {
	if r.Target == "" {
		return func(context.Context) error { return skip("no target to fail over to") }
	}
	return r.needs(can, capability, run)
}

// other returns the site that is not active.
func (r *run) other() string {
	if r.active == r.Target {
		return primary
	}
	return r.Target
}

// announceActiveSite tells the driver which site is active. It calls twice, because the call must be idempotent.
func (r *run) announceActiveSite(ctx context.Context) error {
	identities, err := r.identities(ctx)
	if err != nil {
		return err
	}
	return twice(func() error {
		return r.driver.FailoverCompleted(ctx, driverhost.FailoverCompletedRequest{
			Token: r.token, ActiveBackendID: r.active, Identity: identities[r.active], Groups: r.groups,
		})
	})
}

// request returns a failover of all volumes to the other site, with the token of the next
// epoch.
func (r *run) request(ctx context.Context) (driverhost.FailoverRequest, error) {
	identities, err := r.identities(ctx)
	return driverhost.FailoverRequest{
		Token: driverhost.Token{Epoch: r.token.Epoch + 1, Claim: r.token.Claim + 1}, ID: uuid.NewString(),
		From: r.active, Target: r.other(), Volumes: slices.Clone(r.volumes), Identity: identities[r.other()],
	}, err
}

// promote makes the call of a failover and looks at its result. Each volume must follow.
func (r *run) promote(ctx context.Context, req driverhost.FailoverRequest) error {
	begin := time.Now()
	res, err := r.driver.Failover(ctx, req)
	if err != nil {
		return err
	}
	r.took = time.Since(begin)
	for _, v := range res.Volumes {
		i := slices.IndexFunc(r.volumes, func(o driverhost.Volume) bool { return o.ID == v.VolumeID })
		switch {
		case i < 0:
		case v.Failed:
			return fmt.Errorf("volume %s did not follow: %s", v.VolumeID, v.Error)
		default:
			r.keep(&r.volumes[i], v.VolumeUpdate)
		}
	}
	return nil
}

// switched tells the driver of a switch.
func (r *run) switched(ctx context.Context) error {
	err := r.announceActiveSite(ctx)
	if errors.Is(err, driverhost.ErrDriverLost) { // a driver may switch by ending: the agent opens the next one at the new site
		err = r.reopen(ctx)
		if err == nil {
			err = r.announceActiveSite(ctx)
		}
	}
	if err != nil {
		return fmt.Errorf("told the new site: %w", err)
	}
	return nil
}

// arrive ends a failover as a committed switch would: the driver is told, and every volume
// must have its data and accept new data.
func (r *run) arrive(ctx context.Context, req driverhost.FailoverRequest, before string) error {
	r.active, r.token = req.Target, req.Token
	if err := r.switched(ctx); err != nil {
		return err
	}

	if len(r.volumes) > 0 && before != "" {
		if err := ifReachable(r.holds(ctx, &r.volumes[0], before)); err != nil {
			return err
		}
	}

	// Write to every volume at the new site.
	errs := make([]error, len(r.volumes))
	turns := make(chan struct{}, 4) // more would only keep a small machine from its other work
	var servers sync.WaitGroup
	for i := range r.volumes {
		servers.Go(func() {
			turns <- struct{}{}
			defer func() { <-turns }()
			v := &r.volumes[i]
			if err := ifReachable(r.writes(ctx, v, "at "+r.active+", epoch "+fmt.Sprint(r.token.Epoch))); err != nil {
				errs[i] = fmt.Errorf("volume %s after the failover: %w", v.ID, err)
			}
		})
	}
	servers.Wait()
	return errors.Join(errs...)
}

func (r *run) refusesTarget(ctx context.Context, v *driverhost.Volume) error {
	req, err := r.request(ctx)
	if err != nil {
		return err
	}
	req.Target, req.Identity = "no-such-site", ""
	_, err = r.driver.Failover(ctx, req)
	if err := wantError(err, driverhost.ErrInvalidReplicationTarget); err != nil {
		return err
	}
	return ifReachable(r.writes(ctx, v, created))
}

// ifReachable drops the error of a volume whose data is out of reach without a lab program.
func ifReachable(err error) error {
	if _, skipped := errors.AsType[*skipError](err); skipped {
		return nil
	}
	return err
}

// checkPlannedFailover makes a switchover, and checks that the last write before it reaches the new site.
func (r *run) checkPlannedFailover(ctx context.Context, v *driverhost.Volume) error {
	req, err := r.request(ctx)
	if err != nil {
		return err
	}
	req.Planned = true
	if err := r.prepares(ctx, req); err != nil {
		return fmt.Errorf("prepare: %w", err)
	}

	const last = "written right before a planned failover"
	if err := ifReachable(r.writes(ctx, v, last)); err != nil {
		return err
	}
	if err := r.followed(ctx); err != nil {
		return err
	}

	if err := twice(func() error { return r.driver.Demote(ctx, demotion(req, req.Token)) }); err != nil {
		return fmt.Errorf("demote: %w", err)
	}
	if err := r.closed(ctx, req.From); err != nil {
		return fmt.Errorf("demote: %w", err)
	}

	if err := twice(func() error { return r.promote(ctx, req) }); err != nil {
		return err
	}
	return r.arrive(ctx, req, last)
}

func demotion(req driverhost.FailoverRequest, token driverhost.Token) driverhost.DemoteRequest {
	return driverhost.DemoteRequest{Token: token, ID: req.ID, From: req.From, Target: req.Target, Volumes: req.Volumes, Group: req.Group, Groups: req.Groups}
}

// prepares returns an error if a preparation closes the active site, or raises its token. Like an
// agent, it ends the call soon, and accepts that it fails.
func (r *run) prepares(ctx context.Context, req driverhost.FailoverRequest) error {
	preparer, ok := r.driver.(driverhost.Preparer)
	if !ok || !r.driver.Capabilities().Prepare {
		return nil
	}
	before, err := r.inUse(ctx, req.From)
	if err != nil {
		return err
	}
	short, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	err = preparer.Prepare(short, demotion(req, r.token))
	if errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	after, err := r.inUse(ctx, req.From)
	if err == nil && before && !after {
		err = fmt.Errorf("the driver no longer reports site %q as in use", req.From)
	}
	return errors.Join(err, r.announceActiveSite(ctx))
}

// closed returns an error if the driver still reports a site as in use.
func (r *run) closed(ctx context.Context, site string) error {
	open, err := r.inUse(ctx, site)
	if open {
		return fmt.Errorf("the call has succeeded, but the driver still reports site %q as in use", site)
	}
	return err
}

func (r *run) inUse(ctx context.Context, site string) (bool, error) {
	reports, err := r.driver.Sites(ctx)
	return slices.ContainsFunc(reports, func(s driverhost.SiteReport) bool { return s.BackendID == site && s.InUse }), err
}

// followed waits until all replication targets follow the active site and its groups. A driver that leaves
// replication to the storage may never know that.
func (r *run) followed(ctx context.Context) error {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	knows := r.driver.Capabilities().Reprotect

	for {
		stats, err := r.driver.Stats(ctx)
		all := slices.Concat(stats.Targets, stats.Groups)
		behind := slices.IndexFunc(all, func(t driverhost.TargetStats) bool { return !t.Healthy && (knows || !t.Unknown) })
		for _, replica := range r.ownReplicas(stats) {
			if err == nil && replica.State == driverhost.ReplicaBroken {
				err = fmt.Errorf("the replica of volume %s at site %q is broken: %s", replica.StorageID, replica.BackendID, replica.Error)
			}
		}
		if err == nil && behind < 0 {
			return nil
		}

		select {
		case <-ticker.C:
		case <-ctx.Done():
			if err == nil {
				err = fmt.Errorf("site %q does not follow: %s", all[behind].BackendID, all[behind].Error)
			}
			return err
		}
	}
}

// ownReplicas returns the replicas of the replicated volumes that this run has created.
func (r *run) ownReplicas(stats driverhost.Stats) []driverhost.ReplicaStats {
	return slices.DeleteFunc(slices.Clone(stats.Replicas), func(replica driverhost.ReplicaStats) bool {
		return !slices.ContainsFunc(r.volumes, func(v driverhost.Volume) bool { return v.Replicated && v.StorageID() == replica.StorageID })
	})
}

func (r *run) refusesOldToken(ctx context.Context) error {
	v := r.newVolume(1)
	_, err := r.driver.CreateVolume(ctx, driverhost.VolumeRequest{Token: driverhost.Token{Epoch: r.token.Epoch - 1, Claim: 1}, Volume: v})
	if err == nil {
		if err := r.driver.DeleteVolume(ctx, driverhost.VolumeRequest{Token: r.token, Volume: v}); err != nil {
			return err
		}
		return skip("the storage does not remember tokens, so only the lease stops a member that is behind")
	}
	return wantError(err, driverhost.ErrFenced)
}

func (r *run) lacksVolumes(ctx context.Context) error {
	const (
		many     = 10_000
		patience = time.Minute
	)
	req, err := r.request(ctx)
	if err != nil {
		return err
	}
	for range many {
		req.Volumes = append(req.Volumes, r.newVolume(1))
	}
	if err := r.promote(ctx, req); err != nil {
		return err
	}
	if r.took > patience {
		return fmt.Errorf("volumes that the storage lacks delay those that it has: the failover took %v, more than %v", r.took.Round(time.Second), patience)
	}
	return r.arrive(ctx, req, "")
}

// killed fails over by force, and kills the process when about half of the time has passed
// that the last failover took. The process after it must complete the failover.
func (r *run) killed(ctx context.Context) error {
	req, err := r.request(ctx)
	if err != nil {
		return err
	}

	kill := time.AfterFunc(r.took/2, r.driver.Kill)
	err = r.promote(ctx, req)
	kill.Stop()
	r.driver.Kill() // the call may have been faster; its answer is then lost
	<-r.driver.Lost()
	if err != nil && !errors.Is(err, driverhost.ErrDriverLost) {
		return err
	}

	// Repeat the failover in a new process and under a new claim, as an agent would.
	if err := r.reopen(ctx); err != nil {
		return fmt.Errorf("open after the process was killed: %w", err)
	}
	req.Token.Claim++
	if err := r.promote(ctx, req); err != nil {
		return err
	}
	return r.arrive(ctx, req, "")
}

// reprotects closes the site that is not active, and copies the active one to it.
func (r *run) reprotects(ctx context.Context) error {
	return r.reprotectsBeside(ctx, nil, func(context.Context) {})
}

// reprotectsBeside is like reprotects. The other volumes must stay as they are. It calls closed
// before the resync.
func (r *run) reprotectsBeside(ctx context.Context, others []driverhost.Volume, closed func(context.Context)) error {
	identities, err := r.identities(ctx)
	if err != nil {
		return err
	}
	req := driverhost.SiteRequest{
		Token: r.token, BackendID: r.other(), ActiveBackendID: r.active, Identity: identities[r.other()], Volumes: r.volumes, Others: others,
	}

	if err := twice(func() error { return r.driver.CloseSite(ctx, req) }); err != nil {
		return fmt.Errorf("close site %q: %w", req.BackendID, err)
	}
	if err := r.closed(ctx, req.BackendID); err != nil {
		return fmt.Errorf("close: %w", err)
	}
	closed(ctx)

	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		left, err := r.driver.ResyncSite(ctx, req)
		if err != nil || left.Left == 0 {
			return err
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("%d volumes do not follow yet: %s", left.Left, left.Note)
		}
	}
}

// checkActiveSiteOutage interrupts the active site, fails over, and ends the interruption. A service must be
// able to start in the middle of a disaster.
func (r *run) checkActiveSiteOutage(ctx context.Context) error {
	restore, err := r.Lab.interrupt(ctx, r.active)
	if err != nil {
		return err
	}
	err = r.failOverDuringOutage(ctx)
	return errors.Join(err, restore())
}

// failOverDuringOutage restarts the driver and forces a failover. The caller has interrupted the active site.
func (r *run) failOverDuringOutage(ctx context.Context) error {
	if err := r.reopen(ctx); err != nil {
		return fmt.Errorf("open: %w", err)
	}
	if _, err := r.driver.Stats(ctx); err == nil {
		return fmt.Errorf("the measurement says that site %q works", r.active)
	}

	req, err := r.request(ctx)
	if err != nil {
		return err
	}
	if err := r.promote(ctx, req); err != nil {
		return fmt.Errorf("a failover may need only its target: %w", err)
	}
	if err := r.arrive(ctx, req, ""); err != nil {
		return err
	}

	// The new site must also accept new volumes while the former primary is down.
	v := r.newVolume(1)
	v.Replicated = false // no site could follow
	update, err := r.driver.CreateVolume(ctx, driverhost.VolumeRequest{Token: r.token, Volume: v})
	if err != nil {
		return fmt.Errorf("create a volume at the new site: %w", err)
	}
	note(&v, update)
	v.Status = "available"
	return r.driver.DeleteVolume(ctx, driverhost.VolumeRequest{Token: r.token, Volume: v})
}
