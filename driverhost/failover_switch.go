package driverhost

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

// drain waits for running calls, which the state has already cancelled, and reports.
func (w *worker) drain(ctx context.Context, task fsm.Task) error {
	wanted, stop := w.whileDue(ctx, task)
	defer stop()
	w.gate.cancelUnwanted()
	if err := w.gate.awaitIdle(wanted); err != nil { //mutant:drain-does-not-wait
		return fmt.Errorf("drain: %w", err)
	}
	return w.report(ctx, fsm.MemberDrained{Failover: task.Failover, Attempt: task.Attempt, Host: w.svc.Host})
}

// switchTo tells the driver the committed site, and reports whether the driver uses it.
func (w *worker) switchTo(ctx context.Context, driver Driver, task fsm.Task) error {
	wanted, stop := w.whileDue(ctx, task)
	defer stop()
	held, err := w.awaitLease(wanted)
	if err != nil {
		return err
	}
	// The lease proves that the local state has caught up. The state may therefore have
	// changed since the task was read, before any watcher noticed.
	if now, due, _ := w.nextTask(); !due || now != task {
		return errSuperseded
	}
	leased, end := withLease(wanted, held, w.svc.Lease)
	defer end(context.Canceled)

	can, about := driver.Capabilities(), driver.About()
	report := fsm.MemberSwitched{
		Host: w.svc.Host, Epoch: task.Epoch, ActiveBackendID: task.Target, Connects: can.Connect, ForcedOnly: !can.Demote,
		Vendor: label(about.Vendor), Protocol: label(about.Protocol),
		WholeOnly:   !can.Groups && w.cfg.State.Applied().Format() >= 2, // older releases do not read it
		KeepsGroups: w.reportsGroups(w.cfg.State.Applied()),
	}
	s := w.cfg.State.Applied()
	problem, err := w.tellSite(leased, driver, s, task, report)
	if err != nil {
		return err
	}
	if cl, _ := s.Cluster(task.Cluster); problem == nil && cl.Survey.AskedIn != 0 {
		if problem = w.survey(leased, driver, task); problem == nil || leased.Err() != nil {
			return problem // the task stays due, because the survey may have moved groups
		}
	}
	if problem == nil {
		w.gate.setTold(task.Epoch)
		problem = w.measureTold(ctx, driver) //mutant:switch-waits-for-the-measurement
	}
	if problem == nil {
		return w.report(ctx, report)
	}
	return errors.Join(problem, w.reportProblem(ctx, report, problem))
}

// measureTold measures the site that the driver has just accepted, because even a site that
// serves may report limits, such as missing space. A lost target may hold up the measurement.
// Neither this report nor the next drain waits for that. [worker.measure] reports the limits
// later.
func (w *worker) measureTold(ctx context.Context, driver Driver) error {
	ctx, cancel := context.WithTimeout(ctx, hungAfter)
	defer cancel()
	w.ungated.Add(1) // the next drain cannot begin before the call returns
	defer w.ungated.Add(-1)
	if err := w.measureOnce(ctx, driver); ctx.Err() == nil && !errors.Is(err, ErrLeaseEnded) {
		w.awaitAbilities(ctx)
		return err
	}
	return nil
}

// tellSite tells the driver the site of a task. The problem is the driver's own answer. An
// error means that the driver was not asked, or may not have acted on the call. A driver
// without progress is reported meanwhile, because it may never return from a lost site.
func (w *worker) tellSite(ctx context.Context, driver Driver, s *fsm.State, task fsm.Task, report fsm.MemberSwitched) (problem, err error) {
	patience := answerWithin
	if f, _ := s.Unfinished(task.Cluster); f.Phase == fsm.Switching {
		patience = SlowSite // after an error, the failover would end without this member
	}
	call, stop := afterNoProgress(ctx, patience, func() {
		if err := w.reportProblem(ctx, report, errNoAnswer); err != nil {
			w.logger.Debug("unresponsive storage not reported", "error", err)
		}
	})
	defer stop()
	if _, err := w.verifySites(ctx, driver); err != nil { //mutant:told-an-unknown-storage
		return nil, err
	}
	if driver.Capabilities().ActiveActive {
		w.ungated.Add(1)
		defer w.ungated.Add(-1)
		problem = driver.FailoverCompleted(call, FailoverCompletedRequest{
			Token: Token{Epoch: task.Epoch, Claim: task.Claim}, ActiveBackendID: task.Target, Identity: w.identity(task.Target), //mutant:failback-without-a-name
			Groups: groupsElsewhere(s, task), Inherited: s.Move().Phase == fsm.MoveChecking,
		})
	}
	if lostOnlyLease(ctx, problem) {
		return nil, ErrLeaseEnded
	}
	if errors.Is(problem, ErrDriverLost) && w.endedAt != task.Epoch { // a driver may end in order to be opened at the new site
		w.endedAt = task.Epoch
		return nil, problem
	}
	return problem, context.Cause(ctx) //mutant:told-although-cancelled
}

// groupsElsewhere returns the groups that are not at the site of a task.
func groupsElsewhere(s *fsm.State, task fsm.Task) *GroupSites {
	sites := GroupSites{}
	for g := range s.Moves(task.Cluster, "") {
		if g.From != task.Target {
			sites[g.ID] = g.From
		}
	}
	return &sites
}

// reportProblem reports why the driver does not use the site that it was told, or only in
// part, unless the state shows that already.
func (w *worker) reportProblem(ctx context.Context, report fsm.MemberSwitched, problem error) error {
	report.Error, report.Serving = text(problem.Error()), w.gate.lastTold() == report.Epoch
	var last fsm.Report
	w.state.View(func(s *fsm.State) {
		svc, _ := s.Service(w.svc.Host)
		last = svc.Reported
	})
	if last.Epoch == report.Epoch && last.Error == report.Error && last.Serving == report.Serving {
		return nil
	}
	return w.report(ctx, report)
}
