package driverhost

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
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
		err := w.measureOnce(ctx, driver)
		if err != nil && ctx.Err() == nil {
			err = w.reportUnusable(ctx, err)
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
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// measureOnce stores the stats, and returns why the active site is unusable, or nil.
func (w *worker) measureOnce(ctx context.Context, driver Driver) error {
	attempt, cancel := context.WithTimeout(ctx, 10*w.cfg.StatsEvery)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { // a driver that hangs in its storage ignores its context
		<-attempt.Done()
		if errors.Is(attempt.Err(), context.DeadlineExceeded) && ctx.Err() == nil {
			if err := w.reportUnusable(ctx, errNoAnswer); err != nil {
				w.logger.Debug("unresponsive storage not reported", "error", err)
			}
		}
	})
	stats, err := driver.Stats(attempt)
	if stats.At.IsZero() { // a driver whose active site is lost may measure only the targets
		stats.At = time.Now()
	}
	if err == nil || len(stats.Targets) > 0 {
		w.noteStats(&stats, err)
	}
	if err != nil {
		return fmt.Errorf("the active site is unusable: %w", err)
	}
	return nil
}

// noteStats keeps a measurement. The problem is that of the active site.
func (w *worker) noteStats(stats *Stats, problem error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stats = stats
	if w.down = problem != nil; !w.down {
		w.contact = stats
	}
	for _, target := range stats.Targets {
		if w.past[target.BackendID] == nil {
			w.past[target.BackendID] = &pastLag{}
		}
		w.past[target.BackendID].note(time.Now(), target.Lag)
	}
}

// reportUnusable reports why the site that the driver was told is unusable, unless the
// state already shows an error.
func (w *worker) reportUnusable(ctx context.Context, problem error) error {
	told := w.gate.lastTold()
	cmd := fsm.MemberSwitched{Host: w.svc.Host, Epoch: told, Error: text(problem.Error()), Serving: true} //mutant:serving-not-said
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

func (w *worker) noteSites(found []SiteReport) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sites, w.outdated = found, false
}

// Replication is a service's last measurement of one replication target.
type Replication struct {
	TargetStats

	Host      string    // of the service
	At        time.Time // of the measurement
	Reachable bool      // the driver reaches the target's storage

	Contact fsm.Contact // the last measurement in which the active site worked

	// SourceAnswers says that the driver reaches the active site, even if it cannot use it.
	SourceAnswers bool

	// Past is the longest lag in each of the last minutes, up to an hour, the newest last. It
	// is negative for a minute in which the lag was unknown.
	Past []time.Duration
}

// Replication returns the last measurements by this node's service in a cluster. It is
// empty if the node has no such service, or has not measured yet.
func (h *Host) Replication(cluster string) []Replication {
	w, err := h.workerIn(cluster)
	if err != nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stats == nil {
		return nil
	}
	all := make([]Replication, len(w.stats.Targets))
	for i, target := range w.stats.Targets {
		lost := slices.ContainsFunc(w.sites, func(r SiteReport) bool { return r.BackendID == target.BackendID && r.Identity == "" })
		all[i] = Replication{TargetStats: target, Host: w.svc.Host, At: w.stats.At, Reachable: !lost, Contact: w.contactOf(target), SourceAnswers: w.sourceAnswers()}
		if past := w.past[target.BackendID]; past != nil {
			all[i].Past = slices.Clone(past.most)
		}
	}
	return all
}

// sourceAnswers reports whether the driver has found the one site that is not a target. The
// caller holds w.mu.
func (w *worker) sourceAnswers() bool {
	return !w.outdated && slices.ContainsFunc(w.sites, func(r SiteReport) bool {
		return r.Identity != "" && !slices.ContainsFunc(w.stats.Targets, func(t TargetStats) bool { return t.BackendID == r.BackendID })
	})
}

// contactOf returns how far a target was behind when the active site last worked. The caller
// holds w.mu.
func (w *worker) contactOf(target TargetStats) fsm.Contact {
	if w.contact == nil {
		return fsm.Contact{}
	}
	i := slices.IndexFunc(w.contact.Targets, func(t TargetStats) bool { return t.BackendID == target.BackendID })
	if i < 0 { // it was the active site then
		return fsm.Contact{}
	}
	lag := w.contact.Targets[i].Lag
	if lag < 0 { // the target was away then, and the lag has only grown since
		lag = target.Lag
	}
	return fsm.Contact{At: fsm.TimeOf(w.contact.At), LagKnown: lag >= 0, LagMS: max(lag, 0).Milliseconds(), Down: w.down}
}
