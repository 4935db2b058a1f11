package worker

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// startInspections asks the driver whether the disks of the first due sets have changed since their point.
func (t *pointTaker) startInspections(ctx context.Context) {
	count := min(len(t.toInspect), t.pacer.callsAtOnce()-t.inspections.open)
	if count <= 0 {
		return
	}
	s := t.cfg.State.Applied()
	for _, due := range t.toInspect[:count] {
		due.progress.isBusy = true
		t.inspections.start(func() pointResult { return t.inspect(ctx, s, due) })
	}
	t.toInspect = t.toInspect[count:]
}

func (t *pointTaker) inspect(ctx context.Context, s *fsm.State, due duePoint) pointResult {
	result := pointResult{duePoint: due, began: time.Now()}
	result.err = t.call(ctx, t.hasPoint(due.Set, due.renewable), func(ctx context.Context, token driverhost.Token) (err error) {
		req := driverhost.PointRequest{Token: token, ID: due.renewable, Site: due.site, Volumes: volumesByID(s, due.Volumes)}
		result.found, err = inspectPoint(ctx, t.driver, req)
		return err
	})
	return result
}

// finishInspections renews the points whose disks have not changed. The other sets queue for a new point.
func (t *pointTaker) finishInspections(ctx context.Context) error {
	var renewals []fsm.PointRenewal
	for _, r := range t.inspections.collect() {
		r.progress.isBusy = false
		r.progress.inspecting = time.Since(r.began)
		switch {
		case errors.Is(r.err, errNotAdmitted):
		case r.err != nil || slices.ContainsFunc(r.found, needsNewPoint): //mutant:changed-disks-renewed
			r.progress.hasChanged = true
			t.toTake = append(t.toTake, r.duePoint)
		default:
			r.progress.failures = 0
			isAbandoned := slices.ContainsFunc(r.found, func(v driverhost.PointVolume) bool { return v.Changed })
			renewals = append(renewals, fsm.PointRenewal{Set: r.Set, ID: r.renewable, At: fsm.TimeOf(r.began), Abandoned: isAbandoned})
		}
	}
	return reportChunks(ctx, t.member, renewals, func(part []fsm.PointRenewal) fsm.Command {
		return fsm.RenewPoints{Host: t.svc.Host, Epoch: t.epoch, Renewals: part, ShortOfSpace: isShortOfSpace(&t.stats)}
	})
}

func needsNewPoint(v driverhost.PointVolume) bool { return v.Missing || (v.Changed && !v.Abandoned) }
