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

// readReports reads all sites at once.
func readReports(ctx context.Context, sites map[string]*site) []driverhost.SiteReport {
	ids := slices.Sorted(maps.Keys(sites))
	all := make([]driverhost.SiteReport, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() {
			within := answerWithin
			if sites[id].isAwaited(ctx) {
				within = driverhost.SlowSite
			}
			ctx, cancel := context.WithTimeoutCause(ctx, within, errNoAnswer)
			defer cancel()
			r, err := sites[id].report(ctx)
			if err != nil {
				r = driverhost.SiteReport{Error: sites[id].withCause(ctx, err).Error(), Silent: sites[id].isUnreachable(err)}
			}
			r.BackendID = id
			all[i] = r
		})
	}
	wg.Wait()
	return all
}

// checkReachable returns an error unless a site reports itself in time.
func checkReachable(ctx context.Context, s *site) error {
	if r := readReports(ctx, map[string]*site{s.id: s})[0]; r.Error != "" {
		return errors.New(r.Error)
	}
	return nil
}

// isAwaited reports whether a failover cannot do without the site.
func (s *site) isAwaited(ctx context.Context) bool {
	return slices.Contains(driverhost.Awaited(ctx), s.id)
}

// report returns what the site says about itself. While an earlier question is overdue, it
// returns an error at once. That saves a failover the wait for a lost site, and keeps
// questions from piling up. A site that a failover awaits is asked anyway.
func (s *site) report(ctx context.Context) (driverhost.SiteReport, error) {
	s.mu.Lock()
	first, overdue := s.asked.IsZero(), s.isOverdueLocked()
	if first {
		s.asked = time.Now()
	}
	s.mu.Unlock()
	if overdue && !s.isAwaited(ctx) {
		return driverhost.SiteReport{}, errNoAnswer
	}
	return runCancellable(ctx, func() (r driverhost.SiteReport, err error) {
		if first {
			defer func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				s.asked = time.Time{}
			}()
		}
		asked := time.Now()
		r, err = s.readReport(ctx)
		if cephCode(err) == codeBlocklisted { // the next call connects again
			r, err = s.readReport(ctx)
		}
		s.noteLateAnswer(asked, err)
		return r, err
	})
}

// isOverdueLocked reports whether the site has failed to answer a question in time. The caller holds
// the lock.
func (s *site) isOverdueLocked() bool { return !s.asked.IsZero() && time.Since(s.asked) > answerWithin }

// isOverdue is overdue for a caller without the lock.
func (s *site) isOverdue() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isOverdueLocked()
}

func (s *site) readReport(ctx context.Context) (r driverhost.SiteReport, err error) {
	err = s.withPool(ctx, func(p *pool) error {
		// On a loaded cluster, these requests would not fit into answerWithin one after the other.
		var (
			rec          siteRecord
			names, aside []string
			groups       groupLocations
			errs         [3]error
			wg           sync.WaitGroup
		)
		wg.Go(func() { rec, _, errs[0] = p.readRecord() })
		wg.Go(func() { names, aside, errs[1] = s.recentContents(p) })
		wg.Go(func() { groups, errs[2] = p.readGroupLocations() })
		wg.Go(func() { r.Pulse = s.heartbeat(p) })
		wg.Wait()
		if err := cmp.Or(errs[:]...); err != nil {
			return err
		}
		r.Volumes, r.Aside = uint64(len(names)), groups.describeQuarantined(aside)
		r.Identity, r.Token, r.InUse = p.identity, rec.Token, rec.Open
		r.PulseEvery = heartbeatEvery
		if rec.Open {
			r.Since = rec.Since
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
