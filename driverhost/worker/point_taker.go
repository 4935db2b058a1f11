package worker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// pointBurst is for how long unused snapshots of the rate are saved up. A round that has taken longer
	// gets those of its whole duration, up to longestRound.
	pointBurst   = 10 * time.Second
	longestRound = 2 * time.Minute

	// thinEvery is how often all histories are checked for points that have expired. Each report also thins its own.
	thinEvery = time.Minute

	// leastFreeShare is the share of the storage below which no further point joins a history.
	leastFreeShare = 0.1

	// quietTries is how often a driver may ask for another attempt before its set has a problem.
	quietTries = 3
)

// pointTaker takes the points that are due, within the cluster's rate. It also prunes, so that a removal never
// meets a point that the log did not have when the removal was planned.
type pointTaker struct {
	*pointSession

	measurements *measurementStore
	pruner       *pointPruner

	budget    float64 // snapshots that the rate allows now
	budgetAt  time.Time
	setbackOf map[string]pointSetback // by set

	thinnedFor fsm.PointPolicy
	thinnedAt  time.Time
}

// pointSetback delays the next point of a set whose last ones have failed.
type pointSetback struct {
	failures int
	until    time.Time
}

// duePoint is a point to take.
type duePoint struct {
	fsm.NewPoint

	site string
	wait time.Duration // not positive
}

func newPointTaker(session *pointSession, measurements *measurementStore) *pointTaker {
	return &pointTaker{
		pointSession: session, measurements: measurements, pruner: &pointPruner{pointSession: session},
		budgetAt: time.Now().Add(-pointBurst), setbackOf: map[string]pointSetback{},
	}
}

// round is a [pointRound].
func (t *pointTaker) round(s *fsm.State) func(context.Context) error {
	stats, isSiteUp := t.measurements.lastStatsOfWorkingSite()
	sets := slices.DeleteFunc(s.PointSets(t.cluster), func(set fsm.PointSet) bool { return !s.WantsPoints(&set) })
	housekeeping := t.housekeeping(s, sets)
	var due []duePoint
	if isSiteUp && s.TakesPoints(t.cluster) {
		due = t.withinRate(s, t.duePoints(s, sets, &stats))
	}

	return func(ctx context.Context) error {
		if err := t.commit(ctx, housekeeping); err != nil {
			return err
		}
		for wave := range slices.Chunk(due, pointCallsAtOnce) {
			if err := t.takeAll(ctx, wave, isShortOfSpace(&stats)); err != nil {
				return err
			}
		}
		if !isSiteUp {
			return nil
		}
		return t.pruner.prune(ctx)
	}
}

func isShortOfSpace(stats *driverhost.Stats) bool {
	return stats.FreeCapacityGiB >= 0 && stats.FreeCapacityGiB < leastFreeShare*stats.TotalCapacityGiB
}

// housekeeping returns the reports that drop points without a call of the driver. Sets are those that want points.
func (t *pointTaker) housekeeping(s *fsm.State, sets []fsm.PointSet) (reports []fsm.PointReport) {
	policy := s.ClusterPoints(t.cluster).Policy
	isThinningDue := policy != t.thinnedFor || time.Since(t.thinnedAt) > thinEvery
	if isThinningDue {
		t.thinnedFor = policy
		t.thinnedAt = time.Now()
	}

	for h := range s.PointHistories(t.cluster) {
		_, isWanted := slices.BinarySearchFunc(sets, h.Set, func(set fsm.PointSet, id string) int { return cmp.Compare(set.ID, id) })
		if !isWanted {
			delete(t.setbackOf, h.Set)
		}

		// No point is being taken now, so no member knows whether an untaken one is consistent.
		report := fsm.PointReport{Set: h.Set, Ended: !isWanted && !h.Ended}
		if at := slices.IndexFunc(h.Points, func(p fsm.Point) bool { return s.IsLeftOver(&h, &p) }); at >= 0 {
			report.ID = h.Points[at].ID
		}

		if report.ID != "" || report.Ended || (isThinningDue && s.HasSurplusPoints(&h)) {
			reports = append(reports, report)
		}
	}
	return reports
}

