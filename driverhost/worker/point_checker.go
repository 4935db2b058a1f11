package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// longestCheckPause bounds the pause between two checks of a point that has not arrived.
	longestCheckPause = time.Minute

	// A check that takes longer than comparingCall has compared a part of the point, so the next one follows at once.
	comparingCall = 2 * time.Second
)

// pointChecker is the [pointLoop] that reports when points have become usable at their targets.
type pointChecker struct {
	*pointSession

	awaited  map[pointAtSite]*awaitedPoint
	checks   backgroundCalls[[]checkResult]
	checking map[setAtSite]bool
	retryAt  map[setAtSite]time.Time // after an error, which the set's other points would get too

	// From the last plan.
	queue       [][]*awaitedPoint // by set and target; the one that has been due for longest comes first
	callsAtOnce int
}

type pointAtSite struct{ id, target string }

type setAtSite struct{ set, target string }

// awaitedPoint is a point that a target is not known to have.
type awaitedPoint struct {
	setAtSite

	request driverhost.PointRequest
	record  fsm.Point // at the time of that request; its disks change when one is retained

	since    time.Time
	dueAt    time.Time
	hopeless bool // it will never be usable there
}

func (p *awaitedPoint) isOutdated() bool {
	return slices.ContainsFunc(p.record.Disks, func(d fsm.PointDisk) bool { return d.Outdated })
}

type checkResult struct {
	driverhost.PointCheck

	point *awaitedPoint
	took  time.Duration
	err   error
}

func newPointChecker(session *pointSession) *pointChecker {
	c := &pointChecker{pointSession: session, checking: map[setAtSite]bool{}, retryAt: map[setAtSite]time.Time{}}
	c.checks.owner = &session.goroutines
	return c
}

// plan queues the points that are due, for each set and target.
func (c *pointChecker) plan(s *fsm.State) {
	earlier := c.awaited
	c.awaited = map[pointAtSite]*awaitedPoint{}
	c.queue = nil
	maps.DeleteFunc(c.retryAt, func(_ setAtSite, at time.Time) bool { return !time.Now().Before(at) })
	targets := s.PointTargets(c.cluster, "")
	for h := range s.PointHistories(c.cluster) {
		for _, target := range targets {
			if due := c.dueChecks(s, &h, target, earlier); len(due) > 0 {
				c.queue = append(c.queue, due)
			}
		}
	}
	slices.SortStableFunc(c.queue, func(a, b []*awaitedPoint) int { return a[0].dueAt.Compare(b[0].dueAt) })
	c.callsAtOnce = callsForRate(s.ClusterPoints(c.cluster).Policy)
}

func (c *pointChecker) step(ctx context.Context) error {
	err := c.finishChecks(ctx)
	for len(c.queue) > 0 && c.checks.open < c.callsAtOnce {
		due := c.queue[0]
		c.queue = c.queue[1:]
		c.checking[due[0].setAtSite] = true
		c.checks.start(func() []checkResult { return c.checkInOrder(ctx, due) })
	}
	return err
}

// dueChecks records the points of a history that a target lacks, and returns those to check now, in order.
func (c *pointChecker) dueChecks(s *fsm.State, h *fsm.PointHistory, target string, earlier map[pointAtSite]*awaitedPoint) (due []*awaitedPoint) {
	now := time.Now()
	for _, p := range slices.Backward(h.Points) {
		if len(p.Sites) == 0 || p.Discarded || p.IsWholeAt(target) {
			continue
		}

		key := pointAtSite{p.ID, target}
		awaited := earlier[key]
		if awaited == nil {
			awaited = &awaitedPoint{set: h.Set, target: target, since: now, dueAt: now}
		}
		c.awaited[key] = awaited

		// Every awaited point is recorded, but only the newest one that is due is checked. Outdated points go oldest
		// first, because a driver then compares only what has changed since the last.
		isSetBusy := c.checking[awaited.setAtSite] || !c.retryAt[awaited.setAtSite].IsZero()
		isHopeless := awaited.hopeless && slices.Equal(awaited.record.Disks, p.Disks)
		if (len(due) > 0 && !due[0].isOutdated()) || isSetBusy || isHopeless || now.Before(awaited.dueAt) {
			continue
		}
		if req, ok := checkRequest(s, &p, target); ok {
			awaited.request = req
			awaited.record = p
			due = slices.Insert(due, 0, awaited)
		}
	}
	return due
}

