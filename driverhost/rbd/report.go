//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// answerWithin is how long a site may take to report itself.
const answerWithin = 1500 * time.Millisecond

var errNoAnswer = errors.New("the cluster does not answer")

// Sites implements [driverhost.Driver].
func (d *Driver) Sites(ctx context.Context) ([]driverhost.SiteReport, error) {
	return readReports(ctx, d.sites), nil
}

// readReports reads all sites at once, and returns their reports in the order of their ids.
func readReports(ctx context.Context, sites map[string]*site) []driverhost.SiteReport {
	ids := slices.Sorted(maps.Keys(sites))
	reports := make([]driverhost.SiteReport, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() {
			reports[i] = sites[id].reportInTime(ctx)
			reports[i].BackendID = id
		})
	}
	wg.Wait()
	return reports
}

// reportInTime returns the site's report, or one that says why the site has not answered in time.
func (s *site) reportInTime(ctx context.Context) driverhost.SiteReport {
	timeout := answerWithin
	if s.isAwaited(ctx) {
		timeout = driverhost.SlowSite
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errNoAnswer)
	defer cancel()
	report, err := s.report(ctx)
	if err != nil {
		return driverhost.SiteReport{Error: s.withCause(ctx, err).Error(), Silent: s.isUnreachable(err)}
	}
	return report
}

// checkReachable returns an error unless a site's report can be read in time.
func checkReachable(ctx context.Context, s *site) error {
	report := readReports(ctx, map[string]*site{s.id: s})[0]
	if report.Error != "" {
		return errors.New(report.Error)
	}
	return nil
}

// awaitReachable repeats [checkReachable] for up to [callWithin].
func awaitReachable(ctx context.Context, s *site) error {
	return retry(ctx, callWithin, func() (again bool, err error) { return true, checkReachable(ctx, s) })
}

// isAwaited reports whether a failover cannot do without the site.
func (s *site) isAwaited(ctx context.Context) bool {
	return slices.Contains(driverhost.Awaited(ctx), s.id)
}

// report reads the site's report. While an earlier read is overdue, it returns an error at once. That
// saves a failover the wait for an unreachable site, and keeps reads from piling up. A site that a
// failover awaits is read anyway.
func (s *site) report(ctx context.Context) (driverhost.SiteReport, error) {
	s.mu.Lock()
	isOldestRead := s.asked.IsZero()
	overdue := s.isOverdueLocked()
	if isOldestRead {
		s.asked = time.Now()
	}
	s.mu.Unlock()
	if overdue && !s.isAwaited(ctx) {
		return driverhost.SiteReport{}, errNoAnswer
	}

	return runCancellable(ctx, func() (r driverhost.SiteReport, err error) {
		if isOldestRead {
			defer func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				s.asked = time.Time{}
			}()
		}
		asked := time.Now()
		r, err = s.readReport(ctx)
		if isBlocklisted(err) {
			r, err = s.readReport(ctx) // with a new connection
		}
		s.noteLateAnswer(asked, err)
		return r, err
	})
}

// isOverdueLocked is [site.isOverdue] for a caller that holds s.mu.
func (s *site) isOverdueLocked() bool { return !s.asked.IsZero() && time.Since(s.asked) > answerWithin }

// isOverdue reports whether a read of the site's report has been running for over [answerWithin].
func (s *site) isOverdue() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isOverdueLocked()
}

func (s *site) readReport(ctx context.Context) (r driverhost.SiteReport, err error) {
	err = s.withPool(ctx, func(p *pool) error {
		// On a loaded cluster, these requests would not fit into answerWithin one after the other.
		var (
			record                          siteRecord
			volumes, quarantined            []string
			groups                          groupLocations
			recordErr, imagesErr, groupsErr error
			wg                              sync.WaitGroup
		)
		// One request uses the other connection, so that a blocklisted one is replaced before a failover needs it.
		wg.Go(func() { record, _, recordErr = p.forCall(allowLockBreaking(ctx)).readRecord() })
		wg.Go(func() { volumes, quarantined, imagesErr = s.recentContents(p) })
		wg.Go(func() { groups, groupsErr = p.readGroupLocations() })
		wg.Go(func() { r.Pulse = s.heartbeat(p) })
		wg.Wait()
		if err := cmp.Or(recordErr, imagesErr, groupsErr); err != nil {
			return err
		}

		r.Volumes = uint64(len(volumes))
		r.Aside = groups.describeQuarantined(quarantined)
		r.Identity = p.identity
		r.Token = record.Token
		r.InUse = record.Open
		r.PulseEvery = heartbeatEvery
		if record.Open {
			r.Since = record.Since
		}
		return nil
	})
	return r, err
}

// siteContents is the last list of a site's images.
type siteContents struct {
	volumes, quarantined []string
	slow                 bool // the list took too long to wait for it in a report
	renewing             bool
}

// recentContents returns [pool.listImages] for a report. The list grows with the pool, and must not
// make a large site look unreachable. So a slow list is renewed in the background.
func (s *site) recentContents(p *pool) (volumes, aside []string, err error) {
	s.mu.Lock()
	last := s.contents
	if last.slow && !last.renewing {
		s.contents.renewing = true
		s.users.Go(func() { _, _, _ = s.renewContents(p) }) // after an error, the next report lists again
	}
	s.mu.Unlock()
	if last.slow {
		return last.volumes, slices.Clone(last.quarantined), nil
	}
	return s.renewContents(p)
}

func (s *site) renewContents(p *pool) (volumes, aside []string, err error) {
	began := time.Now()
	volumes, aside, err = p.listImages()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.contents = siteContents{volumes: volumes, quarantined: slices.Clone(aside), slow: err == nil && time.Since(began) > answerWithin/2}
	return volumes, aside, err
}
