package worker

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// saveShare says that a project's saved points get one in so many of the snapshots that the cluster's rate allows.
	saveShare = 4

	// savePoll is how soon the saver looks again at requests that have to wait.
	savePoll = 50 * time.Millisecond

	// longestSharedPause bounds how long one project's request delays those of the others.
	longestSharedPause = 500 * time.Millisecond

	// The pause after a failed attempt, which has delayed the guest's writes, is the driver's within these bounds.
	shortestSavePause = time.Second
	longestSavePause  = 10 * time.Second
)

// pointSaver takes the saved points of a cluster. It is no [pointLoop], because an owner may have frozen her guest,
// and cannot wait for a plan of all sets. Only the goroutine of run uses the fields that change.
type pointSaver struct {
	*pointSession

	dueAt map[string]time.Time // by project: when it has paid for the snapshots of its last request
}

// dueSave is an open request of a set.
type dueSave struct {
	fsm.PointSave

	set string
}

func (r dueSave) project() string { return r.Disks[0].ProjectID }

func (r dueSave) isLate() bool { return time.Since(r.At.Time()) > fsm.SaveWindow }

// run works until ctx ends. The session waits for its calls.
func (v *pointSaver) run(ctx context.Context) {
	hasWork := func(s *fsm.State) bool { return s.HasOpenSaves(v.cluster) }
	for ctx.Err() == nil && v.state.waitUntil(ctx, hasWork) {
		v.gate.await(ctx, fsm.CallLook, v.isCurrent)
		s := v.cfg.State.Applied()
		next, isClaimed := v.claimNext(s)
		if !isClaimed {
			_ = sleep.For(ctx, savePoll)
			continue
		}
		stats, _ := v.measurements.lastStats()
		v.goroutines.Go(func() { v.save(ctx, next, isShortOfSpace(&stats)) })
		if next.isLate() {
			continue // it takes no snapshots
		}

		// The project waits for as long as its snapshots take at the rate.
		snapshots := len(next.Disks) * int(max(stats.PointSnapshots, 1))
		rate := s.ClusterPoints(v.cluster).Policy.SnapshotRate()
		cost := time.Duration(snapshots*saveShare) * time.Second / time.Duration(rate)
		v.dueAt[next.project()] = time.Now().Add(cost)
		_ = sleep.For(ctx, min(cost, longestSharedPause))
	}
}

// claimNext claims the volumes of a request. Projects take turns, and the oldest request of each comes first.
func (v *pointSaver) claimNext(s *fsm.State) (dueSave, bool) {
	maps.DeleteFunc(v.dueAt, func(_ string, at time.Time) bool { return time.Since(at) > fsm.SaveWindow })
	var open []dueSave
	for set, request := range s.OpenSaves(v.cluster) {
		open = append(open, dueSave{PointSave: request, set: set})
	}
	slices.SortStableFunc(open, func(a, b dueSave) int {
		return cmp.Or(v.dueAt[a.project()].Compare(v.dueAt[b.project()]), cmp.Compare(a.At, b.At))
	})

	for _, request := range open {
		isDue := request.isLate() || !time.Now().Before(v.dueAt[request.project()])
		if isDue && v.claims.claim(request.Volumes()) {
			return request, true
		}
	}
	return dueSave{}, false
}

// save makes one attempt for a request whose volumes are claimed.
func (v *pointSaver) save(ctx context.Context, r dueSave, isShort bool) {
	defer v.claims.release(r.Volumes())
	err := v.report(ctx, fsm.BeginSave{Host: v.svc.Host, Epoch: v.epoch, Set: r.set, ID: r.ID, Tries: r.Tries, ShortOfSpace: isShort})
	r.Tries++
	if err == nil {
		err = v.take(ctx, r)
	}
	if v.hasPoint(r.set, r.PointID())(v.cfg.State.Applied()) {
		return
	}

	v.markUnpruned(r.Volumes())
	if err != nil && ctx.Err() == nil {
		v.logger.Warn("point not saved", "set", r.set, "error", err)
	}
	delay, _ := driverhost.RetryDelay(err)
	_ = sleep.For(ctx, min(max(delay, shortestSavePause), longestSavePause))
}

// take calls the driver if the log has the attempt, and reports the outcome.
func (v *pointSaver) take(ctx context.Context, r dueSave) error {
	isOwed := func(s *fsm.State) bool {
		h := s.PointHistory(v.cluster, r.set)
		open, isOpen := h.OpenSave()
		return isOpen && open.PointID() == r.PointID()
	}
	began := time.Now()
	err := v.call(ctx, isOwed, func(ctx context.Context, token driverhost.Token) error {
		s := v.cfg.State.Applied()
		first, _ := s.Volume(r.Disks[0].VolumeID)
		return v.driver.TakePoint(ctx, driverhost.PointRequest{Token: token, ID: r.PointID(), Site: first.Site, Volumes: volumesByID(s, r.Volumes())})
	})
	if errors.Is(err, errNotAdmitted) {
		return nil
	}

	report := fsm.ReportSave{Host: v.svc.Host, Epoch: v.epoch, Set: r.set, ID: r.ID, Tries: r.Tries, At: fsm.TimeOf(began)}
	if err != nil {
		report.Problem = cmp.Or(sanitizeText(err.Error()), "the driver has failed")
		report.MayRetry = isRetryable(err)
	}
	return errors.Join(err, v.report(ctx, report))
}
