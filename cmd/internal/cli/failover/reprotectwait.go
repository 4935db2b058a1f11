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

// awaitSite polls a cluster until waitsFor returns "", and prints each new reason that it returns.
func awaitSite(ctx context.Context, a *term.App, c *client.Client, cluster string, waitsFor func(client.Cluster) string) error {
	var lastReason string
	err := term.AwaitStatus(ctx, cluster, "pending", "lockstep cluster show "+cluster, func() (string, error) {
		cl, err := c.Cluster(ctx, cluster)
		reason := waitsFor(cl)
		if err != nil || reason == "" {
			return "", err
		}

		if reason != lastReason {
			a.Err.Say("waiting: " + reason)
		}
		lastReason = reason
		return "pending", nil
	})

	if err != nil && lastReason != "" && ctx.Err() != nil {
		return term.Exit(term.ExitRefused, fmt.Errorf("%s; nothing was requested, so repeat this command", lastReason))
	}
	return err
}

// awaitReturn waits for a site that resumes replication by itself when it returns, or for all such sites if site is
// empty. Only then is it known what they have quarantined. It reports true if it had to wait and nothing is left to
// discard.
func awaitReturn(a *term.App, cmd *cobra.Command, cluster, site string) (replicates bool, err error) {
	c, ctx, cancel, err := a.ClientToWait(cmd, true)
	if err != nil {
		return false, err
	}
	defer cancel()

	var awaited string // the site that the command has waited for, unless a reprotect has become due
	err = awaitSite(ctx, a, c, cluster, func(cl client.Cluster) string {
		if cl.LastFailover == "" {
			return ""
		}

		isSelected := func(id string) bool { return site == "" || id == cl.SiteID(site) }
		if slices.ContainsFunc(advice.DueSites(cl), isSelected) {
			awaited = ""
			return ""
		}

		for _, r := range cl.Replication {
			if isSelected(r.BackendID) && !r.Healthy && !r.Untold {
				awaited = cl.SitePhrase(r.BackendID)
				return awaited + " is not replicating yet"
			}
		}
		return ""
	})
	if err != nil || awaited == "" {
		return false, err
	}

	return true, a.Done("%s of %s is replicating again, and nothing was discarded", awaited, cluster)
}
