package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func clusterCommand(a *term.App) *cobra.Command {
	return term.Parent("cluster", "Show, enable, freeze, verify and repair clusters",
		a.MayBeStale(&cobra.Command{
			Use: "list", Short: "List the clusters", Args: cobra.NoArgs,
			RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error { return clusterList(ctx, a, c) }),
		}),
		a.DefaultToOnlyCluster(a.MayBeStale(&cobra.Command{
			Use: "show [CLUSTER]", Short: "Show a cluster's committed state and its members' reports", Args: term.Arguments("[CLUSTER]"),
			RunE: clusterShow(a),
		})),
		a.DefaultToOnlyCluster(a.TakesReason(&cobra.Command{
			Use: "enable [CLUSTER]", Short: "Allow new volumes, snapshots and extensions on a cluster", Args: term.Arguments("[CLUSTER]"),
			RunE: a.Changing("enabled %s", (*client.Client).EnableCluster),
		})),
		a.DefaultToOnlyCluster(clusterDisableCommand(a)),
		clusterAdoptCommand(a),
		a.DefaultToOnlyCluster(clusterSettleCommand(a)),
		clusterRemoveCommand(a),
	)
}

func clusterDisableCommand(a *term.App) *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "disable [CLUSTER]", Short: "Reject new volumes, snapshots and extensions on a cluster", Args: term.Arguments("[CLUSTER]"),
		RunE: a.Changing("disabled %s", func(c *client.Client, ctx context.Context, name string) error {
			return c.DisableCluster(ctx, name, reason)
		}),
	}
	cmd.Flags().StringVar(&reason, "reason", "", "reason to record")
	return cmd
}

func clusterList(ctx context.Context, a *term.App, c *client.Client) error {
	clusters, err := c.Clusters(ctx)
	if err != nil {
		return err
	}
	return a.Show(term.NotNil(clusters), func(w *term.Screen) {
		namings := term.ReadNamings(ctx, c)
		t := term.Table{Header: []string{"CLUSTER", "SITE", "REPLICATION", "STATUS", "STATE", "MEMBERS", "DOWN", "FROZEN"}}
		for _, cl := range clusters {
			t.Add(cl.Name, namings.ActiveSite(cl.Name, cl.ActiveBackendID), cl.ReplicationStatus, term.WithReason(cl.Status, cl.DisabledReason),
				cl.State, strconv.Itoa(cl.NumHosts), strconv.Itoa(cl.NumDownHosts), term.YesNo(cl.Frozen))
		}
		w.Table(t)
	})
}

// ReadCluster returns a command's RunE, which reads the cluster of its first argument for show.
func ReadCluster(a *term.App, show func(context.Context, *client.Client, client.Cluster) error) func(*cobra.Command, []string) error {
	return a.Reading(func(ctx context.Context, c *client.Client, args []string) error {
		cl, err := c.Cluster(ctx, args[0])
		if err != nil {
			return err
		}
		return show(ctx, c, cl)
	})
}

func clusterShow(a *term.App) func(*cobra.Command, []string) error {
	return ReadCluster(a, func(ctx context.Context, c *client.Client, cl client.Cluster) error {
		return a.Show(cl, func(w *term.Screen) {
			q, _ := askQuorum(ctx, c) // if a policy hides the nodes, the cluster's own steps remain
			printCluster(w, cl, q)
		})
	})
}

func printCluster(w *term.Screen, cl client.Cluster, q advice.Quorum) {
	status := "enabled"
	if cl.Disabled {
		status = term.WithReason("disabled", cl.DisabledReason)
	}

	var t term.Table
	t.Add("cluster", cl.Name)
	t.Add("site", fmt.Sprintf("%s (epoch %d)", cl.SiteLabel(cl.ActiveBackendID), cl.Epoch))
	for _, g := range cl.Groups {
		t.Add("group", cmp.Or(g.Name, g.ID)+" at "+cl.SiteName(g.Site))
	}
	t.Add("targets", strings.Join(cl.Targets, ", "))
	t.Add("replication", cl.ReplicationStatus)
	t.Add("status", status)
	t.Add("frozen", term.YesNo(cl.Frozen))
	t.Add("held", term.YesNo(cl.Held))
	t.Add("failover", cmp.Or(cl.Failover, "none unfinished"))
	w.Table(t)
	PrintSteps(w, q.Next(cl))

	w.Blank()
	printMembers(w, cl)
	printSites(w, cl)
	PrintPromise(w, cl.Naming, cl.Promise)
}

