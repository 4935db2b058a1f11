package driverhost

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
)

// claimedAttempt is one attempt to promote a site, which this service has claimed.
type claimedAttempt struct {
	task    fsm.Task
	claim   uint64
	token   Token
	held    context.Context //nolint:containedctx // the lease under which the attempt was claimed
	volumes []Volume
	others  []Volume
	groups  []GroupMove
	contact *keptContact // from before the promotion, which disturbs the measurements; nil without one
}

// outcome is how the driver calls of an attempt ended.
type outcome struct {
	result   FailoverResult
	err      error
	lapsed   bool             // the call failed when its lease ended, and the log format can say so
	reopened bool             // the driver promoted nothing, and opened the old site again under the same claim
	oldSite  fsm.OldSiteState // state of the site that was left; empty if none was
}

// promote claims the attempt, makes the driver promote the target, and reports the
// outcome. Claim and call must happen under one unbroken lease: if it expires, however
// briefly, the claim is void.
func (w *worker) promote(ctx context.Context, driver Driver, task fsm.Task) error {
	wanted, stop := w.whileDue(ctx, task)
	defer stop()
	held, err := w.awaitLease(wanted)
	if err != nil {
		return err
	}
	leased, end := withLease(wanted, held, w.svc.Lease)
	defer end(context.Canceled)
	sites, err := w.verifySites(leased, driver)
	if err != nil { //mutant:promotes-an-unknown-storage
		return err
	}
	a, err := w.claim(leased, driver, task)
	if err != nil || a.claim == 0 {
		return err
	}
	a.held = held
	claimed, forget := w.whileClaimed(leased, a) //mutant:promotion-outlives-the-claim
	defer forget()
	if err := w.mayCall(claimed, a); err != nil {
		return err
	}
	if w.unreachable(sites, task.Target) { // it may only be slow. The claim came first, so the leader waits.
		if sites, err = w.verifySites(WithAwaited(claimed, []string{task.Target}), driver); err != nil { //mutant:slow-target-taken-for-lost
			return err
		}
		if err := w.mayCall(claimed, a); err != nil {
			return err
		}
	}

	// Both the driver's work and the staging of its results grow with the number of volumes.
	progressed, stopProgress := w.commitProgress(claimed, a)
	defer stopProgress()
	out := outcome{err: ErrTargetUnreachable}
	if !w.unreachable(sites, task.Target) { //mutant:hung-target-promoted
		out = w.execute(WithProgress(claimed, progressed), driver, a)
	}
	return w.reportOutcome(WithProgress(ctx, progressed), a, out)
}

// unreachable reports whether a bound site did not answer when the driver read it. A driver
// that promotes such a site may hang, and leave the outcome unknown. If the site is not
// bound yet, or the driver did not report it, the driver decides for itself.
func (w *worker) unreachable(found []SiteReport, backendID string) bool {
	return w.identity(backendID) != "" && slices.ContainsFunc(found, func(r SiteReport) bool {
		return r.BackendID == backendID && r.Identity == ""
	})
}

// claim commits the executor's claim. Only the log can tell whether this executor was
// replaced while it had no contact. The claim is 0 if it was.
func (w *worker) claim(ctx context.Context, driver Driver, task fsm.Task) (claimedAttempt, error) {
	a := claimedAttempt{task: task, contact: w.lastContact()}
	cmd := fsm.Claim{Failover: task.Failover, Attempt: task.Attempt, Host: w.svc.Host}
	if _, err := w.cfg.Proposer.Propose(ctx, uuid.NewString(), cmd); err != nil { //mutant:one-request-for-every-claim
		if errors.Is(err, fsm.ErrStale) {
			return a, nil
		}
		return a, fmt.Errorf("claim: %w", err)
	}
	s := w.describer(ctx, driver)
	if f, ok := s.Failover(task.Failover); ok && f.Attempt == task.Attempt && f.Executor == w.svc.Host && f.Phase == fsm.Promoting {
		a.claim = f.ClaimIndex
		a.token = Token{Epoch: task.Epoch, Claim: s.Fence(f.ClaimIndex)}
	}
	a.volumes, a.others, a.groups = s.moving(task.Cluster, task.Group, task.Target)
	return a, nil
}

