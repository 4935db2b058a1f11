package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

var (
	errPointUnconfirmed = errors.New("a failover came before this site had all data of the point: choose another point")
	errShortOfSpace     = errors.New("the storage is nearly full, so only an operator can restore")
)

// rollbackTry is one try of the rollback of a set.
type rollbackTry struct {
	driver  driverhost.PointKeeper
	request driverhost.PointRequest
	report  fsm.ReportRollback

	// mayLeave says that volumes which need no rollback, or lack the point, are released as they are. An operator's
	// rollback is always made or refused, and so is one that log format 7 has begun.
	mayLeave bool
	// isEarlier says that the operator of a failover has asked for the point's time.
	isEarlier bool
	// mayYield says that an owner has asked for the rollback, and that no earlier try has changed a volume.
	mayYield bool
}

// try rolls back the volumes that the rollback of a history still blocks, and reports the result.
func (r *pointReturner) try(ctx context.Context, s *fsm.State, h *fsm.PointHistory) error {
	t := r.newTry(s, h)

	// An operator who accepts a volume ends its rollback at once, because servers may then use it.
	isOwed := func(s *fsm.State) bool {
		now := s.PointHistory(r.cluster, h.Set)
		return r.owns(s, &now) && now.Rollback.KeepAs == h.Rollback.KeepAs && slices.Equal(now.Rollback.Volumes, h.Rollback.Volumes)
	}
	err := r.call(ctx, isOwed, func(bounded context.Context, token driverhost.Token) error {
		if len(t.request.Volumes) == 0 {
			return nil // all are deleted
		}
		if point, _ := h.Point(t.request.ID); !point.UsableAt(t.request.Site) {
			return errPointUnconfirmed
		}
		if stats, _ := r.measurements.lastStats(); t.mayYield && isShortOfSpace(&stats) { //mutant:owners-restore-fills-the-storage
			t.report.Unchanged = true
			return errShortOfSpace
		}
		t.request.Token = token
		stopWatching := r.watchForHang(ctx, bounded.Done(), t.report)
		defer stopWatching()
		return t.run(bounded)
	})

	// A claim that ends without a report tells the next member that the rollback may crash the driver. The try keeps
	// its slot until the session ends with that driver, so that no further rollback is claimed for it.
	if errors.Is(err, driverhost.ErrDriverLost) {
		<-ctx.Done()
		return errNotAdmitted
	}
	if errors.Is(err, errNotAdmitted) {
		return err
	}
	if err != nil {
		t.report.Problem = sanitizeText(err.Error())
		if h.Rollback.Problem == "" {
			r.logger.Warn("return to a recovery point failed", "set", h.Set, "point", h.Rollback.Point, "error", err)
		}
	}
	return errors.Join(err, r.report(ctx, t.report))
}

