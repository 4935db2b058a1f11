package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// claimedAttempt is one attempt to promote a site, which this service has claimed.
type claimedAttempt struct {
	task       fsm.Task
	claimIndex uint64 // log index of the claim; 0 if another executor has replaced this one
	token      driverhost.Token
	lease      context.Context     //nolint:containedctx // the lease under which the attempt was claimed
	volumes    []driverhost.Volume // to promote
	others     []driverhost.Volume // not promoted by this failover
	groups     []driverhost.GroupMove
	completes  bool         // see [driverhost.FailoverRequest].Completes
	contact    *keptContact // from before the promotion, which disturbs the measurements; nil without one
}

// promotionOutcome is how the driver calls of an attempt ended.
type promotionOutcome struct {
	result    driverhost.FailoverResult
	err       error
	leaseLost bool             // the call failed when its lease ended
	reopened  bool             // the driver promoted nothing, and reopened the demoted site under the same claim
	oldSite   fsm.OldSiteState // state of the site that was left; empty if none was
	points    pointOutcome
}

// promoter executes the attempts of a failover that the leader assigns to this member.
type promoter struct {
	*member

	tasks    *taskWatcher
	sites    *siteChecker
	records  *recordConverter
	contacts *contactKeeper
	surveyor *surveyor
	outcomes *outcomeReporter
}

// promote claims the attempt, makes the driver promote the target, and reports the
// outcome. Claim and call must happen under one unbroken lease: if it expires, however
// briefly, the claim is void.
func (p *promoter) promote(ctx context.Context, driver driverhost.Driver, task fsm.Task) error {
	wanted, stop := p.tasks.whileDue(ctx, task)
	defer stop()

	// Under a lease, check that the sites are still this cluster's storage.
	held, err := p.awaitLease(wanted)
	if err != nil {
		return err
	}
	leased, end := withLease(wanted, held, p.svc.Lease)
	defer end(context.Canceled)
	sites, err := p.sites.verifySites(leased, driver)
	if err != nil { //mutant:promotes-an-unknown-storage
		return err
	}

	// The claim makes this member the only executor, and gives it the fencing token.
	a, err := p.claimAttempt(leased, driver, task)
	if err != nil || a.claimIndex == 0 {
		return err
	}
	a.lease = held
	claimed, forget := p.whileClaimed(leased, a) //mutant:promotion-outlives-the-claim
	defer forget()
	if err := p.mayCall(claimed, a); err != nil {
		return err
	}

	// A target that missed the first check may only be slow. Give it more time now, because the leader
	// waits longer for an executor that has claimed.
	if p.isSiteUnreachable(sites, task.Target) {
		sites, err = p.sites.verifySites(driverhost.WithAwaited(claimed, []string{task.Target}), driver) //mutant:slow-target-taken-for-lost
		if err != nil {
			return err
		}
		if err := p.mayCall(claimed, a); err != nil {
			return err
		}
	}

	// Promote, and commit the outcome. Both steps report progress, because both grow with the number of volumes.
	progressed, stopProgress := p.outcomes.commitProgress(claimed, a)
	defer stopProgress()
	out := promotionOutcome{err: whyUnreachable(sites, task.Target)}
	if !p.isSiteUnreachable(sites, task.Target) { //mutant:hung-target-promoted
		out = p.executeAttempt(driverhost.WithProgress(claimed, progressed), driver, a)
	}
	return p.outcomes.reportOutcome(driverhost.WithProgress(ctx, progressed), a, out)
}

// isSiteUnreachable reports whether a bound site did not answer when the driver read it. A driver
// that promotes such a site may hang, and leave the outcome unknown. If the site is not
// bound yet, or the driver did not report it, the driver decides for itself.
func (p *promoter) isSiteUnreachable(found []driverhost.SiteReport, backendID string) bool {
	return p.boundIdentity(backendID) != "" && slices.ContainsFunc(found, func(r driverhost.SiteReport) bool {
		return r.BackendID == backendID && r.Identity == ""
	})
}

// whyUnreachable returns [driverhost.ErrTargetUnreachable] with the driver's reason, if that has given one.
func whyUnreachable(found []driverhost.SiteReport, backendID string) error {
	for _, r := range found {
		if r.BackendID == backendID && r.Error != "" {
			return fmt.Errorf("%w: %s", driverhost.ErrTargetUnreachable, r.Error)
		}
	}
	return driverhost.ErrTargetUnreachable
}

// claimAttempt commits the executor's claim. Only the log can tell whether this executor was
// replaced while it had no contact. The claim is 0 if it was.
func (p *promoter) claimAttempt(ctx context.Context, driver driverhost.Driver, task fsm.Task) (claimedAttempt, error) {
	a := claimedAttempt{task: task, contact: p.contacts.lastContact()}
	cmd := fsm.Claim{Failover: task.Failover, Attempt: task.Attempt, Host: p.svc.Host}
	if _, err := p.cfg.Proposer.Propose(ctx, uuid.NewString(), cmd); err != nil { //mutant:one-request-for-every-claim
		if errors.Is(err, fsm.ErrStale) {
			return a, nil
		}
		return a, fmt.Errorf("claim: %w", err)
	}

	// The local state includes the claim now, but perhaps also later entries that have replaced this executor.
	s := p.records.describer(ctx, driver)
	f, ok := s.Failover(task.Failover)
	if ok && f.Attempt == task.Attempt && f.Executor == p.svc.Host && f.Phase == fsm.Promoting {
		a.claimIndex = f.ClaimIndex
		a.token = driverhost.Token{Epoch: task.Epoch, Claim: s.Fence(f.ClaimIndex)}
	}
	a.completes = f.Completes
	a.volumes, a.others, a.groups = s.failoverScope(&f)
	return a, nil
}