// moving describes what a failover of a cluster, or of one group, takes to a target and leaves behind.
func (d describer) moving(cluster, group, target string) (volumes, others []Volume, groups []GroupMove) {
	volumes, others = divide(d.State, cluster, group, target)
	d.complete(volumes)
	for f := range d.Suspects(cluster, group, target) {
		if i, ok := slices.BinarySearchFunc(volumes, f.VolumeID, func(v Volume, id string) int { return strings.Compare(v.ID, id) }); ok {
			volumes[i].Suspect = true
		}
	}
	for m := range d.Moves(cluster, group) {
		groups = append(groups, GroupMove{ID: m.ID, From: m.From, Target: target, Group: d.group(m.ID)})
	}
	return volumes, others, groups
}

// whileClaimed returns a context that ends when the claim is no longer the current one.
func (w *worker) whileClaimed(ctx context.Context, a claimedAttempt) (context.Context, func()) {
	return w.state.contextWhile(ctx, func(s *fsm.State) bool {
		f, ok := s.Failover(a.task.Failover)
		return ok && f.Phase == fsm.Promoting && f.Attempt == a.task.Attempt && f.ClaimIndex == a.claim && !f.Ended
	})
}

// mayCall returns an error if the driver may no longer be called under this claim. Callers
// check it right before each call of a promotion. It also reads the lease's clock, because
// the timer that ends a context may be late in a process that was stopped.
func (w *worker) mayCall(claimed context.Context, a claimedAttempt) error {
	err := context.Cause(claimed)
	if now, _ := w.svc.Lease.Current(); err == nil && now != a.held { //mutant:claim-outlives-its-lease
		err = errNoLease
	}
	if err != nil {
		return fmt.Errorf("claim %d: %w", a.claim, err)
	}
	return nil
}

// execute makes the driver calls of an attempt.
func (w *worker) execute(ctx context.Context, driver Driver, a claimedAttempt) outcome {
	w.ungated.Add(1)
	defer w.ungated.Add(-1)
	out := w.failOver(ctx, driver, a)
	switch has := driver.Capabilities(); {
	case out.reopened: // the target is what was left, and nothing demoted it
		out.oldSite = oldSite(has, fsm.Forced, out.result.OldSite)
	case out.err == nil:
		out.oldSite = oldSite(has, a.task.Mode, out.result.OldSite)
		out.result.Volumes = append(out.result.Volumes, stayed(a.others)...)
		w.findSnapshots(ctx, driver, a, out.result)
	}
	out.lapsed = !out.reopened && lostOnlyLease(ctx, out.err) && w.supports(fsm.AttemptEnded{LeaseLost: true}) //mutant:lapse-fails-the-attempt
	switch lost := w.mayCall(ctx, a); {
	case out.lapsed && refuses(out.err): // nothing is promoted, but the driver may agree under the next lease
		out.err = fmt.Errorf("%w: %s", ErrNotBegun, out.err.Error())
	case !out.lapsed && lost != nil && errors.Is(out.err, ErrNotBegun) && !out.reopened:
		// Drop the error's type: the lost lease stopped the call, not the target. The same
		// member may succeed under its next lease.
		out.err = errors.New(errors.Join(lost, out.err).Error())
	}
	return out
}

// stayed returns the results of the volumes that miss this failover too.
func stayed(others []Volume) (results []VolumeResult) {
	for _, v := range others {
		if v.Missed {
			results = append(results, VolumeResult{VolumeID: v.ID, Failed: true, Error: "it has missed an earlier failover, and its newest data are at " + v.Site})
		}
	}
	return results
}

