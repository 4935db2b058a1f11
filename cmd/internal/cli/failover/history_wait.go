package failover

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// awaitHistory precedes a planned failover of the clusters that match. It waits until their target has the kept
// writes and the history of recovery points, because the nodes refuse the request before that.
func (f *failoverFlags) awaitHistory(a *term.App, cmd *cobra.Command, matches func(client.Cluster) bool) error {
	if f.mode != client.Planned || f.plan || !f.wait || f.group != "" {
		return nil
	}
	clusters, _ := readClusters(a, cmd, matches) // the request reports any error
	for _, cl := range clusters {
		target, receives := receivingTarget(cl, f.target)
		if !receives {
			continue // a wait would not end, and the request says why
		}
		if err := awaitHistoryAt(a, cmd, cl, target); err != nil {
			return err
		}
	}
	return nil
}

// receivingTarget returns the ID of the site to switch to, and whether replication reaches it. An empty name stands
// for the only other site.
func receivingTarget(cl client.Cluster, name string) (target string, receives bool) {
	others := slices.DeleteFunc(slices.Clone(cl.Outlook), func(site client.Outlook) bool {
		return site.InUse || (name != "" && site.BackendID != cl.SiteID(name))
	})
	if len(others) != 1 {
		return "", false
	}
	target = others[0].BackendID
	awaitsReprotect := slices.ContainsFunc(cl.OldSites, func(old client.OldSite) bool {
		return old.BackendID == target && (old.State == client.OldSiteOpen || old.State == client.OldSiteClosed)
	})
	isCutOff := others[0].State == client.SiteAway || others[0].State == client.SiteStandby
	return target, !isCutOff && !awaitsReprotect
}

func awaitHistoryAt(a *term.App, cmd *cobra.Command, cl client.Cluster, target string) error {
	c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout)
	if err != nil {
		return err
	}
	defer cancel()
	return awaitSite(ctx, a, c, cl.Name, func(client.Cluster) string {
		status, _ := c.PointStatus(ctx, cl.Name) // after an error, the request decides
		for _, site := range status.Sites {
			if site.BackendID == target && site.Awaited > 0 {
				return fmt.Sprintf("%s has yet to receive %s of %s, see 'lockstep points status'",
					cl.SiteName(target), explain.Count(site.Awaited, "recovery point"), cl.Name)
			}
		}
		return ""
	})
}