// duePoints returns the points that are due, the most overdue one first.
func (t *pointTaker) duePoints(s *fsm.State, sets []fsm.PointSet, stats *driverhost.Stats) (due []duePoint) {
	now := time.Now()
	replicas := newRecoveryPoints(stats)
	for _, set := range sets {
		if now.Before(t.setbackOf[set.ID].until) {
			continue
		}
		volumes := volumesForPoint(s, &set, replicas)
		if wait, ok := s.PointDueIn(&set, volumes, fsm.TimeOf(now)); ok && wait <= 0 && len(volumes) > 0 {
			due = append(due, duePoint{Set: set.ID, ID: uuid.NewString(), Volumes: volumes, site: set.Site, wait: wait})
		}
	}
	slices.SortStableFunc(due, func(a, b duePoint) int { return cmp.Compare(a.wait, b.wait) })
	return due
}

// volumesForPoint returns the volumes of a set that get its next point, or none if that would be of no use. A replica
// that is broken, or still in its first copy, would keep the point of the others from becoming usable.
func volumesForPoint(s *fsm.State, set *fsm.PointSet, replicas recoveryPoints) (volumes []string) {
	keepsHistory := s.ClusterPoints(set.Cluster).Policy.History > 0
	targets := s.PointTargets(set.Cluster, set.Site)
	for _, id := range set.Volumes {
		v, _ := s.Volume(id)
		replicates := slices.ContainsFunc(targets, func(target string) bool { return !replicas.ofVolume(s, &v, target).IsZero() })
		if v.CanTakePoint() && (replicates || (keepsHistory && len(targets) == 0)) {
			volumes = append(volumes, id)
		}
	}
	if len(volumes) < 2 && !keepsHistory {
		return nil
	}
	return volumes
}

// withinRate returns the first of the due points, as many as the rate allows.
func (t *pointTaker) withinRate(s *fsm.State, due []duePoint) []duePoint {
	rate := float64(s.ClusterPoints(t.cluster).Policy.SnapshotRate())
	elapsed := time.Since(t.budgetAt)
	t.budget = min(t.budget+rate*elapsed.Seconds(), rate*min(max(elapsed, pointBurst), longestRound).Seconds())
	t.budgetAt = time.Now()
	for i, p := range due {
		if t.budget <= 0 { //mutant:points-ignore-their-rate
			return due[:i]
		}
		t.budget -= float64(len(p.Volumes))
	}
	return due
}

// takeAll records some points, takes them at the same time, and reports the results.
func (t *pointTaker) takeAll(ctx context.Context, points []duePoint, shortOfSpace bool) error {
	begin := fsm.BeginPoints{Host: t.svc.Host, Epoch: t.epoch, At: fsm.TimeOf(time.Now()), ShortOfSpace: shortOfSpace}
	for _, p := range points {
		begin.Points = append(begin.Points, p.NewPoint)
	}
	if err := t.report(ctx, begin); err != nil {
		return err
	}

	s := t.cfg.State.Applied()
	errs := mapConcurrently(points, func(p duePoint) error {
		return t.call(ctx, t.hasPoint(p.Set, p.ID), func(ctx context.Context, token driverhost.Token) error {
			return t.driver.TakePoint(ctx, driverhost.PointRequest{Token: token, ID: p.ID, Site: p.site, Volumes: volumesByID(s, p.Volumes)})
		})
	})

	reports := make([]fsm.PointReport, len(points))
	for i, p := range points {
		reports[i] = t.noteResult(s, p, errs[i])
	}
	return t.commit(ctx, reports)
}

// noteResult returns the report about a point, and delays the next one after a failure.
func (t *pointTaker) noteResult(s *fsm.State, p duePoint, err error) fsm.PointReport {
	report := fsm.PointReport{Set: p.Set, ID: p.ID}
	switch {
	case err == nil: //mutant:failed-point-counts
		delete(t.setbackOf, p.Set)
		report.Sites = []string{p.site}
		return report
	case errors.Is(err, errNotAdmitted):
		return report
	}

	// Each attempt delays the guest's writes, so the pause doubles up to the interval.
	failures := t.setbackOf[p.Set].failures + 1
	pause := sleep.Backoff(time.Second, s.PointInterval(t.cluster), failures)
	t.setbackOf[p.Set] = pointSetback{failures: failures, until: time.Now().Add(pause)}
	if !isRetryable(err) || failures > quietTries {
		report.Problem = sanitizeText(err.Error())
		if s.PointHistory(t.cluster, p.Set).Problem == "" {
			t.logger.Warn("recovery point failed", "set", p.Set, "error", err)
		}
	}
	return report
}