// failoverScope returns what a cluster or group failover promotes at a target, and what it leaves behind.
func (d describer) failoverScope(f *fsm.Failover) (volumes, others []driverhost.Volume, groups []driverhost.GroupMove) {
	cluster := f.Cluster
	group := f.Group
	target := f.Target
	volumes, others = divide(d.State, f)
	d.complete(volumes)

	// The driver learns which replicas are suspect. The volumes are sorted by ID.
	compareID := func(v driverhost.Volume, id string) int { return strings.Compare(v.ID, id) }
	for suspect := range d.Suspects(cluster, group, target) {
		if i, ok := slices.BinarySearchFunc(volumes, suspect.VolumeID, compareID); ok {
			volumes[i].Suspect = true
		}
	}

	// A completion moves only the groups of the volumes that it promotes.
	for m := range d.Moves(cluster, group) {
		if f.Completes && !slices.ContainsFunc(volumes, func(v driverhost.Volume) bool { return v.Group == m.ID }) {
			continue
		}
		groups = append(groups, driverhost.GroupMove{ID: m.ID, From: m.From, Target: target, Group: d.group(m.ID)})
	}
	return volumes, others, groups
}

// whileClaimed returns a context that ends when the claim is no longer the current one.
func (p *promoter) whileClaimed(ctx context.Context, a claimedAttempt) (context.Context, func()) {
	return p.state.contextWhile(ctx, func(s *fsm.State) bool {
		f, ok := s.Failover(a.task.Failover)
		return ok && f.Phase == fsm.Promoting && f.Attempt == a.task.Attempt && f.ClaimIndex == a.claimIndex && !f.Ended
	})
}

// mayCall returns an error if the driver may no longer be called under this claim. Callers
// check it right before each call of a promotion. It also reads the lease's clock, because
// the timer that ends a context may be late in a process that was stopped.
func (p *promoter) mayCall(claimed context.Context, a claimedAttempt) error {
	err := context.Cause(claimed)
	if now, _ := p.svc.Lease.Current(); err == nil && now != a.lease { //mutant:claim-outlives-its-lease
		err = errNoLease
	}
	if err != nil {
		return fmt.Errorf("claim %d: %w", a.claimIndex, err)
	}
	return nil
}

// executeAttempt makes the driver calls of an attempt.
func (p *promoter) executeAttempt(ctx context.Context, driver driverhost.Driver, a claimedAttempt) promotionOutcome {
	p.gate.ungated.Add(1)
	defer p.gate.ungated.Add(-1)

	// Only a forced failover can leave the replicas of one instance at different moments (G27).
	out := p.failOver(ctx, driver, a)
	if out.err == nil && a.task.Mode == fsm.Forced {
		out.points, out.err = p.choosePoints(ctx, driver, a, out.result)
	}

	// Record the state of the site that the cluster has left, for a later reprotect.
	has := driver.Capabilities()
	switch {
	case out.reopened: // the target is what was left, and nothing demoted it
		out.oldSite = oldSite(has, fsm.Forced, out.result.OldSite)
	case out.err == nil:
		out.oldSite = oldSite(has, a.task.Mode, out.result.OldSite)
		out.result.Volumes = append(out.result.Volumes, missedVolumeResults(a.others)...)
		p.surveyor.findSnapshots(ctx, driver, a, out.result)
	}

	// An expired lease says nothing about the storage, so it must not look like the driver's refusal.
	out.leaseLost = !out.reopened && lostOnlyLease(ctx, out.err) //mutant:lapse-fails-the-attempt
	claimErr := p.mayCall(ctx, a)
	switch {
	case out.leaseLost && isRefusal(out.err): // nothing is promoted, but the driver may agree under the next lease
		out.err = fmt.Errorf("%w: %s", driverhost.ErrNotBegun, out.err.Error())
	case !out.leaseLost && claimErr != nil && errors.Is(out.err, driverhost.ErrNotBegun) && !out.reopened:
		// Drop the error's type: the lost lease stopped the call, not the target. The same
		// member may succeed under its next lease.
		out.err = errors.New(errors.Join(claimErr, out.err).Error())
	}
	return out
}

// missedVolumeResults returns the results of the volumes that miss this failover too.
func missedVolumeResults(others []driverhost.Volume) (results []driverhost.VolumeResult) {
	for _, v := range others {
		if v.Missed {
			reason := "the volume has missed an earlier failover, and its newest data are at " + v.Site
			results = append(results, driverhost.VolumeResult{VolumeID: v.ID, Failed: true, Error: reason})
		}
	}
	return results
}

