package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// oldSiteTimeout is how long a call for an old site may make no progress. A lost site may never
// answer, and the calls for other lost sites wait for it.
const oldSiteTimeout = 5 * time.Minute

// oldSiteTries is how many calls for an old site fail in a row before another member takes
// over. With the growing pauses, that takes about a minute.
const oldSiteTries = 6

// reprotector demotes and resynchronises the sites that failovers have left.
type reprotector struct {
	*member
}

// run closes the sites that failovers have left, and resynchronises them when an
// operator has asked for that, until ctx ends. It repeats each call until nothing is left
// to do, with growing pauses. A change of what is due ends the pause, for example when
// another member reports that a lost site is back.
func (rp *reprotector) run(ctx context.Context, driver driverhost.Driver) {
	if !driver.Capabilities().Reprotect {
		driver = unaided{driver}
	}

	pause := newBackoff(10 * rp.cfg.Retry)
	var last []fsm.SiteTask
	failing := oldSiteErrors{}
	for ctx.Err() == nil {
		tasks, changed := rp.owedSites()
		if !slices.Equal(tasks, last) {
			pause.reset()
			rp.logOpenSites(tasks, last)
			last = tasks
		}
		if len(tasks) == 0 {
			clear(failing)
			receive(ctx, changed)
			continue
		}

		// A site that fails must not keep the others waiting.
		for _, task := range tasks {
			if err := rp.runSiteTask(ctx, driver, task); err == nil {
				delete(failing, task.BackendID)
			} else if ctx.Err() == nil {
				rp.noteFailure(ctx, failing, task, err)
			}
		}

		wanted, stop := rp.state.contextWhile(ctx, func(s *fsm.State) bool {
			return slices.Equal(s.OwedSites(rp.svc.Host), tasks)
		})
		pause.wait(wanted)
		stop()
	}
}

// unaided stands for a driver that can neither close nor resynchronise a site. It watches an
// open site until the storage or an operator has closed it, so that the alarm lasts as long.
type unaided struct{ driverhost.Driver }

// errCannotClose means that closing the site is left to an operator.
var errCannotClose = errors.New("the site accepts writes and the driver cannot change that: close it at the storage")

// CloseSite returns an error until the site rejects writes.
func (u unaided) CloseSite(ctx context.Context, req driverhost.SiteRequest) error {
	found, err := u.Sites(ctx)
	if err != nil {
		return err
	}
	for _, r := range found {
		switch {
		case r.BackendID != req.BackendID || r.Identity == "" || (req.Identity != "" && r.Identity != req.Identity):
			continue // another site, an unreachable one, or other storage
		case r.InUse: //mutant:open-site-counts-as-closed
			return errCannotClose
		default:
			return nil
		}
	}
	return fmt.Errorf("site %s cannot be read", req.BackendID)
}

// ResyncSite takes the operator's word that the site follows again.
func (unaided) ResyncSite(context.Context, driverhost.SiteRequest) (driverhost.Resync, error) {
	return driverhost.Resync{}, nil
}

// oldSiteErrors are the old sites whose last call has failed, by backend id.
type oldSiteErrors map[string]struct {
	text  string
	tries int // failures in a row
}

// noteFailure logs an error that is new. If the driver keeps failing at a site that others
// may reach, it has another member take over.
func (rp *reprotector) noteFailure(ctx context.Context, failing oldSiteErrors, task fsm.SiteTask, err error) {
	last := failing[task.BackendID]
	if last.text != err.Error() {
		rp.logger.Warn("old site not ready, retrying", "site", task.BackendID, "state", task.State, "error", err)
	}
	last.text = err.Error()
	last.tries++
	failing[task.BackendID] = last
	if task.State == fsm.OldSiteUnreachable || last.tries%oldSiteTries > 0 || errors.Is(err, errCannotClose) { //mutant:old-site-stays-out-of-reach
		return
	}
	failed := fsm.SiteFailed{
		Host:      rp.svc.Host,
		BackendID: task.BackendID,
		Epoch:     rp.gate.lastTold(),
		Error:     sanitizeText(err.Error()),
	}
	if err := rp.report(ctx, failed); err != nil {
		rp.logger.Debug("failure at an old site not reported", "site", task.BackendID, "error", err)
	}
}

func (rp *reprotector) owedSites() (tasks []fsm.SiteTask, changed <-chan struct{}) {
	changed = rp.state.View(func(s *fsm.State) { tasks = s.OwedSites(rp.svc.Host) })
	return tasks, changed
}

// logOpenSites logs each site that has turned out to accept writes beside the active one.
func (rp *reprotector) logOpenSites(now, before []fsm.SiteTask) {
	for _, task := range now {
		if task.State == fsm.OldSiteOpen && !slices.Contains(before, task) {
			rp.logger.Error("old site accepts writes, closing it", "site", task.BackendID)
		}
	}
}

