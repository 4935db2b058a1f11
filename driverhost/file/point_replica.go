package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

// replicatePointsTo keeps the recovery points at a site up to date. It runs beside the rounds, and
// without their lock, so that neither a round nor a failover waits for a point.
func (d *Driver) replicatePointsTo(ctx context.Context, target string) {
	for sleep.For(ctx, d.cfg.ReplicationInterval) == nil {
		if leased, done, err := driverhost.Background(ctx); err == nil {
			d.replicatePoints(leased, target)
			done()
		}
	}
}

// replicatePoints updates the points of the backend and of each group once.
func (d *Driver) replicatePoints(ctx context.Context, target string) {
	if _, err := d.sites[target].state(); err != nil {
		return // the rounds report that
	}
	for _, p := range d.committedParts() {
		if p.home == target {
			continue
		}
		err := d.replicateStores(ctx, p.sites[p.home], p.sites[target])
		d.notePoints(ctx, p.sites[target].file(pointsDir), err)
	}
}

// notePoints records how the copying of points to a directory has ended, and logs a new error.
func (d *Driver) notePoints(ctx context.Context, dir string, err error) {
	if err == nil {
		d.pointFaults.Delete(dir)
		return
	}
	if driverhost.Allowed(ctx) != nil {
		return
	}
	if _, known := d.pointFaults.Swap(dir, err); !known {
		d.log.Warn("recovery points not replicated", "dir", dir, "error", err)
	}
}

func (d *Driver) replicateStores(ctx context.Context, src, dst *site) (err error) {
	from, errFrom := src.state()
	to, errTo := dst.state()
	if errFrom != nil || errTo != nil || from.Role != roleActive || !d.committed(from) || to.Role != roleSecondary {
		return nil // the rounds report that
	}
	ours, errOurs := src.volumesWithPoints()
	theirs, errTheirs := dst.volumesWithPoints()
	volumes := slices.Compact(slices.Sorted(slices.Values(slices.Concat(ours, theirs))))
	if err := errors.Join(errOurs, errTheirs); err != nil || len(volumes) == 0 {
		return err
	}

	// One member at a time does the work.
	if err := errors.Join(dst.makeDir(dst.file(pointsDir)), touch(dst.file(pointsDir, "lock"))); err != nil {
		return err
	}
	l, err := tryLock(dst.file(pointsDir, "lock"))
	if errors.Is(err, errLocked) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.unlock()) }()

	src.sweepPoints()
	dst.sweepPoints()
	for _, volume := range volumes {
		pair := storePair{src: pointStore{src, volume}, dst: pointStore{dst, volume}, from: from}
		err := pair.sync(ctx)
		if ends(ctx, err) {
			return nil
		}
		d.notePoints(ctx, pair.dst.file(), err)
	}
	return nil
}

// storePair is the replication of one volume's points.
type storePair struct {
	src, dst pointStore
	from     siteState // of the source
}

// sync gives the target the points of the source. It leaves the points of a volume that either site
// lacks, because the volume may have stayed behind in a failover.
func (p storePair) sync(ctx context.Context) error {
	ours, errOurs := p.src.list()
	theirs, errTheirs := p.dst.list()
	if err := errors.Join(errOurs, errTheirs); err != nil {
		return err
	}
	placed, err := exists(p.src.site.place(p.src.volume))
	if !placed || p.dst.site.lacksReplica(p.dst.volume) {
		return err
	}

	// Kept writes are removed only by a note, because the source may never have had them. The blocks
	// stay until the new points, which share them, have arrived.
	removed := slices.DeleteFunc(slices.Clone(theirs), func(id string) bool {
		discarded, _ := exists(p.src.file(id + discardedSuffix))
		return slices.Contains(ours, id) || (isKept(id) && !discarded)
	})
	if len(removed) > 0 {
		if err := p.change(ctx, func() error { return p.dst.removePoints(removed) }); err != nil {
			return err
		}
	}

	var errs firstErrors
	for _, id := range ours {
		if slices.Contains(theirs, id) {
			continue
		}
		err := p.copy(ctx, id)
		if stillThere, _ := exists(p.src.file(id + pointSuffix)); stillThere {
			errs.add("copy the recovery point", id, err)
		}
	}
	return errors.Join(errors.Join(errs...), p.dst.tidy(ctx))
}

// change calls effect under the target's lock, if the target still follows the source and has the replica.
func (p storePair) change(ctx context.Context, effect func() error) error {
	s := p.dst.site
	return s.exclusive(ctx, func(st siteState) error {
		if err := st.admitReplica(s.id, p.from.Token); err != nil {
			return err
		}
		if p.from.Opened.Less(st.Opened) {
			return fmt.Errorf("site %s was in use after %s: %w", s.id, p.src.site.id, driverhost.ErrFenced)
		}
		if _, err := lstat(s.replica(p.dst.volume)); err != nil {
			return err
		}
		return effect()
	})
}

