package failover

import (
	"context"
	"fmt"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// hasStoppedOverInstances reports whether a cluster's run has switched, has passed its hooks, and waits for an
// operator. Any later run may replace it.
func hasStoppedOverInstances(cl client.Cluster) bool {
	return cl.Run != nil && cl.Run.State == client.RunStopped && advice.ServersWait(cl)
}

// endStoppedRecovery cancels the run of the site loss if it has stopped, as over an instance that could not leave
// its host. A retry would rely on the fence, so no host can return while the run is open.
func (g *guidedFailback) endStoppedRecovery(cl client.Cluster) error {
	if isAtPrimary(cl) || !hasStoppedOverInstances(cl) {
		return nil
	}
	g.Err.Say(fmt.Sprintf("run %s of %s has stopped (instances: %s), and keeps the hosts fenced. The failback takes over its instances.",
		cl.Run.ID, cl.Name, advice.Servers(*cl.Run)))
	if accepted, err := g.Offer(g.flags.consent, "Cancel that run?"); err != nil || !accepted {
		return err
	}
	return g.Within(g.cmd, term.CallTimeout, func(ctx context.Context, c *client.Client) error {
		_, err := c.CancelRun(ctx, cl.Run.ID)
		return err
	})
}

// finishInstances continues a failback that has stopped after its switch. It keeps a repeated command from
// calling a failback complete that has left work undone.
func (g *guidedFailback) finishInstances(cl client.Cluster) error {
	if hasStoppedOverInstances(cl) && cl.Run.Mode == client.Planned {
		g.Err.Say(fmt.Sprintf("run %s of %s has stopped (instances: %s)", cl.Run.ID, cl.Name, advice.Servers(*cl.Run)))
		accepted, err := g.Offer(g.flags.consent, "Retry that run?")
		if err != nil {
			return err
		}
		if accepted {
			return g.retryRun(cl.Run.ID)
		}
	}

	hasOpenRun := cl.Run != nil && !cl.Run.Finished()
	if hasOpenRun || (g.flags.run.Servers && advice.ServersWait(cl)) {
		health.PrintSteps(g.Err, advice.Following(cl))
		return term.Exit(term.ExitPartly, fmt.Errorf("%s is active at its primary site, but instances or hooks need attention", cl.Name))
	}
	g.Err.Printf("%s is active at its primary site\n", cl.Name)
	return nil
}

func (g *guidedFailback) retryRun(id string) error {
	return g.Within(g.cmd, term.WaitTimeout, func(ctx context.Context, c *client.Client) error {
		if _, err := c.RetryRun(ctx, id); err != nil {
			return err
		}
		return watchRun(ctx, g.App, c, id, asRun)
	})
}
