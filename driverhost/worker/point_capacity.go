package worker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	// EstimateWithin is how long [Host.EstimateReturns] measures. An operator waits for it before a forced failover.
	EstimateWithin = 2500 * time.Millisecond
	// estimatesAtOnce is low, so that the first estimates end in time even if the storage is slow.
	estimatesAtOnce = 8
	// maxCapacityLimits bounds what a driver can make the agent keep.
	maxCapacityLimits = 32
)

var errEstimateTooSlow = errors.New("the storage has not answered in time")

// EstimateReturns measures what capacity the returns to recovery points of a forced failover would need. It
// extrapolates from those that it can measure within [EstimateWithin].
func (h *Host) EstimateReturns(ctx context.Context, scope preflight.ReturnScope) (preflight.ReturnCapacity, error) {
	w, err := h.workerIn(scope.Cluster)
	if err != nil {
		return preflight.ReturnCapacity{}, err
	}
	s := w.cfg.State.Applied()
	returns := scope.Returns(s)

	var sum demandSum
	ctx, cancel := context.WithTimeoutCause(ctx, EstimateWithin, errEstimateTooSlow)
	defer cancel()
	err = w.requests.queryDriver(ctx, func(ctx context.Context, driver driverhost.Driver, _ driverhost.Token) error {
		estimator, ok := driver.(driverhost.ReturnEstimator)
		if !ok {
			return errors.ErrUnsupported
		}
		sum.measure(ctx, returns, func(r fsm.PointCover) ([]driverhost.ReturnDemand, error) {
			return estimator.EstimateReturn(ctx, estimateRequest(s, r, scope.Target))
		})
		return nil
	})

	switch {
	case errors.Is(cmp.Or(err, sum.err), errors.ErrUnsupported):
		return preflight.ReturnCapacity{}, nil
	case err != nil:
		return preflight.ReturnCapacity{}, err
	}
	return sum.extrapolate(len(returns)), nil
}

func estimateRequest(s *fsm.State, r fsm.PointCover, target string) driverhost.PointRequest {
	req := driverhost.PointRequest{ID: r.Point.ID, Site: target}
	for _, id := range r.Volumes {
		v, _ := s.Volume(id)
		req.Volumes = append(req.Volumes, volumeOf(v))
	}
	return req
}

// demandSum adds up the demands of several returns.
type demandSum struct {
	mu       sync.Mutex
	demands  []driverhost.ReturnDemand
	measured int
	err      error // of the first estimate that has failed
}

// measure adds the returns in their order, until ctx ends.
func (sum *demandSum) measure(ctx context.Context, returns []fsm.PointCover, estimate func(fsm.PointCover) ([]driverhost.ReturnDemand, error)) {
	slots := make(chan struct{}, estimatesAtOnce)
	var calls sync.WaitGroup
	defer calls.Wait()
	for _, r := range returns {
		slots <- struct{}{}
		if ctx.Err() != nil {
			return
		}
		calls.Go(func() {
			defer func() { <-slots }()
			demands, err := estimate(r)
			if err == nil || ctx.Err() == nil {
				sum.add(demands, err)
			}
		})
	}
}

func (sum *demandSum) add(demands []driverhost.ReturnDemand, err error) {
	sum.mu.Lock()
	defer sum.mu.Unlock()
	if err != nil {
		sum.err = cmp.Or(sum.err, err)
		return
	}

	sum.measured++
	for _, d := range demands {
		i := slices.IndexFunc(sum.demands, func(known driverhost.ReturnDemand) bool { return known.Limit == d.Limit })
		if i >= 0 {
			sum.demands[i].Needed += d.Needed
			sum.demands[i].Free = min(sum.demands[i].Free, d.Free)
		} else if len(sum.demands) < maxCapacityLimits {
			sum.demands = append(sum.demands, d)
		}
	}
}

// extrapolate takes the measured returns for a sample of so many.
func (sum *demandSum) extrapolate(returns int) preflight.ReturnCapacity {
	found := preflight.ReturnCapacity{Returns: returns, Measured: sum.measured}
	if sum.measured < returns {
		found.Problem = sanitizeText(cmp.Or(sum.err, errEstimateTooSlow).Error())
	}
	for _, d := range sum.demands {
		d.Needed = uint64(float64(d.Needed) * float64(returns) / float64(sum.measured))
		limit := preflight.CapacityLimit{Name: sanitizeText(d.Limit), Objects: d.Objects, Needed: d.Needed, Spared: d.Spared(), Free: d.Free}
		found.Limits = append(found.Limits, limit)
	}
	return found
}
