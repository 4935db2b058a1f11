package failover

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/departure"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// isAsked reports whether a person answers the question of a command.
func isAsked(a *term.App, consent term.Consent) bool {
	return a.CanAsk() && consent == (term.Consent{})
}

// untilCurrent calls attempt, which shows a plan, asks, and sends the request. It repeats that while the situation
// changes before the person has answered.
func untilCurrent(a *term.App, consent term.Consent, attempt func() error) error {
	for {
		err := attempt()
		if !client.Outdated(err) || !isAsked(a, consent) {
			return err
		}
		a.Err.Blank()
		a.Err.Say("nothing was done: " + err.Error())
		a.Err.Blank()
	}
}

// knownCluster returns a cluster as one node knows it, or the zero value. It needs no leader, and does not
// delay an emergency.
func knownCluster(a *term.App, cmd *cobra.Command, cluster string) client.Cluster {
	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return client.Cluster{}
	}
	defer cancel()
	ctx, stop := context.WithTimeout(ctx, term.Probe)
	defer stop()
	cl, _ := c.Stale().Cluster(ctx, cluster) // the request reports any error
	return cl
}

// consentToMoves ties the failovers of a site to the plan that a person has confirmed.
func consentToMoves(a *term.App, cmd *cobra.Command, plan departure.Moves) error {
	now, err := readClusters(a, cmd, func(client.Cluster) bool { return true })
	if err != nil {
		return err
	}
	return plan.Consent(plan.Shown(), now)
}
