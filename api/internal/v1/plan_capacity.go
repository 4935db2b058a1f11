package v1

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// checkCapacity returns the check of the capacity that a request's returns to recovery points need. It returns
// none if no volume returns, or if the driver cannot tell.
func (h *Handlers) checkCapacity(ctx context.Context, state *fsm.State, r preflight.Request) []client.Check {
	scope, returns := r.ReturnScope(state)
	if !returns || h.EstimateReturns == nil {
		return nil
	}

	naming := web.NamingOf(state, r.Cluster)
	found, err := h.EstimateReturns(ctx, scope)
	if err != nil {
		found = preflight.ReturnCapacity{Problem: explain.NamedError(err, naming)}
	} else if found.Returns == 0 {
		return nil
	}

	w := explain.ReturnCapacity(found, scope, naming)
	return []client.Check{{Name: "capacity", Result: string(found.Result()), Value: w.Value, Threshold: w.Threshold, Message: w.Message, MeasuredAt: time.Now()}}
}
