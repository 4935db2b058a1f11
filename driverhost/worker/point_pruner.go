package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// A sweep prunes every replicated volume, one batch at a time. It finds what a crash has left, what a failover
	// has brought back, and what the driver has left for later.
	sweepEvery = time.Hour
	sweepBatch = 20

	// prunePause is how long the pruning of a volume rests after a failure.
	prunePause = 30 * time.Second
)

// pointPruner is the [pointLoop] that removes from the storage the points that the log does not have.
type pointPruner struct {
	*pointSession

	removals backgroundCalls[removal]
	retryAt  map[string]time.Time // by volume

	// From the last plan.
	queue       []removal
	callsAtOnce int // 0 while the active site is down

	unswept    []string
	sweptAt    time.Time
	isSweeping bool // a batch is being pruned
}

// removal is the pruning of some volumes.
type removal struct {
	volumes   []string
	isSweep   bool
	discarded []fsm.PointReport // drops the record of kept writes, or of a saved point, that somebody has given up
	err       error
}

func newPointPruner(session *pointSession) *pointPruner {
	p := &pointPruner{pointSession: session, retryAt: map[string]time.Time{}}
	p.removals.owner = &session.goroutines
	return p
}

func (p *pointPruner) plan(s *fsm.State) {
	// A point has one call for its taking, and one for the removal from each volume.
	p.callsAtOnce = 2 * callsForRate(s.ClusterPoints(p.cluster).Policy)
	if _, isSiteUp := p.measurements.lastStatsOfWorkingSite(); !isSiteUp {
		p.callsAtOnce = 0
	}

	p.queue = p.discardedPoints(s)
	for _, id := range p.unprunedVolumes() {
		p.queue = append(p.queue, removal{volumes: []string{id}})
	}
	maps.DeleteFunc(p.retryAt, func(_ string, at time.Time) bool { return time.Now().After(at) })
	isResting := func(volume string) bool { return !p.retryAt[volume].IsZero() }
	p.queue = slices.DeleteFunc(p.queue, func(r removal) bool { return slices.ContainsFunc(r.volumes, isResting) })

	if len(p.unswept) == 0 && time.Since(p.sweptAt) > sweepEvery && s.ClusterPoints(p.cluster).Used {
		p.sweptAt = time.Now()
		for v := range s.ReplicatedVolumes(p.cluster) {
			p.unswept = append(p.unswept, v.ID)
		}
	}
}

func (p *pointPruner) step(ctx context.Context) error {
	err := p.finishRemovals(ctx)
	for len(p.queue) > 0 && p.removals.open < p.callsAtOnce {
		if next := p.queue[0]; p.claim(next.volumes) { // otherwise the next plan has it again
			p.start(ctx, next)
		}
		p.queue = p.queue[1:]
	}
	if len(p.unswept) > 0 && !p.isSweeping && p.removals.open < p.callsAtOnce {
		p.isSweeping = true
		p.start(ctx, removal{volumes: p.claimNextOfSweep(), isSweep: true})
	}
	return err
}

// claim claims volumes for a removal. It leaves those that are returning to a point, because their driver reads their
// snapshots, and their instances wait. A stuck rollback may need the space.
func (p *pointPruner) claim(volumes []string) bool {
	s := p.cfg.State.Applied()
	return !slices.ContainsFunc(volumes, s.RollbackAdvances) && p.claims.claim(volumes)
}

// start prunes volumes that the pruner has claimed. So the state that it reads has all their points.
func (p *pointPruner) start(ctx context.Context, r removal) {
	p.forgetUnpruned(r.volumes)
	s := p.cfg.State.Applied()
	p.removals.start(func() removal {
		defer p.claims.release(r.volumes)
		r.err = p.pruneVolumes(ctx, s, r.volumes)
		return r
	})
}

// finishRemovals plans the repeat of each removal that has failed, and commits the end of discarded writes.
func (p *pointPruner) finishRemovals(ctx context.Context) (failure error) {
	var removed []fsm.PointReport
	for _, r := range p.removals.collect() {
		p.isSweeping = p.isSweeping && !r.isSweep
		if r.err == nil {
			removed = append(removed, r.discarded...) // the log forgets discarded writes only when the storage has
			continue
		}

		p.markUnpruned(r.volumes)
		if errors.Is(r.err, errNotAdmitted) {
			continue
		}
		failure = fmt.Errorf("remove old recovery points: %w", r.err)
		for _, id := range r.volumes {
			p.retryAt[id] = time.Now().Add(withJitter(prunePause))
		}
	}
	return errors.Join(failure, p.commit(ctx, removed))
}

// discardedPoints returns a removal for all discarded writes whose volumes are in reach.
func (p *pointPruner) discardedPoints(s *fsm.State) (all []removal) {
	for h := range s.PointHistories(p.cluster) {
		for _, point := range h.Points {
			if !point.Discarded {
				continue
			}
			stored := s.StoredVolumes(&point)
			if slices.ContainsFunc(stored, func(v fsm.Volume) bool { return !v.Follows() }) {
				continue
			}
			r := removal{discarded: []fsm.PointReport{{Set: h.Set, ID: point.ID}}}
			for _, v := range stored {
				r.volumes = append(r.volumes, v.ID)
			}
			all = append(all, r)
		}
	}
	return all
}

// claimNextOfSweep returns the next batch of the sweep. A volume that cannot be claimed is pruned by itself later.
func (p *pointPruner) claimNextOfSweep() (claimed []string) {
	batch := p.unswept[:min(len(p.unswept), sweepBatch)]
	p.unswept = p.unswept[len(batch):]
	for volume := range slices.Chunk(batch, 1) {
		if p.claim(volume) {
			claimed = append(claimed, volume...)
		} else {
			p.markUnpruned(volume)
		}
	}
	return claimed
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
			if !point.Discarded {
				pruned.Keep = append(pruned.Keep, point.ID)
			} else if point.Kept {
				pruned.Discard = append(pruned.Discard, point.ID)
			}
		}

		// The report of a saved point may still be committed after its member has given up waiting.
		if save, isOpen := h.OpenSave(); isOpen {
			pruned.Keep = append(pruned.Keep, save.PointID())
		}
	}
	return pruned
}
