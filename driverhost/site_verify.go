package driverhost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// sitesTimeout bounds one read of the sites, which may include the start of a process on a busy node.
const sitesTimeout = time.Minute

// errForeign means that a member must not work, because its storage or its registration
// belongs to another cluster.
var errForeign = errors.New("foreign storage")

// checkStorage reads the sites and commits what it found. The log then binds the sites, or
// rejects the storage as foreign. The check needs no lease, because a member requests one
// only after the check has succeeded.
func (w *worker) checkStorage(ctx context.Context) error {
	done := w.starts.acquire(ctx)
	attempt, cancel := context.WithTimeout(ctx, sitesTimeout)
	defer cancel()
	found, err := w.svc.Sites(attempt)
	done()
	if err == nil {
		return w.reportSites(ctx, found, false, (*fsm.State).SitesShown)
	}
	if ctx.Err() == nil {
		w.noteProblem(err.Error())
	}
	return err
}

// reportSites commits what a member found, unless known reports that the state already
// shows it. It returns [errForeign] for the storage of another cluster. It omits
// unreachable sites, which are read again before they are used. more means that the report
// adds to an earlier one of this session.
func (w *worker) reportSites(ctx context.Context, found []SiteReport, more bool, known func(*fsm.State, fsm.ReportSites) bool) error {
	cmd := fsm.ReportSites{Host: w.svc.Host, More: more}
	for _, r := range found {
		if r.Identity == "" {
			w.logger.Debug("site unreachable", "site", r.BackendID, "error", r.Error)
			continue
		}
		cmd.Sites = append(cmd.Sites, fsm.SiteReport{
			BackendID: r.BackendID, Identity: r.Identity, Epoch: r.Token.Epoch, Claim: r.Token.Claim,
			InUse: r.InUse, SinceEpoch: r.Since.Epoch, SinceClaim: r.Since.Claim, Volumes: r.Volumes, Aside: w.asideOf(r),
		})
	}
	slices.SortFunc(cmd.Sites, func(a, b fsm.SiteReport) int { return strings.Compare(a.BackendID, b.BackendID) })
	var shown bool
	w.state.View(func(s *fsm.State) { shown = known(s, cmd) })
	if !shown {
		if err := w.report(ctx, cmd); err != nil {
			return fmt.Errorf("report the sites: %w", err)
		}
	}
	w.logAhead()
	return w.foreign()
}

// logAhead logs once that the storage is ahead of the log. The cluster then serves nothing
// until an operator decides.
func (w *worker) logAhead() {
	var reason string
	w.state.View(func(s *fsm.State) { reason = explain.Refusal(s.AheadReason(w.clusterName(s))) })
	w.mu.Lock()
	changed := w.ahead.changes(reason)
	w.mu.Unlock()
	if reason != "" && changed {
		w.logger.Error("storage is ahead of the log", "error", reason)
	}
}

// foreign returns why this member must not use its storage, or nil. The service may be
// registered in another cluster, or the storage may belong to one.
func (w *worker) foreign() error {
	var problem string
	w.state.View(func(s *fsm.State) {
		problem = explain.Refusal(cmp.Or(s.Misplaced(w.svc.Host, w.svc.Cluster), s.Foreign(w.svc.Host))) //mutant:misplaced-service-not-shown
	})
	if problem != "" { //mutant:lease-before-the-storage-is-known
		w.noteProblem(problem)
		return fmt.Errorf("%w: %s", errForeign, problem)
	}
	return nil
}

// awaitStorage waits until this member has found the storage of its cluster.
func (w *worker) awaitStorage(ctx context.Context) {
	pause := newBackoff(w.cfg.Retry)
	var logged lastLogged
	for w.state.waitUntil(ctx, w.isRegistered) && ctx.Err() == nil {
		err := w.checkStorage(ctx)
		if err == nil {
			return
		}
		if errors.Is(err, ErrProtocol) {
			w.logger.Error("rejected driver program", "error", err)
			<-ctx.Done()
			return
		}
		if ctx.Err() == nil && logged.changes(err.Error()) {
			w.noteProblem(explain.Error(err))
			w.logger.Error("rejected storage", "error", err)
		}
		pause.wait(ctx)
	}
}

// identity returns the identity of the storage that a site of this service's cluster is
// bound to.
func (w *worker) identity(backendID string) (identity string) {
	w.state.View(func(s *fsm.State) {
		site, _ := s.Site(w.clusterName(s), backendID)
		identity = site.Identity
	})
	return identity
}

// verifySites reads the sites again before the driver is told a site or promotes one. A site
// that was unreachable at the start may turn out to be foreign storage.
func (w *worker) verifySites(ctx context.Context, driver Driver) ([]SiteReport, error) {
	return w.readSites(ctx, driver, (*fsm.State).SitesShown)
}

// readSites returns the sites, and reports them unless known says that the state shows them.
func (w *worker) readSites(ctx context.Context, driver Driver, known func(*fsm.State, fsm.ReportSites) bool) ([]SiteReport, error) {
	attempt, cancel := context.WithTimeout(ctx, sitesTimeout)
	defer cancel()
	found, err := driver.Sites(attempt)
	if err != nil {
		return nil, err
	}
	return found, w.reportSites(ctx, found, true, known)
}