// runSiteTask makes one call for an old site and reports its result. The call ends when
// the state no longer wants it, as at the next failover. It also ends when another site
// turns out to be open: that site may take writes now, and a lost one may not answer.
func (rp *reprotector) runSiteTask(ctx context.Context, driver driverhost.Driver, task fsm.SiteTask) error {
	owed := func(s *fsm.State) bool {
		tasks := s.OwedSites(rp.svc.Host)
		return slices.Contains(tasks, task) && (isOpen(task) || !slices.ContainsFunc(tasks, isOpen)) //mutant:open-site-waits-for-a-lost-one
	}
	rp.gate.await(ctx, fsm.CallOldSite, owed)
	admitted, token, leave, err := rp.gate.enter(ctx, purpose{fsm.CallOldSite, owed}) //mutant:old-site-call-outlives-its-task
	if err != nil {
		return nil //nolint:nilerr // the call is not due any more, or must wait
	}
	report, err := rp.callForOldSite(admitted, driver, task, token)
	cancelled := context.Cause(admitted) != nil
	leave()
	if err != nil && cancelled {
		return nil //nolint:nilerr // the next task says whether the call is still due
	}
	if err != nil || report == nil {
		return err
	}
	return rp.report(ctx, report)
}

func isOpen(task fsm.SiteTask) bool { return task.State == fsm.OldSiteOpen }

// callForOldSite closes or resynchronises a site. It returns the report, or nil if the
// state already shows it.
func (rp *reprotector) callForOldSite(
	ctx context.Context, driver driverhost.Driver, task fsm.SiteTask, token driverhost.Token,
) (fsm.Command, error) {
	ctx, cancel := driverhost.WithProgressTimeout(ctx, oldSiteTimeout)
	defer cancel()
	req, uncheckedDisks := rp.siteRequest(task, token)

	// A resync discards what only the old site has. So until an operator asks for one, the site is only closed.
	if task.AskedIn == 0 {
		if err := driver.CloseSite(ctx, req); err != nil {
			return nil, fmt.Errorf("close: %w", err)
		}
		rp.logger.Info("old site closed", "site", task.BackendID, "epoch", token.Epoch)
		return fsm.SiteClosed{Host: rp.svc.Host, BackendID: task.BackendID, Epoch: token.Epoch}, nil
	}

	is, err := driver.ResyncSite(ctx, req)
	if err != nil {
		return nil, fmt.Errorf("resync: %w", err)
	}
	if uncheckedDisks > 0 {
		is.Left += uncheckedDisks
		is.Note = "some disks of instances have yet to be compared with Nova: check that Nova answers"
	}

	// The call is repeated until nothing is left. Commit only a report that changes what the state shows.
	report := fsm.SiteResynced{
		Host:      rp.svc.Host,
		BackendID: task.BackendID,
		Epoch:     token.Epoch,
		AskedIn:   task.AskedIn,
		Remaining: is.Left,
		Note:      sanitizeText(is.Note),
	}
	shown := false
	rp.state.View(func(s *fsm.State) { shown = s.ResyncShown(report) })
	if shown {
		return nil, nil //nolint:nilnil // nothing to report
	}
	rp.logger.Info("old site resyncing", "site", task.BackendID, "remaining", is.Left, "note", report.Note)
	return report, nil
}

// siteRequest also counts the disks that the old site must keep for now, see [fsm.State.AwaitsCheck].
func (rp *reprotector) siteRequest(task fsm.SiteTask, token driverhost.Token) (req driverhost.SiteRequest, uncheckedDisks uint64) {
	s := rp.cfg.State.Applied()
	cl, _ := s.Cluster(task.Cluster)
	req = driverhost.SiteRequest{
		Token:           token,
		BackendID:       task.BackendID,
		ActiveBackendID: cl.ActiveBackendID,
		Identity:        rp.boundIdentity(task.BackendID),
	}

	// A resync overwrites the old site's copies of req.Volumes. Each volume whose only data may be there goes into
	// req.Others.
	var unchecked []driverhost.Volume
	for v := range s.ReplicatedVolumes(task.Cluster) {
		if s.AwaitsCheck(&v) { //mutant:unchecked-disk-resynchronised
			unchecked = append(unchecked, volumeOf(v))
		} else {
			req.Volumes = append(req.Volumes, listed(s, v))
		}
	}
	req.Volumes, req.Others = following(req.Volumes) //mutant:missed-volume-resynchronised
	for v := range s.UnreplicatedVolumes(task.Cluster) {
		req.Others = append(req.Others, volumeOf(v))
	}
	req.Others = append(req.Others, unchecked...)
	return req, uint64(len(unchecked))
}

// oldSite returns the state of the site that a promotion has left. Without the capability,
// the storage closes and resynchronises its sites by itself, unless the driver says that the
// site accepts writes or may do so. After a demotion, the old site has all data and follows
// the new one, unless the driver says otherwise.
func oldSite(has driverhost.Capabilities, mode fsm.Mode, said driverhost.OldSite) fsm.OldSiteState {
	switch {
	case said == driverhost.OldSiteOpen:
		return fsm.OldSiteOpen
	case said == driverhost.OldSiteUnreachable:
		return fsm.OldSiteUnreachable
	case !has.Reprotect:
		return ""
	case mode == fsm.Planned:
		return fsm.OldSiteProtected
	case said == driverhost.OldSiteFenced:
		return fsm.OldSiteClosed
	}
	return fsm.OldSiteUnreachable
}
