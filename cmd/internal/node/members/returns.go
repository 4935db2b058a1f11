package members

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// estimateTimeout leaves a member that is asked after another one's refusal the time for its measurement.
const estimateTimeout = worker.EstimateWithin + time.Second

// EstimateReturns asks a member what capacity the returns to recovery points of a forced failover would need.
func (m *Members) EstimateReturns(ctx context.Context, scope preflight.ReturnScope) (preflight.ReturnCapacity, error) {
	ctx, cancel := context.WithTimeout(ctx, estimateTimeout)
	defer cancel()
	return m.returns.askAny(ctx, scope.Cluster, scope)
}

func (m *Members) returnsHere(ctx context.Context, scope preflight.ReturnScope) (preflight.ReturnCapacity, error) {
	found, err := m.hosts.EstimateReturns(ctx, scope)
	if err != nil {
		return found, asRefusal(err)
	}
	return found, nil
}
