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

const (
	// longestCheckPause bounds the pause between two checks of a point that has not arrived.
	longestCheckPause = time.Minute

	// A check that takes longer than comparingCall has compared a part of the point, so the next one follows at once.
	comparingCall = 2 * time.Second
)

// pointChecker reports when points have become usable at their targets.
type pointChecker struct {
	*pointSession

	awaited map[pointAtSite]*awaitedPoint
}

type pointAtSite struct{ id, target string }

// awaitedPoint is a point that a target is not known to have.
type awaitedPoint struct {
	set     string
	request driverhost.PointRequest

	since    time.Time
	dueAt    time.Time
	hopeless bool // it will never be usable there
}

// round is a [pointRound]. It checks the newest point that is due, for each set and target.
func (c *pointChecker) round(s *fsm.State) func(context.Context) error {
	earlier := c.awaited
	c.awaited = map[pointAtSite]*awaitedPoint{}
	var due []*awaitedPoint
	for h := range s.PointHistories(c.cluster) {
		for _, target := range s.PointTargets(c.cluster, "") {
			if next := c.nextCheck(s, &h, target, earlier); next != nil {
				due = append(due, next)
			}
		}
	}

	return func(ctx context.Context) (firstFailure error) {
		for wave := range slices.Chunk(due, 4*pointCallsAtOnce) {
			if err := c.checkAll(ctx, wave); firstFailure == nil {
				firstFailure = err
			}
		}
		return firstFailure
	}
}

// nextCheck records the points of a history that a target lacks, and returns the one to check now, or nil.
func (c *pointChecker) nextCheck(s *fsm.State, h *fsm.PointHistory, target string, earlier map[pointAtSite]*awaitedPoint) (next *awaitedPoint) {
	now := time.Now()
	for _, p := range slices.Backward(h.Points) {
		if len(p.Sites) == 0 || p.Discarded || p.UsableAt(target) {
			continue
		}

		key := pointAtSite{p.ID, target}
		awaited := earlier[key]
		if awaited == nil {
			awaited = &awaitedPoint{set: h.Set, since: now}
		}
		c.awaited[key] = awaited

		// Every awaited point is recorded, but only the newest one that is due is checked.
		if next != nil || awaited.hopeless || now.Before(awaited.dueAt) {
			continue
		}
		if req, ok := checkRequest(s, &p, target); ok {
			awaited.request = req
			next = awaited
		}
	}
	return next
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
		req.Target = p.Sites[0]
	}
	for _, v := range stored {
		if !v.Follows() || v.Site != req.Site {
			return req, false
		}
		req.Volumes = append(req.Volumes, volumeOf(v))
	}
	return req, p.UsableAt(req.Site) || target == req.Site
}

// checkAll checks some points at the same time, and commits what is certain.
func (c *pointChecker) checkAll(ctx context.Context, points []*awaitedPoint) error {
	type outcome struct {
		driverhost.PointCheck

		err  error
		took time.Duration
	}
	outcomes := mapConcurrently(points, func(p *awaitedPoint) (o outcome) {
		began := time.Now()
		defer func() { o.took = time.Since(began) }()
		o.err = c.call(ctx, c.hasPoint(p.set, p.request.ID), func(ctx context.Context, token driverhost.Token) (err error) {
			req := p.request
			req.Token = token
			o.PointCheck, err = c.driver.CheckPoint(ctx, req)
			return err
		})
		return o
	})

	var reports []fsm.PointReport
	var failure error
	for i, o := range outcomes {
		p := points[i]
		// The pause before the next check grows with the time for which the point has been awaited.
		if o.err == nil && o.took > comparingCall {
			p.since = time.Now()
		}
		p.dueAt = time.Now().Add(min(time.Since(p.since)/4, longestCheckPause))

		report := fsm.PointReport{Set: p.set, ID: p.request.ID}
		switch {
		case errors.Is(o.err, errNotAdmitted):
		case o.err != nil:
			failure = fmt.Errorf("check a recovery point at %s: %w", p.request.Target, o.err)
		case o.Problem != "":
			report.Problem = sanitizeText(o.Problem)
			reports = append(reports, report)
		case o.Usable: //mutant:point-usable-before-it-arrives
			report.Sites = []string{p.request.Site, p.request.Target}
			reports = append(reports, report)
		}
	}

	if err := c.commit(ctx, reports); err != nil {
		return err
	}
	for i, o := range outcomes {
		points[i].hopeless = o.err == nil && o.Problem != ""
	}
	return failure
}