// failOver makes one call for a forced failover, and several for a planned one.
func (w *worker) failOver(ctx context.Context, driver Driver, a claimedAttempt) outcome {
	has := driver.Capabilities()
	switch {
	case !has.Failover:
		return outcome{err: fmt.Errorf("%w: the driver has no failover", ErrUnableToFailOver)}
	case a.task.Group != "" && !has.Groups:
		return outcome{err: fmt.Errorf("%w: the driver cannot fail over a replication group alone", ErrUnableToFailOver)}
	case a.task.Mode == fsm.Planned && !has.Demote: // another member may run another version of the driver
		return outcome{err: fmt.Errorf("%w: this member's driver cannot close the active site", ErrNotBegun)}
	}
	req := FailoverRequest{
		Token: a.token, ID: a.task.Failover, From: a.task.From, Target: a.task.Target,
		Planned: a.task.Mode == fsm.Planned, Volumes: a.volumes, Others: a.others, Group: a.task.Group, Groups: a.groups,
		Identity: w.identity(a.task.Target),
	}
	if req.Planned {
		return w.switchOver(ctx, driver, a, req)
	}
	result, err := driver.Failover(ctx, req)
	return outcome{result: result, err: err}
}

// switchOver closes the active site, then promotes the target. If that promotes nothing, it
// reopens the old site.
func (w *worker) switchOver(ctx context.Context, driver Driver, a claimedAttempt, req FailoverRequest) outcome {
	err := w.demote(ctx, driver, a, req)
	if errors.Is(err, ErrNotBegun) {
		return outcome{err: err}
	}
	var result FailoverResult
	if err == nil {
		result, err = driver.Failover(ctx, req)
	}
	if refuses(err) || errors.Is(err, ErrNotBegun) {
		return w.reopen(ctx, driver, a, req, err)
	}
	return outcome{result: result, err: err}
}

// demote closes the active site. If that fails while the claim holds, this attempt
// promotes nothing. The failover can then fail as soon as the site is open again, unless
// another member could still succeed.
func (w *worker) demote(ctx context.Context, driver Driver, a claimedAttempt, req FailoverRequest) error {
	active, _ := following(req.Volumes)
	err := driver.Demote(ctx, DemoteRequest{Token: req.Token, ID: req.ID, From: req.From, Target: req.Target, Volumes: active, Group: req.Group, Groups: req.Groups})
	if lost := w.mayCall(ctx, a); lost != nil {
		return errors.Join(lost, err)
	}
	if err == nil || refuses(err) || errors.Is(err, ErrNotBegun) || errors.Is(err, ErrFenced) {
		return err
	}
	return fmt.Errorf("%w: demote: %w", ErrUnableToFailOver, err)
}

// reopen opens the old site again, before the failover fails because of cause.
func (w *worker) reopen(ctx context.Context, driver Driver, a claimedAttempt, req FailoverRequest, cause error) outcome {
	back := req
	back.From, back.Target, back.Planned, back.Groups, back.Identity = req.Target, req.From, false, nil, w.identity(req.From)
	active, missed := following(req.Volumes) //mutant:older-copy-reopened
	back.Volumes, back.Others = active, slices.Concat(req.Others, missed)
	for _, m := range req.Groups {
		back.Groups = append(back.Groups, GroupMove{ID: m.ID, From: m.Target, Target: m.From, Group: m.Group})
	}
	var result FailoverResult
	err := w.mayCall(ctx, a) //mutant:reopened-without-the-claim
	if err == nil {
		result, err = driver.Failover(ctx, back) //mutant:failed-before-reopening
	}
	if err != nil {
		// Drop the error's type: the driver no longer guarantees that nothing is promoted.
		return outcome{err: fmt.Errorf("outcome unknown: reopen site %q: %s", req.From, errors.Join(cause, err).Error())}
	}
	result.Volumes = slices.DeleteFunc(result.Volumes, func(r VolumeResult) bool { return !r.Failed })
	return outcome{err: cause, reopened: true, result: result}
}
