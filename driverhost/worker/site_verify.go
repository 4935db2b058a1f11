package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// sitesTimeout bounds one read of the sites, which may include the start of a process on a busy node.
const sitesTimeout = time.Minute

// errForeign means that a member must not work, because its storage or its registration
// belongs to another cluster.
var errForeign = errors.New("foreign storage")

// siteChecker reads the storage behind each site, and checks that it belongs to the member's cluster.
type siteChecker struct {
	*member

	status *conditionReporter
	starts startLimiter

	driverSites atomic.Pointer[driverhost.SiteReader] // of the open driver; nil without one
	ahead       lastLogged                            // why the storage is ahead of the log; guarded by mu
	lastReadAt  time.Time                             // only [Host.Sites] uses it
}

// attachDriver makes [siteChecker.readSitesNow] use an open driver.
func (sc *siteChecker) attachDriver(driver driverhost.Driver) {
	sc.driverSites.Store(new(driverhost.SiteReader(driver.Sites)))
}

// detachDriver undoes [siteChecker.attachDriver].
func (sc *siteChecker) detachDriver() { sc.driverSites.Store(nil) }

// checkStorage reads the sites and commits what it found. The log then binds the sites, or
// rejects the storage as foreign. The check needs no lease, because a member requests one
// only after the check has succeeded.
func (sc *siteChecker) checkStorage(ctx context.Context) error {
	done := sc.starts.acquire(ctx)
	attempt, cancel := context.WithTimeout(ctx, sitesTimeout)
	defer cancel()
	found, err := sc.svc.Sites(attempt)
	done()
	if err == nil {
		return sc.reportSites(ctx, found, false, (*fsm.State).SitesShown)
	}
	if ctx.Err() == nil {
		sc.status.noteProblem(err.Error())
	}
	return err
}

// reportSites commits what a member found, unless known reports that the state already
// shows it. It returns [errForeign] for the storage of another cluster. It omits
// unreachable sites, which are read again before they are used. more means that the report
// adds to an earlier one of this session.
func (sc *siteChecker) reportSites(
	ctx context.Context, found []driverhost.SiteReport, more bool, known func(*fsm.State, fsm.ReportSites) bool,
) error {
	cmd := fsm.ReportSites{Host: sc.svc.Host, More: more}
	for _, r := range found {
		if r.Identity == "" {
			sc.logger.Debug("site unreachable", "site", r.BackendID, "error", r.Error)
			continue
		}
		cmd.Sites = append(cmd.Sites, fsm.SiteReport{
			BackendID: r.BackendID, Identity: r.Identity, Epoch: r.Token.Epoch, Claim: r.Token.Claim,
			InUse: r.InUse, SinceEpoch: r.Since.Epoch, SinceClaim: r.Since.Claim,
			Volumes: r.Volumes, Aside: quarantinedAt(r),
		})
	}
	slices.SortFunc(cmd.Sites, func(a, b fsm.SiteReport) int { return strings.Compare(a.BackendID, b.BackendID) })

	var shown bool
	sc.state.View(func(s *fsm.State) { shown = known(s, cmd) })
	if !shown {
		if err := sc.report(ctx, cmd); err != nil {
			return fmt.Errorf("report the sites: %w", err)
		}
	}

	// The state has judged the report by now, and shows whose storage this is.
	sc.logAhead()
	return sc.status.checkOwnership()
}

// logAhead logs once that the storage is ahead of the log. The cluster then serves nothing
// until an operator decides.
func (sc *siteChecker) logAhead() {
	var reason string
	sc.state.View(func(s *fsm.State) { reason = explain.Refusal(s.AheadReason(sc.clusterName(s))) })
	sc.mu.Lock()
	changed := sc.ahead.changes(reason)
	sc.mu.Unlock()
	if reason != "" && changed {
		sc.logger.Error("storage is ahead of the log", "error", reason)
	}
}

// awaitStorage waits until this member has found the storage of its cluster.
func (sc *siteChecker) awaitStorage(ctx context.Context) {
	pause := newBackoff(sc.cfg.Retry)
	var logged lastLogged
	for sc.state.waitUntil(ctx, sc.isRegistered) && ctx.Err() == nil {
		err := sc.checkStorage(ctx)
		if err == nil {
			return
		}
		if errors.Is(err, driverhost.ErrProtocol) {
			sc.logger.Error("rejected driver program", "error", err)
			<-ctx.Done()
			return
		}
		if ctx.Err() == nil && logged.changes(err.Error()) {
			sc.status.noteProblem(explain.Error(err))
			sc.logger.Error("rejected storage", "error", err)
		}
		pause.wait(ctx)
	}
}

// readSitesNow reads the sites with the open driver, if there is one. The service's own reader
// starts a process, which is too much for each of a hundred clusters in a disaster.
func (sc *siteChecker) readSitesNow(ctx context.Context) ([]driverhost.SiteReport, error) {
	if open := sc.driverSites.Load(); open != nil {
		return (*open)(ctx)
	}
	defer sc.starts.acquire(ctx)()
	return sc.svc.Sites(ctx)
}

// verifySites reads the sites again before the driver is told a site or promotes one. A site
// that was unreachable at the start may turn out to be foreign storage.
func (sc *siteChecker) verifySites(ctx context.Context, driver driverhost.Driver) ([]driverhost.SiteReport, error) {
	return sc.readSites(ctx, driver, (*fsm.State).SitesShown)
}

// readSites returns the sites, and reports them unless known says that the state shows them.
func (sc *siteChecker) readSites(
	ctx context.Context, driver driverhost.Driver, known func(*fsm.State, fsm.ReportSites) bool,
) ([]driverhost.SiteReport, error) {
	attempt, cancel := context.WithTimeout(ctx, sitesTimeout)
	defer cancel()
	found, err := driver.Sites(attempt)
	if err != nil {
		return nil, err
	}
	return found, sc.reportSites(ctx, found, true, known)
}
