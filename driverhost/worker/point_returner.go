package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// rollbackPause is the time between two tries of a rollback.
const rollbackPause = 10 * time.Second

var errPointUnconfirmed = errors.New("a failover came before this site had all data of the point: choose another point")

// pointReturner makes the open rollbacks at the active site: those that operators have requested, and those that
// a failover could not finish. Each has a goroutine, because a large volume may take long.
type pointReturner struct {
	*pointSession

	tries     sync.WaitGroup
	busyMu    sync.Mutex
	busy      map[string]bool      // by set
	nextTryAt map[string]time.Time // by [fsm.Rollback].KeepAs; guarded by busyMu
}

func newPointReturner(session *pointSession) *pointReturner {
	return &pointReturner{pointSession: session, busy: map[string]bool{}, nextTryAt: map[string]time.Time{}}
}

// run works until ctx ends.
func (r *pointReturner) run(ctx context.Context) {
	defer r.tries.Wait()
	r.repeat(ctx, r.round)
}

// round is a [pointRound]. It does not wait for the tries that it begins.
func (r *pointReturner) round(s *fsm.State) func(context.Context) error {
	var open []fsm.PointHistory
	for h := range s.PointHistories(r.cluster) {
		if h.Rollback.IsOpen() {
			open = append(open, h)
		}
	}
	return func(ctx context.Context) error {
		for _, h := range open {
			if r.reserve(&h) {
				r.tries.Go(func() { r.release(&h, r.try(ctx, h.Set, h.Rollback.KeepAs)) })
			}
		}
		return nil
	}
}

// reserve reports whether a try of a rollback may begin now.
func (r *pointReturner) reserve(h *fsm.PointHistory) bool {
	r.busyMu.Lock()
	defer r.busyMu.Unlock()
	if r.busy[h.Set] || len(r.busy) >= pointCallsAtOnce || time.Now().Before(r.nextTryAt[h.Rollback.KeepAs]) {
		return false
	}
	r.busy[h.Set] = true
	return true
}

// release ends a try, and delays the next one if it has failed.
func (r *pointReturner) release(h *fsm.PointHistory, err error) {
	if err != nil && !errors.Is(err, errNotAdmitted) && h.Rollback.Problem == "" {
		r.logger.Warn("return to a recovery point failed", "set", h.Set, "point", h.Rollback.Point, "error", err)
	}
	r.busyMu.Lock()
	defer r.busyMu.Unlock()
	delete(r.busy, h.Set)
	delete(r.nextTryAt, h.Rollback.KeepAs)
	if err != nil {
		r.nextTryAt[h.Rollback.KeepAs] = time.Now().Add(rollbackPause)
	}
}

// try rolls back the volumes that the rollback still blocks, and reports the result.
func (r *pointReturner) try(ctx context.Context, set, keepAs string) error {
	s := r.cfg.State.Applied()
	h := s.PointHistory(r.cluster, set)
	rollback := h.Rollback
	if !rollback.IsOpen() || rollback.KeepAs != keepAs {
		return nil
	}

	// A volume that has missed the failover waits for its completion.
	report := fsm.ReportRollback{Host: r.svc.Host, Epoch: r.epoch, Set: set, KeepAs: keepAs}
	req := driverhost.PointRequest{ID: rollback.Point, KeepAs: keepAs}
	for _, id := range rollback.Volumes {
		switch v, exists := s.Volume(id); {
		case !exists:
			report.Volumes = append(report.Volumes, id)
		case v.Blocked.Has(fsm.CauseRollback):
			report.Volumes = append(report.Volumes, id)
			req.Site = v.Site
			req.Volumes = append(req.Volumes, volumeOf(v))
		}
	}
	if len(report.Volumes) == 0 {
		return nil
	}

	// An operator who accepts a volume ends its rollback at once, because servers may then use it.
	isOpen := func(s *fsm.State) bool {
		now := s.PointHistory(r.cluster, set).Rollback
		return now.IsOpen() && now.KeepAs == keepAs && slices.Equal(now.Volumes, rollback.Volumes)
	}
	err := r.call(ctx, isOpen, func(ctx context.Context, token driverhost.Token) (err error) {
		if point, _ := h.Point(req.ID); len(req.Volumes) > 0 && !point.UsableAt(req.Site) {
			return errPointUnconfirmed
		}
		req.Token = token
		report.Unchanged, err = returnOrRefuse(ctx, r.driver, req)
		return err
	})

	if errors.Is(err, errNotAdmitted) {
		return err
	}
	if err != nil {
		report.Problem = sanitizeText(err.Error())
	}
	return errors.Join(err, r.report(ctx, report))
}

// returnOrRefuse returns volumes to a point, unless one of them lacks it. After an error, it also tells whether all
// tries have left the volumes unchanged.
func returnOrRefuse(ctx context.Context, driver driverhost.PointKeeper, req driverhost.PointRequest) (unchanged bool, err error) {
	if len(req.Volumes) == 0 {
		return false, nil
	}
	found, err := inspectPoint(ctx, driver, req)
	if at := slices.IndexFunc(found, isMissing); at >= 0 {
		err = fmt.Errorf("the storage lacks the point for volume %s, as it does after a rebuild: choose a later point", req.Volumes[at].ID)
	}
	if err == nil {
		err = driver.ReturnToPoint(ctx, req)
	}
	if err == nil {
		return false, nil
	}

	// The driver changes no volume before it has kept its data.
	req.ID = req.KeepAs
	kept, keptErr := inspectPoint(ctx, driver, req)
	hasKept := slices.ContainsFunc(kept, func(v driverhost.PointVolume) bool { return !v.Missing })
	return keptErr == nil && !hasKept, err //mutant:half-rollback-counts-as-unchanged
}

func isMissing(v driverhost.PointVolume) bool { return v.Missing }

// inspectPoint calls the driver, and checks the number of its results.
func inspectPoint(ctx context.Context, driver driverhost.PointKeeper, req driverhost.PointRequest) ([]driverhost.PointVolume, error) {
	found, err := driver.InspectPoint(ctx, req)
	if err != nil {
		return nil, err
	}
	if len(found) != len(req.Volumes) {
		return nil, fmt.Errorf("the driver returned %d results for %d volumes", len(found), len(req.Volumes))
	}
	return found, nil
}

// copyPoint creates a volume with the data of a point.
func copyPoint(
	ctx context.Context, driver driverhost.Driver, s describer, from fsm.PointSource, req driverhost.VolumeRequest,
) (driverhost.VolumeUpdate, error) {
	keeper, err := offered[driverhost.PointKeeper](driver, driver.Capabilities().Points, "points")
	if err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	if err := s.inReach(from.VolumeID); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	source, _ := s.Volume(from.VolumeID)
	return keeper.CopyPoint(ctx, driverhost.CopyPointRequest{Token: req.Token, Volume: req.Volume, Source: s.volume(source), Point: from.ID})
}
