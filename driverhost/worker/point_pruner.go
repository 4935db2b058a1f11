package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// A sweep prunes every replicated volume, a batch in each round. It finds what a crash has left, what a failover
	// has brought back, and what the driver has left for later.
	sweepEvery = time.Hour
	sweepBatch = 100

	// prunePause is how long pruning rests after a failure.
	prunePause = 30 * time.Second
)

// pointPruner removes from the storage the points that the log does not have.
type pointPruner struct {
	*pointSession

	unswept     []string
	sweptAt     time.Time
	pausedUntil time.Time
}

// prune prunes the volumes that have lost a point, and the next batch of the sweep.
func (p *pointPruner) prune(ctx context.Context) error {
	if time.Now().Before(p.pausedUntil) {
		return nil
	}
	s := p.cfg.State.Applied()
	discarded := p.discardedPoints(s)

	// A removal may take seconds, so each of these volumes has a call of its own.
	calls := slices.Collect(slices.Chunk(p.takeUnpruned(), 1))
	errs := mapConcurrently(calls, func(volumes []string) error {
		err := p.pruneVolumes(ctx, s, volumes)
		if err != nil {
			p.markUnpruned(volumes)
		}
		return err
	})
	err := cmp.Or(errs...)

	// The log forgets discarded writes only when the storage has.
	errs = mapConcurrently(discarded, func(d discardedPoint) error { return p.pruneVolumes(ctx, s, d.volumes) })
	var removed []fsm.PointReport
	for i, d := range discarded {
		if errs[i] == nil {
			removed = append(removed, d.report)
		}
	}
	err = cmp.Or(err, cmp.Or(errs...), p.commit(ctx, removed), p.pruneVolumes(ctx, s, p.nextOfSweep(s)))

	if err == nil || errors.Is(err, errNotAdmitted) {
		return nil
	}
	p.pausedUntil = time.Now().Add(prunePause)
	return fmt.Errorf("remove old recovery points: %w", err)
}

// discardedPoint has kept writes that an operator has given up.
type discardedPoint struct {
	volumes []string
	report  fsm.PointReport // that drops its record
}

// discardedPoints returns those whose volumes are all in reach.
func (p *pointPruner) discardedPoints(s *fsm.State) (all []discardedPoint) {
	for h := range s.PointHistories(p.cluster) {
		for _, point := range h.Points {
			if !point.Discarded {
				continue
			}
			stored := s.StoredVolumes(&point)
			if slices.ContainsFunc(stored, func(v fsm.Volume) bool { return !v.Follows() }) {
				continue
			}
			d := discardedPoint{report: fsm.PointReport{Set: h.Set, ID: point.ID}}
			for _, v := range stored {
				d.volumes = append(d.volumes, v.ID)
			}
			all = append(all, d)
		}
	}
	return all
}

// nextOfSweep returns the next batch of the sweep, and begins a sweep when one is due.
func (p *pointPruner) nextOfSweep(s *fsm.State) []string {
	if len(p.unswept) == 0 && time.Since(p.sweptAt) > sweepEvery && s.ClusterPoints(p.cluster).Used {
		p.sweptAt = time.Now()
		for v := range s.ReplicatedVolumes(p.cluster) {
			p.unswept = append(p.unswept, v.ID)
		}
	}
	batch := p.unswept[:min(len(p.unswept), sweepBatch)]
	p.unswept = p.unswept[len(batch):]
	return batch
}

// pruneVolumes makes one call for each site of some volumes. It leaves out those that are out of reach, or going.
func (p *pointPruner) pruneVolumes(ctx context.Context, s *fsm.State, ids []string) error {
	var firstFailure error
	for _, site := range s.BackendIDs(p.cluster) {
		req := driverhost.PruneRequest{Site: site}
		for _, id := range ids {
			v, _ := s.Volume(id)
			if v.Follows() && v.Site == site && v.Status != fsm.StatusDeleting && v.Status != fsm.StatusUnmanaging {
				req.Volumes = append(req.Volumes, prunedVolume(s, v))
			}
		}
		if len(req.Volumes) == 0 {
			continue
		}
		err := p.call(ctx, func(*fsm.State) bool { return true }, func(ctx context.Context, token driverhost.Token) error {
			req.Token = token
			return p.driver.PrunePoints(ctx, req)
		})
		firstFailure = cmp.Or(firstFailure, err)
	}
	return firstFailure
}

// prunedVolume lists the points that the log has of a volume.
func prunedVolume(s *fsm.State, v fsm.Volume) driverhost.PrunedVolume {
	pruned := driverhost.PrunedVolume{Volume: volumeOf(v)}
	for _, h := range s.PointHistoriesOf(v.ID) {
		for _, point := range h.Points {
			if _, has := point.Disk(v.ID); !has {
				continue
			}
			if point.Discarded {
				pruned.Discard = append(pruned.Discard, point.ID)
			} else {
				pruned.Keep = append(pruned.Keep, point.ID)
			}
		}
	}
	return pruned
}
