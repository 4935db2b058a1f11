package worker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// storageMonitor measures the storage through the open driver, and reports an active site that is unusable.
type storageMonitor struct {
	*member

	sites        *siteChecker
	measurements *measurementStore
	placement    *placementReporter
}

// run periodically reads the driver's stats and sites, so that readers of the stats
// never wait for storage that does not answer. If the active site becomes unusable,
// measure reports it. The driver is then told the site again, with growing pauses, until
// that succeeds.
func (sm *storageMonitor) run(ctx context.Context, driver driverhost.Driver) {
	tick := time.NewTicker(sm.cfg.StatsEvery)
	defer tick.Stop()
	for {
		told := sm.gate.lastTold()
		err := sm.measureOnce(ctx, driver)
		if err != nil && ctx.Err() == nil && !errors.Is(err, driverhost.ErrLeaseEnded) {
			err = sm.reportUnusable(ctx, told, err)
		}

		if err == nil {
			var found []driverhost.SiteReport
			found, err = sm.sites.readSites(ctx, driver, (*fsm.State).SitesCurrent)
			sm.measurements.noteSites(found)
			sm.discardQuarantined(ctx, driver)
			err = errors.Join(err, sm.reportReturned(ctx, found))
		}

		if err != nil {
			sm.logger.Debug("storage measurement failed", "error", err)
		}
		if !receive(ctx, tick.C) {
			return
		}
	}
}

// measureOnce stores the stats, and returns why the active site is unusable, or nil. A measurement
// that has lost its lease says nothing about the site, and returns [driverhost.ErrLeaseEnded].
func (sm *storageMonitor) measureOnce(ctx context.Context, driver driverhost.Driver) error {
	held, _ := sm.svc.Lease.Current()
	if held == nil {
		return driverhost.ErrLeaseEnded
	}

	told := sm.gate.lastTold()
	attempt, end := withLease(ctx, held, sm.svc.Lease)
	defer end(context.Canceled)

	// A driver that hangs in its storage ignores its context.
	attempt, stop := afterNoProgress(attempt, 10*sm.cfg.StatsEvery, func() {
		end(errNoAnswer)
		sm.measurements.noteStats(&driverhost.Stats{At: time.Now()}, told, errNoAnswer)
		if err := sm.reportUnusable(ctx, told, errNoAnswer); err != nil {
			sm.logger.Debug("unresponsive storage not reported", "error", err)
		}
	})
	before := sm.cfg.State.Applied()
	stats, err := driver.Stats(attempt)
	stop()
	if lostOnlyLease(attempt, err) { //mutant:lapse-blames-the-site
		return driverhost.ErrLeaseEnded
	}

	if stats.At.IsZero() { // a driver whose active site is lost may measure only the targets
		stats.At = time.Now()
	}
	storageFailed := ctx.Err() == nil && !errors.Is(err, driverhost.ErrDriverLost) // and not the agent or the driver
	if err == nil || len(stats.Targets) > 0 || storageFailed {
		sm.measurements.noteStats(&stats, told, err)
	}

	// The abilities are reported even while the site is unusable. Its space is unknown then.
	pools := sm.placement.poolsOf(&stats)
	sm.placement.noteAbilities(driver, &stats, pools, err)
	if err != nil {
		return fmt.Errorf("the active site is unusable: %w", err)
	}
	sm.placement.noteSpace(before, told, &stats, pools)
	return nil
}

// reportReturned makes another survey due if a site answers that the last one has missed.
func (sm *storageMonitor) reportReturned(ctx context.Context, sites []driverhost.SiteReport) error {
	var cl fsm.Cluster
	sm.state.View(func(s *fsm.State) { cl, _ = s.Cluster(sm.clusterName(s)) })
	for _, site := range sites {
		if site.Identity != "" && cl.Survey.Awaits(site.BackendID) {
			return sm.report(ctx, fsm.ReportFound{Host: sm.svc.Host, Epoch: cl.Epoch, Returned: site.BackendID})
		}
	}
	return nil
}

// reportUnusable reports why the site that the driver was told is unusable, unless the
// state already shows an error. Told is from before the measurement, which may outlast a failover.
func (sm *storageMonitor) reportUnusable(ctx context.Context, told uint64, problem error) error {
	cmd := fsm.MemberSwitched{Host: sm.svc.Host, Epoch: told, Error: sanitizeText(problem.Error()), Serving: true} //mutant:serving-not-said
	owed := false
	sm.state.View(func(s *fsm.State) {
		svc, _ := s.Service(sm.svc.Host)
		cl, _ := s.Cluster(svc.ClusterName())
		cmd.ActiveBackendID = cl.ActiveBackendID
		owed = told != 0 && told == cl.Epoch && svc.Reported.Epoch == told && svc.Reported.Error == ""
	})
	if !owed {
		return nil
	}
	sm.measurements.markSitesOutdated()
	sm.logger.Error("active site became unusable", "site", cmd.ActiveBackendID, "epoch", told, "error", problem)
	return sm.report(ctx, cmd)
}