// copy brings the target one point. It transfers only the blocks that the target lacks, and checks their sums.
func (p storePair) copy(ctx context.Context, id string) (err error) {
	point, err := p.src.read(id)
	if err != nil {
		return err
	}

	if err := p.change(ctx, p.dst.create); err != nil {
		return err
	}
	draft, err := p.dst.newPoint(ctx, id, point)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, draft.close()) }()

	lacking := maps.Clone(point.Sums)
	maps.DeleteFunc(lacking, func(_ int64, s sum) bool {
		shared, _ := exists(p.dst.block(s))
		return shared
	})
	if err := draft.checkSpace(len(lacking)); err != nil {
		return err
	}

	for index, s := range lacking {
		data, err := p.src.readBlock(s)
		if err := errors.Join(err, driverhost.Allowed(ctx)); err != nil {
			return err
		}
		if err := draft.put(index, data); err != nil {
			return err
		}
	}

	if err := draft.flush(ctx); err != nil {
		return err
	}
	return p.change(ctx, draft.commit)
}

// CheckPoint implements [driverhost.PointKeeper].
func (d *Driver) CheckPoint(ctx context.Context, req driverhost.PointRequest) (driverhost.PointCheck, error) {
	sources, errSources := d.pointVolumes(req, req.Site)
	replicas, errReplicas := d.pointVolumes(req, req.Target)
	if err := errors.Join(errSources, errReplicas); err != nil {
		return driverhost.PointCheck{}, fmt.Errorf("check recovery point %.80s: %w", req.ID, err)
	}
	usable := true
	for i, v := range sources {
		check, err := d.checkPoint(ctx, v.store, replicas[i].store, req.ID)
		if err != nil {
			return driverhost.PointCheck{}, fmt.Errorf("check recovery point %s of volume %s: %w", req.ID, v.ID, err)
		}
		if check.Problem != "" {
			return check, nil
		}
		usable = usable && check.Usable
	}
	return driverhost.PointCheck{Usable: usable}, nil
}

func (d *Driver) checkPoint(ctx context.Context, src, dst pointStore, id string) (check driverhost.PointCheck, err error) {
	point, err := src.read(id)
	if err == nil {
		err = src.checkBlocks(point)
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errMap) || errors.Is(err, errPointDamaged) {
		return driverhost.PointCheck{Problem: err.Error()}, nil
	}
	if err != nil {
		return check, err
	}

	replica, err := dst.read(id)
	if errors.Is(err, fs.ErrNotExist) {
		return check, d.pointFault(dst)
	}
	if err == nil {
		err = dst.checkBlocks(replica)
	}
	if errors.Is(err, errMap) || errors.Is(err, errPointDamaged) {
		return check, forgetDamaged(ctx, src, dst, id)
	}
	if err != nil {
		return check, err
	}
	if !replica.sameData(point) {
		return driverhost.PointCheck{Problem: fmt.Sprintf("site %s has other data of %s in this point: take another one", dst.site.id, dst.volume)}, nil
	}

	// A replica from before the point would pass for the only disk with newer writes.
	last, err := dst.site.lastSync()
	round := dst.site.newestRound(last)
	isPast := last.Source == src.site.id && round.recoveryPoint(dst.volume).After(time.Unix(0, point.Source.Read))
	return driverhost.PointCheck{Usable: isPast && !dst.site.lacksReplica(dst.volume)}, err
}

// forgetDamaged removes a point from a target, so that it is copied again.
func forgetDamaged(ctx context.Context, src, dst pointStore, id string) error {
	from, err := src.site.state()
	if err != nil {
		return err
	}
	return storePair{src: src, dst: dst, from: from}.change(ctx, func() error { return dst.removePoints([]string{id}) })
}

// pointFault returns why this driver has last failed to copy points to a store, or nil.
func (d *Driver) pointFault(dst pointStore) error {
	for _, dir := range []string{dst.site.file(pointsDir), dst.file()} {
		fault, _ := d.pointFaults.Load(dir)
		if err, ok := fault.(error); ok {
			return err
		}
	}
	return nil
}

// copyPoints brings the target of a planned failover the points that it still lacks. The old site drops those once it follows.
func (p *promotion) copyPoints(ctx context.Context) error {
	from, errState := p.from.state()
	volumes, errList := p.from.volumesWithPoints()
	if err := errors.Join(errState, errList); err != nil {
		return err
	}
	from.Token = p.req.Token

	for _, volume := range volumes {
		err := storePair{src: pointStore{p.from, volume}, dst: pointStore{p.target, volume}, from: from}.sync(ctx)
		isBeyondRepair := errors.Is(err, errMap) || errors.Is(err, errPointDamaged)
		if err != nil && !isBeyondRepair {
			return fmt.Errorf("copy the recovery points of %s: %w", volume, err)
		}
		driverhost.ReportProgress(ctx)
	}
	return nil
}
