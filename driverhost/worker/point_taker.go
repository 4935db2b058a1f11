package worker

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// pointsPerEntry keeps [fsm.BeginPoints] within the bound of a list in the log.
	pointsPerEntry = 128

	// thinEvery is how often all histories are checked for points that have expired. Each report also thins its own.
	thinEvery = time.Minute

	// leastFreeShare is the share of the storage below which no further point joins a history.
	leastFreeShare = 0.1

	// quietTries is how often a driver may ask for another attempt before its set has a problem.
	quietTries = 3
)

// pointTaker is the [pointLoop] that keeps the point of each set current. When a point is due, it first tries
// to renew the last one. Only a set whose disks have changed gets snapshots, within the cluster's rate.
type pointTaker struct {
	*pointSession

	pacer      *pointPacer
	progressOf map[string]*setProgress // by set

	// From the last plan. The most overdue points come first.
	stats     driverhost.Stats
	toReport  []fsm.PointReport
	toInspect []duePoint
	toTake    []duePoint
	newPace   *fsm.PointPace // nil if the log has it

	inspections backgroundCalls[pointResult]
	takes       backgroundCalls[pointResult]

	thinnedFor fsm.PointPolicy
	thinnedAt  time.Time
}

// setProgress is what the taker knows about a set beyond the log.
type setProgress struct {
	isBusy     bool // a call runs, or its result is not committed yet
	hasChanged bool // an inspection has found that the due point needs snapshots

	failures int // of its last points
	retryAt  time.Time

	inspecting, taking time.Duration // of its last calls
}

// duePoint is a point to take, unless an earlier one can be renewed.
type duePoint struct {
	fsm.NewPoint

	progress  *setProgress
	site      string
	renewable string        // the ID of that earlier point, if any
	wait      time.Duration // not positive
}

// pointResult is the outcome of a call about a due point.
type pointResult struct {
	duePoint

	began time.Time
	found []driverhost.PointVolume // by an inspection
	err   error
}

func newPointTaker(session *pointSession) *pointTaker {
	t := &pointTaker{pointSession: session, pacer: newPointPacer(session.logger), progressOf: map[string]*setProgress{}}
	t.inspections.owner = &session.goroutines
	t.takes.owner = &session.goroutines
	return t
}

func (t *pointTaker) plan(s *fsm.State) {
	stats, isSiteUp := t.measurements.lastStatsOfWorkingSite()
	t.stats = stats
	t.pacer.policy = s.ClusterPoints(t.cluster).Policy
	sets := slices.DeleteFunc(s.PointSets(t.cluster), func(set fsm.PointSet) bool { return !s.WantsPoints(&set) })
	maps.DeleteFunc(t.progressOf, func(id string, p *setProgress) bool { return !p.isBusy && !hasSet(sets, id) })
	for _, set := range sets {
		if t.progressOf[set.ID] == nil {
			t.progressOf[set.ID] = &setProgress{}
		}
	}

	t.toReport = t.housekeeping(s, sets)
	t.toInspect = nil
	t.toTake = nil
	if !isSiteUp || !s.TakesPoints(t.cluster) {
		return
	}
	if t.pacer.isWindowOver() {
		t.adjustPace(s, sets)
	}
	for _, due := range t.duePoints(s, sets) {
		if due.renewable == "" || due.progress.hasChanged {
			t.toTake = append(t.toTake, due)
		} else {
			t.toInspect = append(t.toInspect, due)
		}
	}
}

func (t *pointTaker) step(ctx context.Context) error {
	err := errors.Join(t.finishTakes(ctx), t.finishInspections(ctx), t.reportPace(ctx))
	t.startInspections(ctx)
	return errors.Join(err, t.startTakes(ctx))
}

