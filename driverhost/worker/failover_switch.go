package worker

import (
	"context"
	"errors"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// switcher tells the driver the committed site, after a failover and whenever a driver has been opened.
// Only the task loop uses it.
type switcher struct {
	*member

	tasks    *taskWatcher
	sites    *siteChecker
	status   *conditionReporter
	monitor  *storageMonitor
	surveyor *surveyor

	driverExitEpoch uint64 // the epoch in which a driver last exited while it was told its site
}

// switchTo tells the driver the committed site, and reports whether the driver uses it.
func (sw *switcher) switchTo(ctx context.Context, driver driverhost.Driver, task fsm.Task) error {
	wanted, stop := sw.tasks.whileDue(ctx, task)
	defer stop()
	held, err := sw.awaitLease(wanted)
	if err != nil {
		return err
	}
	// The lease proves that the local state has caught up. The state may therefore have
	// changed since the task was read, before any watcher noticed.
	if now, due, _ := sw.tasks.nextTask(); !due || now != task {
		return errSuperseded
	}
	leased, end := withLease(wanted, held, sw.svc.Lease)
	defer end(context.Canceled)

	// Tell the driver. A problem is the driver's own answer, and is reported to the operator.
	s := sw.cfg.State.Applied()
	report := sw.newSwitchReport(driver, task)
	problem, err := sw.tellSite(leased, driver, s, task, report)
	if err != nil {
		return err
	}
	if problem != nil {
		return sw.failSwitch(ctx, report, problem)
	}

	// A requested survey must run while the gate is still closed. The task stays due afterwards, because
	// the survey may have moved groups, and the driver must then be told again.
	if cluster, _ := s.Cluster(task.Cluster); cluster.Survey.AskedIn != 0 {
		problem = sw.surveyor.survey(leased, driver, task)
		if problem == nil || leased.Err() != nil {
			return problem
		}
		return sw.failSwitch(ctx, report, problem)
	}

	// Open the gate under the new epoch, and report.
	sw.gate.setTold(task.Epoch)
	problem = sw.measureNewSite(ctx, driver) //mutant:switch-waits-for-the-measurement
	if problem != nil {
		return sw.failSwitch(ctx, report, problem)
	}
	return sw.report(ctx, report)
}

// newSwitchReport returns the report that this member uses the task's site, with what its driver supports.
func (sw *switcher) newSwitchReport(driver driverhost.Driver, task fsm.Task) fsm.MemberSwitched {
	has := driver.Capabilities()
	about := driver.About()
	return fsm.MemberSwitched{
		Host:            sw.svc.Host,
		Epoch:           task.Epoch,
		ActiveBackendID: task.Target,
		Vendor:          sanitizeLabel(about.Vendor),
		Protocol:        sanitizeLabel(about.Protocol),
		Connects:        has.Connect,
		ForcedOnly:      !has.Demote,
		WholeOnly:       !has.Groups,
		KeepsGroups:     has.KeepsGroups,
	}
}

// failSwitch reports a problem, and returns it so that the worker backs off.
func (sw *switcher) failSwitch(ctx context.Context, report fsm.MemberSwitched, problem error) error {
	return errors.Join(problem, sw.reportProblem(ctx, report, problem))
}

// measureNewSite measures the site that the driver has just accepted, because even a site that
// serves may report limits, such as missing space. A lost target may hold up the measurement.
// Neither this report nor the next drain waits for that. [storageMonitor.run] reports the limits
// later.
func (sw *switcher) measureNewSite(ctx context.Context, driver driverhost.Driver) error {
	ctx, cancel := context.WithTimeout(ctx, hungCallTimeout)
	defer cancel()
	sw.gate.ungated.Add(1) // the next drain cannot begin before the call returns
	defer sw.gate.ungated.Add(-1)

	err := sw.monitor.measureOnce(ctx, driver)
	if ctx.Err() == nil && !errors.Is(err, driverhost.ErrLeaseEnded) {
		sw.status.awaitAbilities(ctx)
		return err
	}
	return nil
}

// tellSite tells the driver the site of a task. The problem is the driver's own answer. An
// error means that the driver was not asked, or may not have acted on the call. A driver
// without progress is reported meanwhile, because it may never return from a lost site.
func (sw *switcher) tellSite(
	ctx context.Context, driver driverhost.Driver, s *fsm.State, task fsm.Task, report fsm.MemberSwitched,
) (problem, err error) {
	timeout := responseTimeout
	if f, _ := s.Unfinished(task.Cluster); f.Phase == fsm.Switching {
		timeout = driverhost.SlowSite // after an error, the failover would end without this member
	}

	// The timeout only reports the problem. The call continues, and may still succeed.
	call, stop := afterNoProgress(ctx, timeout, func() {
		if err := sw.reportProblem(ctx, report, errNoAnswer); err != nil {
			sw.logger.Debug("unresponsive storage not reported", "error", err)
		}
	})
	defer stop()

	// Never tell a driver to use the storage of another cluster.
	if _, err := sw.sites.verifySites(ctx, driver); err != nil { //mutant:told-an-unknown-storage
		return nil, err
	}

	// A driver without active/active has no such call: it has learned the site when it was opened, or has promoted
	// that site itself.
	if driver.Capabilities().ActiveActive {
		sw.gate.ungated.Add(1)
		defer sw.gate.ungated.Add(-1)
		problem = driver.FailoverCompleted(call, driverhost.FailoverCompletedRequest{
			Token:           driverhost.Token{Epoch: task.Epoch, Claim: task.Claim},
			ActiveBackendID: task.Target, //mutant:failback-without-a-name
			Identity:        sw.boundIdentity(task.Target),
			Groups:          groupsElsewhere(s, task),
			Inherited:       s.Move().Phase == fsm.MoveChecking,
		})
	}

	// An expired lease says nothing about the site, so it is not reported as a problem.
	if lostOnlyLease(ctx, problem) {
		return nil, driverhost.ErrLeaseEnded
	}

	// A driver may exit in order to be reopened at the new site. Only a second exit in one epoch is a problem.
	if errors.Is(problem, driverhost.ErrDriverLost) && sw.driverExitEpoch != task.Epoch {
		sw.driverExitEpoch = task.Epoch
		return nil, problem
	}
	return problem, context.Cause(ctx) //mutant:told-although-cancelled
}

// groupsElsewhere returns the groups that are not at the site of a task.
func groupsElsewhere(s *fsm.State, task fsm.Task) *driverhost.GroupSites {
	sites := driverhost.GroupSites{}
	for g := range s.Moves(task.Cluster, "") {
		if g.From != task.Target {
			sites[g.ID] = g.From
		}
	}
	return &sites
}

// reportProblem reports why the driver does not use the site that it was told, or only in
// part, unless the state shows that already.
func (sw *switcher) reportProblem(ctx context.Context, report fsm.MemberSwitched, problem error) error {
	report.Error = sanitizeText(problem.Error())
	report.Serving = sw.gate.lastTold() == report.Epoch

	var last fsm.Report
	sw.state.View(func(s *fsm.State) {
		svc, _ := s.Service(sw.svc.Host)
		last = svc.Reported
	})
	if last.Epoch == report.Epoch && last.Error == report.Error && last.Serving == report.Serving {
		return nil
	}
	return sw.report(ctx, report)
}
