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
	return reports(ctx, d.sites), nil
}

// reports reads all sites at once.
func reports(ctx context.Context, sites map[string]*site) []driverhost.SiteReport {
	ids := slices.Sorted(maps.Keys(sites))
	all := make([]driverhost.SiteReport, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() {
			within := answerWithin
			if sites[id].awaited(ctx) {
				within = driverhost.SlowSite
			}
			ctx, cancel := context.WithTimeoutCause(ctx, within, errNoAnswer)
			defer cancel()
			r, err := sites[id].report(ctx)
			if err != nil {
				r = driverhost.SiteReport{Error: sites[id].withCause(ctx, err).Error(), Silent: sites[id].mute(err)}
			}
			r.BackendID = id
			all[i] = r
		})
	}
	wg.Wait()
	return all
}

// answers returns an error unless a site reports itself in time.
func answers(ctx context.Context, s *site) error {
	if r := reports(ctx, map[string]*site{s.id: s})[0]; r.Error != "" {
		return errors.New(r.Error)
	}
	return nil
}

// awaited reports whether a failover cannot do without the site.
func (s *site) awaited(ctx context.Context) bool {
	return slices.Contains(driverhost.Awaited(ctx), s.id)
}

// report returns what the site says about itself. While an earlier question is overdue, it
// returns an error at once. That saves a failover the wait for a lost site, and keeps
// questions from piling up. A site that a failover awaits is asked anyway.
func (s *site) report(ctx context.Context) (driverhost.SiteReport, error) {
	s.mu.Lock()
	first, overdue := s.asked.IsZero(), s.overdue()
	if first {
		s.asked = time.Now()
	}
	s.mu.Unlock()
	if overdue && !s.awaited(ctx) {
		return driverhost.SiteReport{}, errNoAnswer
	}
	return ask(ctx, func() (r driverhost.SiteReport, err error) {
		if first {
			defer func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				s.asked = time.Time{}
			}()
		}
		asked := time.Now()
		r, err = s.read(ctx)
		if code(err) == codeBlocklisted { // the next call connects again
			r, err = s.read(ctx)
		}
		s.noteEnd(asked, err)
		return r, err
	})
}

// overdue reports whether the site has failed to answer a question in time. The caller holds
// the lock.
func (s *site) overdue() bool { return !s.asked.IsZero() && time.Since(s.asked) > answerWithin }

// silent is overdue for a caller without the lock.
func (s *site) silent() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.overdue()
}

func (s *site) read(ctx context.Context) (r driverhost.SiteReport, err error) {
	err = s.use(ctx, func(p *pool) error {
		// On a loaded cluster, these requests would not fit into answerWithin one after the other.
		var (
			rec          record
			names, aside []string
			groups       places
			errs         [3]error
			wg           sync.WaitGroup
		)
		wg.Go(func() { rec, _, errs[0] = p.record() })
		wg.Go(func() { names, aside, errs[1] = s.recentContents(p) })
		wg.Go(func() { groups, errs[2] = p.places() })
		wg.Go(func() { r.Pulse = s.pulse(p) })
		wg.Wait()
		if err := cmp.Or(errs[:]...); err != nil {
			return err
		}
		r.Volumes, r.Aside = uint64(len(names)), groups.aside(aside)
		r.Identity, r.Token, r.InUse = p.identity, rec.Token, rec.Open
		r.PulseEvery = greetsEvery
		if rec.Open {
			r.Since = rec.Since
		}
		return nil
	})
	return r, err
}

// siteContents is the last list of a site's images.
type siteContents struct {
	volumes, aside []string
	slow           bool // the list took too long to wait for it in a report
	renewing       bool
}

// recentContents returns [pool.contents] for a report. The list grows with the pool, and must not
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
		return last.volumes, slices.Clone(last.aside), nil
	}
	return s.renewContents(p)
}

func (s *site) renewContents(p *pool) (volumes, aside []string, err error) {
	began := time.Now()
	volumes, aside, err = p.contents()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.contents = siteContents{volumes: volumes, aside: slices.Clone(aside), slow: err == nil && time.Since(began) > answerWithin/2}
	return volumes, aside, err
}
