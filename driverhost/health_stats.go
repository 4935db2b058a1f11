package driverhost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// measure periodically reads the driver's stats and sites, so that readers of the stats
// never wait for storage that does not answer. If the active site becomes unusable,
// measure reports it. The driver is then told the site again, with growing pauses, until
// that succeeds.
func (w *worker) measure(ctx context.Context, driver Driver) {
	tick := time.NewTicker(w.cfg.StatsEvery)
	defer tick.Stop()
	for {
		told := w.gate.lastTold()
		err := w.measureOnce(ctx, driver)
		if err != nil && ctx.Err() == nil && !errors.Is(err, ErrLeaseEnded) {
			err = w.reportUnusable(ctx, told, err)
		}
		if err == nil {
			var found []SiteReport
			found, err = w.readSites(ctx, driver, (*fsm.State).SitesCurrent)
			w.noteSites(found)
			w.discard(ctx, driver)
			err = errors.Join(err, w.reportReturned(ctx, found))
		}
		if err != nil {
			w.logger.Debug("storage measurement failed", "error", err)
		}
		if !receive(ctx, tick.C) {
			return
		}
	}
}

// measureOnce stores the stats, and returns why the active site is unusable, or nil. A measurement
// that has lost its lease says nothing about the site, and returns [ErrLeaseEnded].
func (w *worker) measureOnce(ctx context.Context, driver Driver) error {
	held, _ := w.svc.Lease.Current()
	if held == nil {
		return ErrLeaseEnded
	}
	told := w.gate.lastTold()
	attempt, end := withLease(ctx, held, w.svc.Lease)
	defer end(context.Canceled)
	attempt, stop := afterNoProgress(attempt, 10*w.cfg.StatsEvery, func() { // a driver that hangs in its storage ignores its context
		end(errNoAnswer)
		w.noteStats(&Stats{At: time.Now()}, told, errNoAnswer)
		if err := w.reportUnusable(ctx, told, errNoAnswer); err != nil {
			w.logger.Debug("unresponsive storage not reported", "error", err)
		}
	})
	before := w.cfg.State.Applied()
	stats, err := driver.Stats(attempt)
	stop()
	if lostOnlyLease(attempt, err) { //mutant:lapse-blames-the-site
		return ErrLeaseEnded
	}
	if stats.At.IsZero() { // a driver whose active site is lost may measure only the targets
		stats.At = time.Now()
	}
	if err == nil || len(stats.Targets) > 0 || ctx.Err() == nil && !errors.Is(err, ErrDriverLost) {
		w.noteStats(&stats, told, err)
	}
	pools := w.poolsOf(before, &stats)
	w.noteAbilities(driver, &stats, pools, err)
	if err != nil {
		return fmt.Errorf("the active site is unusable: %w", err)
	}
	w.noteSpace(before, told, stats.At, pools)
	return nil
}

// noteStats keeps a measurement of a driver that was told an epoch, or 0. The problem is that of
// the active site.
func (w *worker) noteStats(stats *Stats, told uint64, problem error) {
	applied := w.cfg.State.Applied()
	if w.svc.Probe != nil {
		stats.Targets = w.probedTargets(applied)
	}
	replicas := w.tracker.reports(applied, w.clusterName(applied), stats)
	var contact *keptContact
	var switched []Switched
	w.state.View(func(s *fsm.State) {
		contact = w.contactIn(s, stats, replicas)
		switched = w.switchedOf(s, stats.Strays, told)
	})
	if problem == nil && told != contact.Token.Epoch {
		contact.Token = Token{} // the driver may have measured a site that the cluster has left
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.noteContact(contact, problem)
	if len(switched) > 0 && len(w.switched) == 0 {
		w.logger.Error("volumes were switched at the storage", "volumes", len(switched), "first", switched[0].VolumeID)
	}
	w.down, w.switched = problem != nil, switched
	switch {
	case problem == nil || len(stats.Targets) > 0:
		w.stats = stats
		w.replicas = replicas
		w.journals.note(time.Now(), stats)
	case w.stats == nil && w.contact != nil: // the contact of an earlier agent is all that is known
		w.stats = w.contact.stats()
	}
	for _, target := range stats.Targets {
		if w.past[target.BackendID] == nil {
			w.past[target.BackendID] = &pastLag{}
		}
		w.past[target.BackendID].note(time.Now(), target.Lag)
	}
}

// reportUnusable reports why the site that the driver was told is unusable, unless the
// state already shows an error. Told is from before the measurement, which may outlast a failover.
func (w *worker) reportUnusable(ctx context.Context, told uint64, problem error) error {
	cmd := fsm.MemberSwitched{Host: w.svc.Host, Epoch: told, Error: sanitizeText(problem.Error()), Serving: true} //mutant:serving-not-said
	owed := false
	w.state.View(func(s *fsm.State) {
		svc, _ := s.Service(w.svc.Host)
		cl, _ := s.Cluster(svc.ClusterName())
		cmd.ActiveBackendID = cl.ActiveBackendID
		owed = told != 0 && told == cl.Epoch && svc.Reported.Epoch == told && svc.Reported.Error == ""
	})
	if !owed {
		return nil
	}
	w.mu.Lock()
	w.outdated = true
	w.mu.Unlock()
	w.logger.Error("active site became unusable", "site", cmd.ActiveBackendID, "epoch", told, "error", problem)
	return w.report(ctx, cmd)
}

func (w *worker) lastStats() (Stats, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stats == nil {
		return Stats{}, false
	}
	return *w.stats, true
}

// forgetStats drops measurements that no driver renews.
func (w *worker) forgetStats() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stats, w.contact, w.restored, w.sites, w.switched = nil, nil, nil, nil, nil
	w.replicas = nil
	w.journals = journalForecast{}
	clear(w.past)
}

func (w *worker) noteSites(found []SiteReport) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sites, w.outdated = found, false
	away := map[string]time.Time{}
	for _, r := range found {
		if r.Identity == "" {
			away[r.BackendID] = cmp.Or(w.awaySince[r.BackendID], time.Now())
		}
	}
	w.awaySince = away
}