// watchForHang tells the log if a call outlasts its cancellation, as one does that waits inside the storage's library.
func (r *pointReturner) watchForHang(ctx context.Context, cancelled <-chan struct{}, report fsm.ReportRollback) (stop func()) {
	report.Hangs = true
	report.Problem = "the driver of " + r.svc.Host + " hangs in its call: repair the storage, or restart that node's agent"

	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-cancelled:
		case <-ctx.Done():
		}
		for sleep.For(ctx, pointCallTimeout) == nil {
			if r.cfg.State.Applied().Supports(report) != nil || r.report(ctx, report) == nil {
				return
			}
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

func (r *pointReturner) newTry(s *fsm.State, h *fsm.PointHistory) *rollbackTry {
	rollback := h.Rollback
	failover, _ := s.Failover(rollback.Failover)
	point, _ := h.Point(rollback.Point)
	t := &rollbackTry{
		driver:    r.driver,
		request:   driverhost.PointRequest{ID: rollback.Point, KeepAs: rollback.KeepAs},
		report:    fsm.ReportRollback{Host: r.svc.Host, Epoch: r.epoch, Lock: r.lock, Set: h.Set, KeepAs: rollback.KeepAs},
		mayLeave:  rollback.Shared && rollback.Failover != "",
		isEarlier: point.At <= failover.Moment.Before,
		mayYield:  rollback.Owner != "" && rollback.Tries <= 1 && !rollback.Needed,
	}

	// After the failover of a group, the volumes can be at two sites. The next try gets the others.
	for _, id := range s.DueVolumes(h) {
		v, exists := s.Volume(id)
		if exists && t.request.Site != "" && v.Site != t.request.Site {
			continue
		}
		t.report.Volumes = append(t.report.Volumes, id)
		if exists {
			t.request.Site = v.Site
			t.request.Volumes = append(t.request.Volumes, volumeOf(v))
		}
	}
	return t
}

// run makes the driver's calls, and completes the report.
func (t *rollbackTry) run(ctx context.Context) error {
	found, err := inspectPoint(ctx, t.driver, t.request)
	if err == nil {
		err = t.returnVolumes(ctx, found)
	}
	if err != nil {
		isUntouched, _ := t.areUntouched(ctx, t.request.Volumes) // the first error is the cause
		t.report.Unchanged = isUntouched
	}
	return err
}

// returnVolumes returns the volumes that need it, given their comparison with the point.
func (t *rollbackTry) returnVolumes(ctx context.Context, found []driverhost.PointVolume) error {
	missingAt := slices.IndexFunc(found, isMissing)
	left, others := t.volumesToLeave(found)

	// A volume that an earlier try has changed must finish, whatever it looks like.
	mayLeave, err := t.areUntouched(ctx, left)
	switch {
	case err != nil:
		return err
	case len(left) > 0 && mayLeave: //mutant:half-rollback-is-left
		t.report.LacksPoint = missingAt >= 0
	case missingAt >= 0:
		return fmt.Errorf("the storage lacks the point for volume %s, as it does after a rebuild: choose a later point", t.request.Volumes[missingAt].ID)
	default:
		return t.driver.ReturnToPoint(ctx, t.request)
	}

	for _, v := range left {
		t.report.Untouched = append(t.report.Untouched, v.ID)
	}
	if len(others) == 0 {
		return nil
	}
	req := t.request
	req.Volumes = others
	return t.driver.ReturnToPoint(ctx, req)
}

// volumesToLeave divides the volumes into those that a rollback cannot improve, and the others.
func (t *rollbackTry) volumesToLeave(found []driverhost.PointVolume) (left, others []driverhost.Volume) {
	lacksPoint := slices.ContainsFunc(found, isMissing) // as a disk does that Nova has replaced
	hasChanged := slices.ContainsFunc(found, func(v driverhost.PointVolume) bool { return v.Changed })
	switch {
	case !t.mayLeave:
		return nil, t.request.Volumes
	case hasChanged && !lacksPoint: //mutant:changed-disk-stays-torn
		return nil, t.request.Volumes
	case !lacksPoint || !t.isEarlier:
		return t.request.Volumes, nil
	}

	// The disks cannot match, but the operator wants earlier data wherever they exist.
	for i, v := range t.request.Volumes {
		if found[i].Missing {
			left = append(left, v)
		} else {
			others = append(others, v)
		}
	}
	return left, others
}

// areUntouched reports whether no try has changed any of some volumes. The driver keeps a volume's data before it does.
func (t *rollbackTry) areUntouched(ctx context.Context, volumes []driverhost.Volume) (bool, error) {
	if len(volumes) == 0 {
		return true, nil
	}
	req := t.request
	req.ID = req.KeepAs
	req.Volumes = volumes
	kept, err := inspectPoint(ctx, t.driver, req)
	hasKept := slices.ContainsFunc(kept, func(v driverhost.PointVolume) bool { return !v.Missing })
	return err == nil && !hasKept, err //mutant:half-rollback-counts-as-unchanged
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