// hasSet searches sets that are sorted by ID.
func hasSet(sets []fsm.PointSet, id string) bool {
	_, found := slices.BinarySearchFunc(sets, id, func(set fsm.PointSet, id string) int { return cmp.Compare(set.ID, id) })
	return found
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
		if progress := t.progressOf[h.Set]; progress != nil && progress.isBusy {
			continue
		}

		// No point of the set is being taken now, so no member knows whether an untaken one is consistent.
		report := fsm.PointReport{Set: h.Set, Ended: !hasSet(sets, h.Set) && !h.Ended}
		if at := slices.IndexFunc(h.Points, func(p fsm.Point) bool { return s.IsLeftOver(&h, &p) }); at >= 0 {
			report.ID = h.Points[at].ID
		}

		if report.ID != "" || report.Ended || (isThinningDue && s.HasSurplusPoints(&h)) {
			reports = append(reports, report)
		}
	}
	return reports
}

// adjustPace lets the pacer judge the storage, and plans a report if the log has another pace.
func (t *pointTaker) adjustPace(s *fsm.State, sets []fsm.PointSet) {
	var cost roundCost
	for _, set := range sets {
		progress := t.progressOf[set.ID]
		cost.inspecting += progress.inspecting

		// A set whose point was renewed is likely to stay unchanged.
		points := s.PointHistory(t.cluster, set.ID).Points
		for len(points) > 0 && !points[len(points)-1].IsScheduled() {
			points = points[:len(points)-1]
		}
		if len(points) == 0 || points[len(points)-1].RenewedAt == 0 {
			cost.snapshots += t.snapshotsFor(set.Volumes)
			cost.taking += progress.taking
			cost.longest = max(cost.longest, progress.taking)
		}
	}

	t.pacer.adjust(t.stats.TrimBacklog, cost.snapshots)
	pace := t.pacer.pace(cost, s.PointInterval(t.cluster))
	reported := s.ClusterPoints(t.cluster).Pace
	if (reported == nil || *reported != pace) && s.Supports(fsm.ReportPointPace{}) == nil {
		t.newPace = &pace
	}
}

func (t *pointTaker) reportPace(ctx context.Context) error {
	if t.newPace == nil {
		return nil
	}
	report := fsm.ReportPointPace{Host: t.svc.Host, Epoch: t.epoch, Pace: *t.newPace}
	t.newPace = nil
	return t.report(ctx, report)
}

func (t *pointTaker) snapshotsFor(volumes []string) int {
	return len(volumes) * int(max(t.stats.PointSnapshots, 1))
}

// duePoints returns the points that are due, the most overdue one first.
func (t *pointTaker) duePoints(s *fsm.State, sets []fsm.PointSet) (all []duePoint) {
	now := time.Now()
	interval := t.pacer.stretch(s.PointInterval(t.cluster))
	replicas := newRecoveryPoints(&t.stats)
	for _, set := range sets {
		progress := t.progressOf[set.ID]
		if progress.isBusy || now.Before(progress.retryAt) {
			continue
		}
		volumes, wait := s.NextPoint(&set, replicatingVolumes(s, &set, replicas), interval, fsm.TimeOf(now))
		if wait > 0 || len(volumes) == 0 {
			continue
		}

		due := duePoint{Set: set.ID, Volumes: volumes, progress: progress, site: set.Site, wait: wait}
		if last, isRenewable := s.RenewablePoint(&set, volumes); isRenewable {
			due.renewable = last.ID
		}
		all = append(all, due)
	}
	slices.SortStableFunc(all, func(a, b duePoint) int { return cmp.Compare(a.wait, b.wait) })
	return all
}

// replicatingVolumes returns the volumes of a set whose point would reach a target. A replica that is broken, or still
// in its first copy, would keep the point of the others from becoming usable.
func replicatingVolumes(s *fsm.State, set *fsm.PointSet, replicas recoveryPoints) (volumes []string) {
	targets := s.PointTargets(set.Cluster, set.Site)
	for _, id := range set.Volumes {
		v, _ := s.Volume(id)
		if slices.ContainsFunc(targets, func(target string) bool { return !replicas.ofVolume(s, &v, target).IsZero() }) {
			volumes = append(volumes, id)
		}
	}
	return volumes
}

