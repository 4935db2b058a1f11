package worker

import (
	"cmp"
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Preparation names a planned failover that is about to be requested.
type Preparation struct {
	ID      string `json:"id"`
	Cluster string `json:"cluster"`
	Group   string `json:"group,omitempty"`
	From    string `json:"from"`
	Target  string `json:"target"`
}

// Prepare lets this node's driver for a cluster prepare a planned failover, if it is a [driverhost.Preparer].
// It returns when ctx ends, even if the driver does not: the drain waits for that. It only logs the
// driver's own error, so that no other member repeats the work.
func (h *Host) Prepare(ctx context.Context, p Preparation) error {
	w, err := h.workerIn(p.Cluster)
	if err != nil {
		return err
	}
	if err := cmp.Or(w.status.problem(), w.status.checkOwnership()); err != nil {
		return err
	}
	if !w.tasks.lastCapabilities().Prepare {
		return nil // the failover need not wait until the driver has time
	}

	prepare := func(ctx context.Context, driver driverhost.Driver, token driverhost.Token) error {
		preparer, ok := driver.(driverhost.Preparer)
		if !ok || !driver.Capabilities().Prepare { // it may have been replaced meanwhile
			return nil
		}

		// The failover has no record yet, so work out what it would demote.
		failover := &fsm.Failover{Cluster: p.Cluster, Group: p.Group, Target: p.Target}
		volumes, _, groups := w.records.describer(ctx, driver).failoverScope(failover)
		active, _ := following(volumes)
		err := preparer.Prepare(ctx, driverhost.DemoteRequest{
			Token: token, ID: p.ID, From: p.From, Target: p.Target, Volumes: active, Group: p.Group, Groups: groups,
		})
		if ctx.Err() != nil {
			w.logger.Info("preparation cancelled, failover continues", "failover", p.ID)
		} else if err != nil {
			w.logger.Warn("preparation failed, failover continues", "failover", p.ID, "error", err)
		}
		return nil
	}

	// The call passes the open gate, so the drain cancels it if it is still running then.
	done, err := w.requests.submitRequest(ctx, fsm.CallLook, prepare)
	if err != nil {
		return err
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