// checkRequest returns the request that compares a point's two copies, if all its volumes replicate from one site
// to the target. After a planned failover, it is the volumes' own site that the log lacks for the point.
func checkRequest(s *fsm.State, p *fsm.Point, target string) (req driverhost.PointRequest, ok bool) {
	stored := s.StoredVolumes(p)
	if len(stored) == 0 {
		return req, false
	}
	req = driverhost.PointRequest{ID: p.ID, Site: stored[0].Site, Target: target}
	if target == req.Site {
		other := slices.IndexFunc(p.Sites, func(site string) bool { return site != target })
		if other < 0 {
			return req, false
		}
		req.Target = p.Sites[other]
	}
	for _, v := range stored {
		if !v.Follows() || v.Site != req.Site {
			return req, false
		}
		req.Volumes = append(req.Volumes, volumeOf(v))
	}
	return req, p.UsableAt(req.Site) || target == req.Site
}

// checkInOrder continues while the checks are quick and succeed. A new replica has a whole history to check, and a large
// cloud plans too seldom for one point per plan.
func (c *pointChecker) checkInOrder(ctx context.Context, due []*awaitedPoint) (results []checkResult) {
	began := time.Now()
	for _, p := range due {
		result := c.check(ctx, p)
		results = append(results, result)
		if result.err != nil || !result.Usable || time.Since(began) > comparingCall {
			break
		}
	}
	return results
}

func (c *pointChecker) check(ctx context.Context, p *awaitedPoint) checkResult {
	began := time.Now()
	result := checkResult{point: p}
	result.err = c.call(ctx, c.hasPoint(p.set, p.request.ID), func(ctx context.Context, token driverhost.Token) (err error) {
		req := p.request
		req.Token = token
		result.PointCheck, err = c.driver.CheckPoint(ctx, req)
		return err
	})
	result.took = time.Since(began)
	return result
}

// finishChecks commits what the checks that have ended are certain of.
func (c *pointChecker) finishChecks(ctx context.Context) error {
	outcomes := slices.Concat(c.checks.collect()...)
	var reports []fsm.PointReport
	var failure error
	for _, o := range outcomes {
		p := o.point
		delete(c.checking, p.setAtSite)

		// The pause before the next check grows with the time for which the point has been awaited.
		if o.err == nil && o.took > comparingCall {
			p.since = time.Now()
		}
		p.dueAt = time.Now().Add(min(time.Since(p.since)/4, longestCheckPause))

		report := fsm.PointReport{Set: p.set, ID: p.request.ID}
		switch {
		case errors.Is(o.err, errNotAdmitted):
		case o.err != nil:
			c.retryAt[p.setAtSite] = p.dueAt
			failure = fmt.Errorf("check a recovery point at %s: %w", p.request.Target, o.err)
		case o.Problem != "":
			report.Problem = sanitizeText(o.Problem)
			c.logger.Warn("recovery point cannot be replicated", "set", p.set, "point", report.ID, "site", p.target, "cause", report.Problem)
			reports = append(reports, report)
		case o.Usable: //mutant:point-usable-before-it-arrives
			report.Sites = []string{p.request.Site, p.request.Target}
			report.Retained = p.record.UncheckedDisks()
			reports = append(reports, report)
		}
	}

	if err := c.commit(ctx, reports); err != nil {
		return err
	}
	for _, o := range outcomes {
		o.point.hopeless = o.err == nil && o.Problem != ""
	}
	return failure
}
