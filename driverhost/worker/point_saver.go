package worker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// saveShare says that saved points get one in so many of the snapshots that the cluster's rate allows.
	saveShare = 4

	// savePoll is how soon the saver looks again at requests whose volumes are claimed.
	savePoll = 50 * time.Millisecond

	// saveRetryPause is the time between two attempts, each of which delays the guest's writes.
	saveRetryPause = time.Second
)

// pointSaver takes the saved points of a cluster. It is no [pointLoop], because an owner may have frozen her guest,
// and cannot wait for a plan of all sets. Only the goroutine of run uses the fields that change.
type pointSaver struct {
	*pointSession

	servedAt map[string]time.Time // by project, while any request is open
}

// dueSave is an open request of a set.
type dueSave struct {
	fsm.PointSave

	set string
}

func (r dueSave) project() string { return r.Disks[0].ProjectID }

// run works until ctx ends. The session waits for its calls.
func (v *pointSaver) run(ctx context.Context) {
	hasWork := func(s *fsm.State) bool { return s.HasOpenSaves(v.cluster) }
	for ctx.Err() == nil {
		if !hasWork(v.cfg.State.Applied()) {
			clear(v.servedAt)
			v.state.waitUntil(ctx, hasWork)
		}
		v.gate.await(ctx, fsm.CallLook, v.isCurrent)

		s := v.cfg.State.Applied()
		next, isClaimed := v.claimNext(s)
		if !isClaimed {
			_ = sleep.For(ctx, savePoll)
			continue
		}
		stats, _ := v.measurements.lastStats()
		v.goroutines.Go(func() { v.save(ctx, next, isShortOfSpace(&stats)) })

		// A request that is too late takes no snapshots, and so must not make the others late.
		if time.Since(next.At.Time()) <= fsm.SaveWindow {
			snapshots := len(next.Disks) * int(max(stats.PointSnapshots, 1))
			rate := s.ClusterPoints(v.cluster).Policy.SnapshotRate()
			_ = sleep.For(ctx, time.Duration(snapshots*saveShare)*time.Second/time.Duration(rate))
		}
	}
}

// claimNext claims the volumes of a request. Projects take turns, and the oldest request of each comes first.
func (v *pointSaver) claimNext(s *fsm.State) (dueSave, bool) {
	var open []dueSave
	for set, request := range s.OpenSaves(v.cluster) {
		open = append(open, dueSave{PointSave: request, set: set})
	}
	slices.SortStableFunc(open, func(a, b dueSave) int {
		return cmp.Or(v.servedAt[a.project()].Compare(v.servedAt[b.project()]), cmp.Compare(a.At, b.At))
	})

	for _, request := range open {
		if v.claims.claim(request.Volumes()) {
			v.servedAt[request.project()] = time.Now()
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
	_ = sleep.For(ctx, saveRetryPause)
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