// failOver makes one call for a forced failover, and several for a planned one.
func (p *promoter) failOver(ctx context.Context, driver driverhost.Driver, a claimedAttempt) promotionOutcome {
	has := driver.Capabilities()
	switch {
	case !has.Failover:
		return promotionOutcome{err: fmt.Errorf("%w: the driver has no failover", driverhost.ErrUnableToFailOver)}
	case a.task.Group != "" && !has.Groups:
		err := fmt.Errorf("%w: the driver cannot fail over a replication group alone", driverhost.ErrUnableToFailOver)
		return promotionOutcome{err: err}
	case a.task.Mode == fsm.Planned && !has.Demote: // another member may run another version of the driver
		return promotionOutcome{err: fmt.Errorf("%w: this member's driver cannot demote the active site", driverhost.ErrNotBegun)}
	}

	req := driverhost.FailoverRequest{
		Token: a.token, ID: a.task.Failover, From: a.task.From, Target: a.task.Target,
		Planned: a.task.Mode == fsm.Planned, Volumes: a.volumes, Others: a.others,
		Group: a.task.Group, Groups: a.groups,
		Identity: p.boundIdentity(a.task.Target), Completes: a.completes,
	}
	if req.Planned {
		return p.switchOver(ctx, driver, a, req)
	}
	result, err := driver.Failover(ctx, req)
	return promotionOutcome{result: result, err: err}
}

// switchOver demotes the active site, then promotes the target. If that promotes nothing, it
// reopens the demoted site.
func (p *promoter) switchOver(
	ctx context.Context, driver driverhost.Driver, a claimedAttempt, req driverhost.FailoverRequest,
) promotionOutcome {
	err := p.demote(ctx, driver, a, req)
	if errors.Is(err, driverhost.ErrNotBegun) {
		return promotionOutcome{err: err}
	}

	// From here on, the active site may be demoted. It must be open again before the failover may fail (G9).
	var result driverhost.FailoverResult
	if err == nil {
		result, err = driver.Failover(ctx, req)
	}
	if isRefusal(err) || errors.Is(err, driverhost.ErrNotBegun) {
		return p.undoDemotion(ctx, driver, a, req, err)
	}
	return promotionOutcome{result: result, err: err}
}

// demote makes the active site read-only. If that fails while the claim holds, this attempt
// promotes nothing. The failover can then fail as soon as the site is open again, unless
// another member could still succeed.
func (p *promoter) demote(ctx context.Context, driver driverhost.Driver, a claimedAttempt, req driverhost.FailoverRequest) error {
	active, _ := following(req.Volumes)
	err := driver.Demote(ctx, driverhost.DemoteRequest{
		Token: req.Token, ID: req.ID, From: req.From, Target: req.Target,
		Volumes: active, Group: req.Group, Groups: req.Groups,
	})

	// The promotion follows at once, so the claim must still hold.
	if claimErr := p.mayCall(ctx, a); claimErr != nil {
		return errors.Join(claimErr, err)
	}

	// Whatever has become of the demotion, the target is not promoted. So an error without a guarantee counts as a
	// refusal.
	if err == nil || isRefusal(err) || errors.Is(err, driverhost.ErrNotBegun) || errors.Is(err, driverhost.ErrFenced) {
		return err
	}
	return fmt.Errorf("%w: demote: %w", driverhost.ErrUnableToFailOver, err)
}

// undoDemotion undoes a demotion by promoting the demoted site. Only then may the failover fail with cause.
func (p *promoter) undoDemotion(
	ctx context.Context, driver driverhost.Driver, a claimedAttempt, req driverhost.FailoverRequest, cause error,
) promotionOutcome {
	// Reverse the request. A volume that missed an earlier failover has only an outdated copy at that site,
	// which must stay demoted.
	active, missed := following(req.Volumes) //mutant:older-copy-reopened
	back := req
	back.From = req.Target
	back.Target = req.From
	back.Identity = p.boundIdentity(req.From)
	back.Planned = false
	back.Volumes = active
	back.Others = slices.Concat(req.Others, missed)
	back.Groups = nil
	for _, m := range req.Groups {
		back.Groups = append(back.Groups, driverhost.GroupMove{ID: m.ID, From: m.Target, Target: m.From, Group: m.Group})
	}

	var result driverhost.FailoverResult
	err := p.mayCall(ctx, a) //mutant:reopened-without-the-claim
	if err == nil {
		result, err = driver.Failover(ctx, back) //mutant:failed-before-reopening
	}
	if err != nil {
		// Drop the error's type: the driver no longer guarantees that nothing is promoted.
		reasons := errors.Join(cause, err).Error()
		return promotionOutcome{err: fmt.Errorf("outcome unknown: reopen site %q: %s", req.From, reasons)}
	}

	// Only the volumes that could not be reopened have changed.
	result.Volumes = slices.DeleteFunc(result.Volumes, func(r driverhost.VolumeResult) bool { return !r.Failed })
	return promotionOutcome{err: cause, reopened: true, result: result}
}
