package driverhost

import (
	"cmp"
	"context"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Preparer is a driver with the capability Prepare.
type Preparer interface {
	// Prepare does what it can for a planned failover while the active site still serves, so that
	// Demote has less to do. It must demote nothing, and leave the token as it is: the request has
	// that of the present epoch. Its context ends after about two seconds, and the drain waits for
	// its return. An error is only logged. The failover may never begin, or another member may execute it.
	Prepare(ctx context.Context, req DemoteRequest) error
}

// Preparation names a planned failover that is about to be requested.
type Preparation struct {
	ID      string `json:"id"`
	Cluster string `json:"cluster"`
	Group   string `json:"group,omitempty"`
	From    string `json:"from"`
	Target  string `json:"target"`
}

// Prepare lets this node's driver for a cluster prepare a planned failover, if it is a [Preparer].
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
	prepare := func(ctx context.Context, driver Driver, token Token) error {
		preparer, ok := driver.(Preparer)
		if !ok || !driver.Capabilities().Prepare { // it may have been replaced meanwhile
			return nil
		}
		failover := &fsm.Failover{Cluster: p.Cluster, Group: p.Group, Target: p.Target}
		volumes, _, groups := w.records.describer(ctx, driver).failoverScope(failover)
		active, _ := following(volumes)
		err := preparer.Prepare(ctx, DemoteRequest{
			Token: token, ID: p.ID, From: p.From, Target: p.Target, Volumes: active, Group: p.Group, Groups: groups,
		})
		if ctx.Err() != nil {
			w.logger.Info("preparation cancelled, failover continues", "failover", p.ID)
		} else if err != nil {
			w.logger.Warn("preparation failed, failover continues", "failover", p.ID, "error", err)
		}
		return nil
	}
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
