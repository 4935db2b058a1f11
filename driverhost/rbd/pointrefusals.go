//go:build ceph

package rbd

import (
	"context"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// refusalLifetime bounds how long a return is refused for a need that another member may have lowered since.
const refusalLifetime = 5 * time.Minute

// refusedReturns remembers what the returns need that did not fit. The agent repeats each every few seconds, and
// planning a large one takes three requests for each changed object. Its disks are blocked, so the need stays the same.
type refusedReturns struct {
	mu        sync.Mutex
	byRequest map[string]refusedReturn
}

type refusedReturn struct {
	growth []poolGrowth
	at     time.Time
}

func refusalKey(req driverhost.PointRequest) string {
	parts := []string{req.Site, req.ID, req.KeepAs}
	for _, v := range req.Volumes {
		parts = append(parts, v.ID)
	}
	return strings.Join(parts, " ")
}

func (r *refusedReturns) remember(req driverhost.PointRequest, growth []poolGrowth) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byRequest == nil {
		r.byRequest = map[string]refusedReturn{}
	}
	maps.DeleteFunc(r.byRequest, func(_ string, old refusedReturn) bool { return time.Since(old.at) >= refusalLifetime })
	r.byRequest[refusalKey(req)] = refusedReturn{growth: growth, at: time.Now()}
}

// recall returns what a return needed when it was refused, or nil.
func (r *refusedReturns) recall(req driverhost.PointRequest) []poolGrowth {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.byRequest[refusalKey(req)]
	if time.Since(last.at) >= refusalLifetime {
		return nil
	}
	return last.growth
}

// repeatRefusal returns an error if a return was refused recently, and still does not fit.
func (d *Driver) repeatRefusal(ctx context.Context, req driverhost.PointRequest) error {
	growth := d.refused.recall(req)
	if growth == nil {
		return nil
	}
	s, err := d.site(req.Site)
	if err != nil {
		return err
	}
	return s.withPool(ctx, func(p *pool) error {
		_, err := p.fittingDemands(growth)
		return err
	})
}