// nextTakes removes as many points from the queue as the pacer allows, and claims their volumes.
func (t *pointTaker) nextTakes() (points []duePoint) {
	for len(t.toTake) > 0 && t.takes.open+len(points) < t.pacer.callsAtOnce() && t.pacer.hasBudget() {
		due := t.toTake[0]
		t.toTake = t.toTake[1:]
		if !t.claims.claim(due.Volumes) {
			continue // the next plan has it again
		}
		t.pacer.spend(t.snapshotsFor(due.Volumes))
		due.ID = uuid.NewString()
		points = append(points, due)
	}
	return points
}

// startTakes records the next points in the log, and starts their calls.
func (t *pointTaker) startTakes(ctx context.Context) error {
	var errs []error
	for points := range slices.Chunk(t.nextTakes(), pointsPerEntry) {
		errs = append(errs, t.startBatch(ctx, points))
	}
	return cmp.Or(errs...)
}

func (t *pointTaker) startBatch(ctx context.Context, points []duePoint) error {
	began := time.Now()
	err := reportList(ctx, t.member, points, func(part []duePoint) fsm.Command {
		begin := fsm.BeginPoints{Host: t.svc.Host, Epoch: t.epoch, At: fsm.TimeOf(began), ShortOfSpace: isShortOfSpace(&t.stats)}
		for _, due := range part {
			begin.Points = append(begin.Points, due.NewPoint)
		}
		return begin
	})

	// After an error, the gate refuses the calls for the points that the log lacks.
	s := t.cfg.State.Applied()
	for _, due := range points {
		due.progress.isBusy = true
		t.takes.start(func() pointResult { return pointResult{duePoint: due, began: began, err: t.take(ctx, s, due)} })
	}
	return err
}

func (t *pointTaker) take(ctx context.Context, s *fsm.State, due duePoint) error {
	defer t.claims.release(due.Volumes)
	return t.call(ctx, t.hasPoint(due.Set, due.ID), func(ctx context.Context, token driverhost.Token) error {
		return t.driver.TakePoint(ctx, driverhost.PointRequest{Token: token, ID: due.ID, Site: due.site, Volumes: volumesByID(s, due.Volumes)})
	})
}

// finishTakes commits the results of the calls that have ended, together with the housekeeping.
func (t *pointTaker) finishTakes(ctx context.Context) error {
	reports := t.toReport
	t.toReport = nil
	for _, result := range t.takes.collect() {
		reports = append(reports, t.noteResult(&result))
	}
	return t.commit(ctx, reports)
}

// noteResult returns the report about a point, and delays the next one after a failure.
func (t *pointTaker) noteResult(r *pointResult) fsm.PointReport {
	progress := r.progress
	progress.isBusy = false
	progress.hasChanged = false
	report := fsm.PointReport{Set: r.Set, ID: r.ID}
	switch {
	case r.err == nil: //mutant:failed-point-counts
		progress.failures = 0
		progress.taking = time.Since(r.began)
		t.pacer.noteSuccess()
		report.Sites = []string{r.site}
		return report
	case errors.Is(r.err, errNotAdmitted):
		return report
	}

	// Each attempt delays the guest's writes, so the pause doubles until it reaches the interval, jitter included.
	s := t.cfg.State.Applied()
	progress.failures++
	progress.retryAt = time.Now().Add(withJitter(sleep.Backoff(time.Second, s.PointInterval(t.cluster)*2/3, progress.failures)))
	t.pacer.noteFailure(r.Set, progress.failures)
	if !isRetryable(r.err) || progress.failures > quietTries {
		report.Problem = sanitizeText(r.err.Error())
		if s.PointHistory(t.cluster, r.Set).Problem == "" {
			t.logger.Warn("recovery point failed", "set", r.Set, "error", r.err)
		}
	}
	return report
}

// withJitter lengthens a pause by up to a half, so that calls which have failed together are not repeated together.
func withJitter(pause time.Duration) time.Duration { return pause + rand.N(pause/2) }
