//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// This file tells what capacity a return to a recovery point takes, and how much the site has.

const (
	// limitsEvery is how long one answer of the monitors serves all returns.
	limitsEvery = 2 * time.Second
	// estimateSample is how many changed objects of an image an estimate looks at.
	estimateSample = 64
)

var _ driverhost.ReturnEstimator = (*Driver)(nil)

// EstimateReturn implements [driverhost.ReturnEstimator].
func (d *Driver) EstimateReturn(ctx context.Context, req driverhost.PointRequest) ([]driverhost.ReturnDemand, error) {
	demands, err := runCancellable(ctx, func() ([]driverhost.ReturnDemand, error) { return d.estimateReturn(ctx, req) })
	if err != nil {
		return nil, fmt.Errorf("estimate the return to recovery point %s: %w", req.ID, err)
	}
	return demands, nil
}

func (d *Driver) estimateReturn(ctx context.Context, req driverhost.PointRequest) (demands []driverhost.ReturnDemand, err error) {
	s, err := d.site(req.Site)
	if err != nil {
		return nil, err
	}

	var mu sync.Mutex
	var growth []poolGrowth
	errs := inParallelN(parallelImages, req.Volumes, func(v driverhost.Volume) error {
		found, err := d.estimateGrowth(ctx, req, v)
		mu.Lock()
		defer mu.Unlock()
		growth = append(growth, found...)
		return err
	})
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}

	err = s.withPool(ctx, func(p *pool) (err error) {
		demands, err = p.demandsOf(growth)
		return err
	})
	return demands, err
}

func (d *Driver) estimateGrowth(ctx context.Context, req driverhost.PointRequest, v driverhost.Volume) (growth []poolGrowth, err error) {
	owner, err := d.poolOf(v)
	if err != nil {
		return nil, err
	}
	s, err := owner.site(req.Site)
	if err != nil {
		return nil, err
	}
	err = s.withPool(ctx, func(p *pool) error {
		replica := pointImage{p: p, volume: v, name: p.imageOf(v)}
		return replica.viewPoint(pointSnapshot(req.ID), func(image *rbd.Image, history imageHistory, point cls.Snapshot) error {
			plan, err := history.planReturn(ctx, image, point, estimateSample)
			if err != nil {
				return err
			}
			growth, err = history.growthBy(image, plan.writes)
			return err
		})
	})
	return growth, err
}

// poolGrowth is what a return adds to one pool.
type poolGrowth struct {
	writeAmount

	pool int64
}

// growthBy returns what the writes of a return add to the pools of an image. The kept snapshot holds on to the data
// that they replace. A journal stores them once more, until the other site has them.
func (h imageHistory) growthBy(image *rbd.Image, writes writeAmount) ([]poolGrowth, error) {
	if writes.bytes == 0 {
		return nil, nil
	}
	growth := []poolGrowth{{writes, h.objects.Pool}}
	features, err := image.GetFeatures()
	if err != nil || features&rbd.FeatureJournaling == 0 {
		return growth, err
	}

	header, err := h.p.omapValues(cls.JournalHeader(h.id), cls.JournalLayoutKeys())
	if err != nil {
		return nil, fmt.Errorf("find the pool of the journal: %w", err)
	}
	journal, err := cls.DecodeJournalLayout(header)
	if journal.PoolID < 0 {
		journal.PoolID = h.p.io.GetPoolID()
	}
	return append(growth, poolGrowth{writeAmount{bytes: writes.bytes, objects: journal.ObjectsFor(writes.bytes)}, journal.PoolID}), err
}

// demandsOf adds up what some returns take from each limit of the cluster.
func (p *pool) demandsOf(growth []poolGrowth) (demands []driverhost.ReturnDemand, err error) {
	for _, g := range growth {
		limits, err := p.limits.of(p, g.pool)
		if err != nil {
			return nil, fmt.Errorf("read the free capacity: %w", err)
		}
		for _, limit := range limits {
			i := slices.IndexFunc(demands, func(d driverhost.ReturnDemand) bool { return d.Limit == limit.Limit })
			if i < 0 {
				i = len(demands)
				demands = append(demands, limit)
			}
			demands[i].Free = min(demands[i].Free, limit.Free) // pools on the same OSDs may differ in their redundancy
			if limit.Objects {
				demands[i].Needed += g.objects
			} else {
				demands[i].Needed += g.bytes
			}
		}
	}
	return demands, nil
}

// fittingDemands is [pool.demandsOf], with an error with ENOSPC unless each demand fits.
func (p *pool) fittingDemands(growth []poolGrowth) ([]driverhost.ReturnDemand, error) {
	demands, err := p.demandsOf(growth)
	for _, demand := range demands {
		err = cmp.Or(err, demand.Check())
	}
	return demands, err
}

// recentLimits remembers the last measurement of each pool of a cluster.
type recentLimits struct {
	mu     sync.Mutex
	byPool map[int64]measuredLimits
}

type measuredLimits struct {
	limits []driverhost.ReturnDemand // each needs nothing
	err    error
	ended  time.Time
}

// of returns the limits of a pool. Concurrent calls share one measurement, even one that has failed.
func (r *recentLimits) of(p *pool, id int64) ([]driverhost.ReturnDemand, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byPool == nil {
		r.byPool = map[int64]measuredLimits{}
	}
	last := r.byPool[id]
	if time.Since(last.ended) >= limitsEvery {
		last.limits, last.err = p.readLimits(id)
		last.ended = time.Now()
		r.byPool[id] = last
	}
	return last.limits, last.err
}

// readLimits asks the monitors for the capacity of a pool's OSDs, and for its quotas.
func (p *pool) readLimits(id int64) (limits []driverhost.ReturnDemand, err error) {
	name, nameErr := p.conn.GetPoolByID(id)
	usage, usageErr := p.readUsageOfAll()
	var all []poolSpace
	listErr := p.askMonitor(map[string]string{"prefix": "osd pool ls", "detail": "detail"}, &all)
	if err := errors.Join(nameErr, usageErr, listErr); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(s poolSpace) bool { return s.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("the cluster does not list pool %s", name)
	}
	own := all[i]
	if err := p.readQuotaUsage(&own); err != nil {
		return nil, err
	}

	// Pools with the same CRUSH rule share their OSDs. Ceph also reports no free space while it lacks the statistics,
	// which must not stop a recovery.
	if free := uint64(usage[name].Free); free > 0 || own.isFull() {
		osds := driverhost.ReturnDemand{Limit: fmt.Sprint("the storage of CRUSH rule ", own.CrushRule), Free: free, Total: free}
		for _, other := range all {
			if other.CrushRule == own.CrushRule {
				osds.Total += uint64(usage[other.Name].Used)
			}
		}
		limits = append(limits, osds)
	}

	quota := func(field string, total, used uint64) driverhost.ReturnDemand {
		return driverhost.ReturnDemand{Limit: fmt.Sprintf("the quota %s of pool %s", field, name), Free: total - min(used, total), Total: total}
	}
	if own.MaxBytes > 0 {
		limits = append(limits, quota("max_bytes", own.MaxBytes, own.Bytes))
	}
	if own.MaxObjects > 0 {
		objects := quota("max_objects", own.MaxObjects, own.Objects)
		objects.Objects = true
		limits = append(limits, objects)
	}
	return limits, nil
}
