package instances

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// controlPlaneTimeout is how long a step waits for Nova's first answer after a forced failover. The control plane
// may have been lost with the site, and an operator or a hook may be starting it at the target.
const controlPlaneTimeout = 4 * time.Hour

// awaitControlPlane lists the servers for the first time in an attempt.
func (w *stepWorker) awaitControlPlane(ctx context.Context) error {
	if w.resumePlan(ctx) {
		return nil
	}
	if !w.Forced {
		return w.retryNova(ctx, w.listServers)
	}
	list := func(ctx context.Context) error {
		err := w.listServers(ctx)
		if err != nil && w.surveyedAt.IsZero() {
			return fmt.Errorf("the control plane does not answer: if it was lost too, start it at the other site, "+
				"and the run continues by itself: %w", err)
		}
		return err
	}
	return w.retryNovaWithin(ctx, w.controlPlaneWait, list)
}

// controlPlaneWait returns how long the first list may take. An operator can retry a failed step only once the run
// has stopped, and that step may be the hook that starts the control plane.
func (w *stepWorker) controlPlaneWait() time.Duration {
	wait := controlPlaneTimeout
	if !w.surveyedAt.IsZero() {
		wait = w.surveyedAt.Sub(w.began) + progressTimeout
	}
	run, _ := w.Log.Applied().Run(w.task.Run)
	for _, step := range run.Steps {
		switch awaitsOperator := step.State == fsm.StepFailed && step.Retries == 0; {
		case awaitsOperator && step.Kind == fsm.StepAfter && w.surveyedAt.IsZero():
			return 0
		case awaitsOperator:
			wait = progressTimeout
		}
	}
	return wait
}