func printMembers(w *term.Screen, cl client.Cluster) {
	t := term.Table{Header: []string{"MEMBER", "UP", "STATE", "COMMITTED", "REPORTED", "LAST REPORT", "STATUS"}}
	for _, m := range cl.Members {
		reported, since := "", ""
		if m.Age != "" {
			since = m.Age + " ago"
		}
		if m.Reported.ActiveBackendID != "" {
			reported = term.EpochAt(m.Reported.Epoch, cl.SiteLabel(m.Reported.ActiveBackendID))
		}
		status := "enabled"
		if m.Disabled {
			status = term.WithReason("disabled", m.DisabledReason)
		}
		t.Add(m.Host, term.Known(m.Up), m.State, term.EpochAt(m.Committed.Epoch, cl.SiteLabel(m.Committed.ActiveBackendID)), reported, since, status)
	}
	w.Table(t)
	printFaults(w, cl)
}

func printFaults(w *term.Screen, cl client.Cluster) {
	for _, f := range advice.Faults(cl) {
		w.Say(f.Text)
		w.Say("  " + f.Raw)
	}
}

func clusterRemoveCommand(a *term.App) *cobra.Command {
	return a.Removal("remove CLUSTER", "Remove a cluster that has no members and no volumes", "removing a cluster",
		"This forgets the cluster %s, its active site and its epoch. The storage stays as it is.", (*client.Client).RemoveCluster)
}

func clusterAdoptCommand(a *term.App) *cobra.Command {
	var ok term.Consent
	var site string
	cmd := &cobra.Command{
		Use: "adopt CLUSTER", Short: "Adopt the state of storage that is ahead of the Raft log", Args: term.Arguments("CLUSTER"),
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			if site != "" {
				return adoptSite(ctx, a, c, args[0], site, ok)
			}
			return adopt(ctx, a, c, args[0], ok)
		}),
	}
	cmd.Flags().StringVar(&site, "site", "", "the active `SITE`, if the storage does not record it")
	ok.Register(cmd)
	return a.TakesReason(cmd)
}

// adopt shows what the storage reports, and commits it after a confirmation.
func adopt(ctx context.Context, a *term.App, c *client.Client, name string, ok term.Consent) error {
	cl, err := c.Cluster(ctx, name)
	if err != nil {
		return err
	}
	if cl.Error == "" {
		return term.Exit(term.ExitRefused, fmt.Errorf("the storage of %s is not ahead of the Raft log: there is nothing to adopt", name))
	}
	if cl.SiteUnknown {
		return term.Exit(term.ExitRefused, errors.New(cl.Error))
	}

	a.Err.Printf("%s\n", cl.Error)
	for _, s := range cl.Sites {
		found := ""
		if s.InUse || s.Volumes > 0 { // replicas do not count as volumes
			found = fmt.Sprintf(", volumes found: %d", s.Volumes)
		}
		a.Err.Printf("site %s: storage %s, epoch %d claim %d, in use: %s%s\n", cl.SiteLabel(s.BackendID), s.Identity, s.Epoch, s.Claim, term.YesNo(s.InUse), found)
	}
	a.Err.Printf("volumes known to the Raft log: %d\n", cl.Volumes)
	if warning := advice.BeforeAdoption(cl); warning != "" {
		a.Err.Say("warning: " + warning)
	}
	for _, id := range cl.Unreached {
		a.Err.Printf("warning: no live member has found %s, which may be the active site: unless it is lost, make it reachable and start again\n", cl.SitePhrase(id))
	}

	if err := a.Confirm(ok, name, "adopting the state of the storage", "Lockstep will record the active site that the storage reports."); err != nil {
		return err
	}

	if err := c.AdoptCluster(ctx, name, name, cl.Shown); err != nil {
		return err
	}
	return a.Done("adopted %s", name)
}

// adoptSite records the active site of storage that does not report it.
func adoptSite(ctx context.Context, a *term.App, c *client.Client, name, site string, ok term.Consent) error {
	cl, err := c.Cluster(ctx, name)
	if err != nil {
		return err
	}
	if !cl.SiteUnknown {
		return term.Exit(term.ExitRefused, fmt.Errorf("the active site of %s is not in doubt: leave out --site", name))
	}
	warning := fmt.Sprintf("Instances will be connected to %s. If another site is active, they get outdated data.", cl.SitePhrase(site))
	if err := a.Confirm(ok, name, "naming the active site", warning); err != nil {
		return err
	}
	if err := c.AdoptSite(ctx, name, site, cl.Shown); err != nil {
		return err
	}
	return a.Done("adopted %s at %s", name, cl.SitePhrase(site))
}
