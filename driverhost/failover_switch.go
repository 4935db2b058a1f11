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

	// Tell the driver. A problem is the driver's own answer, and is reported to the operator.
	s := w.cfg.State.Applied()
	report := w.newSwitchReport(s, driver, task)
	problem, err := w.tellSite(leased, driver, s, task, report)
	if err != nil {
		return err
	}
	if problem != nil {
		return w.failSwitch(ctx, report, problem)
	}

	// A requested survey must run while the gate is still closed. The task stays due afterwards, because
	// the survey may have moved groups, and the driver must then be told again.
	if cluster, _ := s.Cluster(task.Cluster); cluster.Survey.AskedIn != 0 {
		problem = w.survey(leased, driver, task)
		if problem == nil || leased.Err() != nil {
			return problem
		}
		return w.failSwitch(ctx, report, problem)
	}

	// Open the gate under the new epoch, and report.
	w.gate.setTold(task.Epoch)
	problem = w.measureNewSite(ctx, driver) //mutant:switch-waits-for-the-measurement
	if problem != nil {
		return w.failSwitch(ctx, report, problem)
	}
	return w.report(ctx, report)
}

// newSwitchReport returns the report that this member uses the task's site, with what its driver supports.
func (w *worker) newSwitchReport(s *fsm.State, driver Driver, task fsm.Task) fsm.MemberSwitched {
	has := driver.Capabilities()
	about := driver.About()
	return fsm.MemberSwitched{
		Host:            w.svc.Host,
		Epoch:           task.Epoch,
		ActiveBackendID: task.Target,
		Vendor:          sanitizeLabel(about.Vendor),
		Protocol:        sanitizeLabel(about.Protocol),
		Connects:        has.Connect,
		ForcedOnly:      !has.Demote,
		WholeOnly:       !has.Groups && s.Format() >= 2, // older releases do not read it
		KeepsGroups:     w.reportsGroups(s),
	}
}

// failSwitch reports a problem, and returns it so that the worker backs off.
func (w *worker) failSwitch(ctx context.Context, report fsm.MemberSwitched, problem error) error {
	return errors.Join(problem, w.reportProblem(ctx, report, problem))
}

// measureNewSite measures the site that the driver has just accepted, because even a site that
// serves may report limits, such as missing space. A lost target may hold up the measurement.
// Neither this report nor the next drain waits for that. [worker.measure] reports the limits
// later.
func (w *worker) measureNewSite(ctx context.Context, driver Driver) error {
	ctx, cancel := context.WithTimeout(ctx, hungCallTimeout)
	defer cancel()
	w.ungated.Add(1) // the next drain cannot begin before the call returns
	defer w.ungated.Add(-1)
	err := w.measureOnce(ctx, driver)
	if ctx.Err() == nil && !errors.Is(err, ErrLeaseEnded) {
		w.awaitAbilities(ctx)
		return err
	}
	return nil
}

// tellSite tells the driver the site of a task. The problem is the driver's own answer. An
// error means that the driver was not asked, or may not have acted on the call. A driver
// without progress is reported meanwhile, because it may never return from a lost site.
func (w *worker) tellSite(
	ctx context.Context, driver Driver, s *fsm.State, task fsm.Task, report fsm.MemberSwitched,
) (problem, err error) {
	timeout := responseTimeout
	if f, _ := s.Unfinished(task.Cluster); f.Phase == fsm.Switching {
		timeout = SlowSite // after an error, the failover would end without this member
	}
	call, stop := afterNoProgress(ctx, timeout, func() {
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
			Token:           Token{Epoch: task.Epoch, Claim: task.Claim},
			ActiveBackendID: task.Target, //mutant:failback-without-a-name
			Identity:        w.identity(task.Target),
			Groups:          groupsElsewhere(s, task),
			Inherited:       s.Move().Phase == fsm.MoveChecking,
		})
	}
	if lostOnlyLease(ctx, problem) {
		return nil, ErrLeaseEnded
	}

	// A driver may exit in order to be reopened at the new site. Only a second exit in one epoch is a problem.
	if errors.Is(problem, ErrDriverLost) && w.driverExitEpoch != task.Epoch {
		w.driverExitEpoch = task.Epoch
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
	report.Error = sanitizeText(problem.Error())
	report.Serving = w.gate.lastTold() == report.Epoch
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
