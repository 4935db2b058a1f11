package failover

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// awaitSite waits until nothing is pending for a cluster, and says each thing that it waits for.
func awaitSite(ctx context.Context, a *term.App, c *client.Client, cluster string, pending func(client.Cluster) string) error {
	var said string
	err := term.AwaitStatus(ctx, cluster, "pending", "lockstep cluster show "+cluster, func() (string, error) {
		cl, err := c.Cluster(ctx, cluster)
		now := pending(cl)
		if err != nil || now == "" {
			return "", err
		}
		if now != said {
			a.Err.Say("waiting: " + now)
		}
		said = now
		return "pending", nil
	})
	if err != nil && said != "" && ctx.Err() != nil {
		return term.Exit(term.ExitRefused, fmt.Errorf("%s; nothing was requested, so repeat this command", said))
	}
	return err
}

// awaitReturn waits for a site that resumes replication by itself when it returns, or for all such sites if site is
// empty. Only then is it known what they have quarantined. It reports true if it had to wait and nothing is left to
// discard.
func awaitReturn(a *term.App, cmd *cobra.Command, cluster, site string) (follows bool, err error) {
	c, ctx, cancel, err := a.ClientToWait(cmd, true)
	if err != nil {
		return false, err
	}
	defer cancel()

	var awaited string
	err = awaitSite(ctx, a, c, cluster, func(cl client.Cluster) string {
		meant := func(id string) bool { return site == "" || id == cl.SiteID(site) }
		i := slices.IndexFunc(cl.Replication, func(r client.Replication) bool { return meant(r.BackendID) && !r.Healthy && !r.Untold })
		switch {
		case cl.LastFailover == "":
		case slices.ContainsFunc(advice.DueSites(cl), meant):
			awaited = ""
		case i >= 0:
			awaited = cl.SitePhrase(cl.Replication[i].BackendID)
			return awaited + " is not replicating yet"
		}
		return ""
	})
	if err != nil || awaited == "" {
		return false, err
	}

	return true, a.Done("%s of %s is replicating again, and nothing was discarded", awaited, cluster)
}
