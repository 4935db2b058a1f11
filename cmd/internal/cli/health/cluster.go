package health

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func clusterCommand(a *term.App) *cobra.Command {
	return term.Parent("cluster", "List, show, enable, disable, adopt and remove clusters",
		a.MayBeStale(&cobra.Command{
			Use: "list", Short: "List the clusters", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return clusterList(a, cmd) },
		}),
		a.MayBeStale(&cobra.Command{
			Use: "show CLUSTER", Short: "Show a cluster's committed state and its members' reports", Args: term.Arguments("CLUSTER"),
			RunE: func(cmd *cobra.Command, args []string) error { return clusterShow(a, cmd, args[0]) },
		}),
		a.TakesReason(&cobra.Command{
			Use: "enable CLUSTER", Short: "Let a cluster take new volumes, snapshots and extensions", Args: term.Arguments("CLUSTER"),
			RunE: func(cmd *cobra.Command, args []string) error {
				return a.Change(cmd, "enabled "+args[0], func(c *client.Client) error {
					return c.EnableCluster(cmd.Context(), args[0])
				})
			},
		}),
		clusterDisableCommand(a),
		clusterAdoptCommand(a),
		clusterRemoveCommand(a),
	)
}

func clusterDisableCommand(a *term.App) *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "disable CLUSTER", Short: "Give a cluster no new volumes, snapshots or extensions", Args: term.Arguments("CLUSTER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.Change(cmd, "disabled "+args[0], func(c *client.Client) error {
				return c.DisableCluster(cmd.Context(), args[0], reason)
			})
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "reason to record")
	return cmd
}

func clusterList(a *term.App, cmd *cobra.Command) error {
	c, ctx, cancel, err := a.Reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	clusters, err := c.Clusters(ctx)
	if err != nil {
		return err
	}
	return a.Show(term.NotNil(clusters), func(w *term.Screen) {
		t := term.Table{Header: []string{"CLUSTER", "SITE", "REPLICATION", "STATUS", "STATE", "MEMBERS", "DOWN", "FROZEN"}}
		for _, cl := range clusters {
			t.Add(cl.Name, cmp.Or(cl.ActiveBackendID, "default"), cl.ReplicationStatus, term.WithReason(cl.Status, cl.DisabledReason),
				cl.State, strconv.Itoa(cl.NumHosts), strconv.Itoa(cl.NumDownHosts), term.YesNo(cl.Frozen))
		}
		w.Table(t)
	})
}

func clusterShow(a *term.App, cmd *cobra.Command, name string) error {
	c, ctx, cancel, err := a.Reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	cl, err := c.Cluster(ctx, name)
	if err != nil {
		return err
	}
	return a.Show(cl, func(w *term.Screen) { printCluster(w, cl) })
}

func printCluster(w *term.Screen, cl client.Cluster) {
	if PrintOldSites(w, cl); len(DueSites(cl)) > 0 {
		w.Blank()
	}
	status := "enabled"
	if cl.Disabled {
		status = term.WithReason("disabled", cl.DisabledReason)
	}
	var t term.Table
	t.Add("cluster", cl.Name)
	t.Add("site", fmt.Sprintf("%s (epoch %d)", cl.ActiveBackendID, cl.Epoch))
	for _, g := range cl.Groups {
		t.Add("group", cmp.Or(g.Name, g.ID)+" at "+g.Site)
	}
	t.Add("targets", strings.Join(cl.Targets, ", "))
	t.Add("replication", cl.ReplicationStatus)
	t.Add("status", status)
	t.Add("frozen", term.YesNo(cl.Frozen))
	t.Add("held", term.YesNo(cl.Held))
	t.Add("failover", cmp.Or(cl.Failover, "none unfinished"))
	w.Table(t)
	PrintNext(w, cl)
	w.Blank()
	printMembers(w, cl)
	printReplication(w, cl)
}

// unrecorded warns of an adoption that would give a deployment without volumes.
const unrecorded = "the log knows none of the volumes on the storage, and an adoption brings none back: if you have a snapshot of the deployment, restore it first"

// PrintNext says what a cluster waits for after a failover, and the command for it.
func PrintNext(w *term.Screen, cl client.Cluster) {
	if n := cl.OutOfReach; n > 0 {
		w.Printf("%s stayed at another site, out of reach; to see why, type: lockstep failovers show ID, with an ID of: lockstep failovers list --cluster %s\n", term.Count(n, "volume"), cl.Name)
	}
	for _, g := range cl.Stranded() {
		w.Say(fmt.Sprintf("group %s of %s works at %s, which does not answer; if it is lost, type: lockstep failover --site %[3]s", cmp.Or(g.Name, g.ID), cl.Name, g.Site))
	}
	switch {
	case cl.Unrecorded():
		w.Printf("%s\n%s\nnext: lockstep snapshot restore --help\n", cl.Error, unrecorded)
	case cl.Shown != "": // the storage is ahead of the log, and every failover is refused until it is adopted
		w.Printf("%s\nnext: lockstep cluster adopt %s\n", cl.Error, cl.Name)
	case cl.HeldGroup.ID != "":
		w.Printf("held: a failed failover of a group may have promoted another site, so no member serves\n"+
			"next: lockstep failover %s SITE --group %s, with the site whose data you want to keep, such as %s\n", cl.Name, cl.HeldGroup.ID, cl.HeldGroup.Site)
	case cl.Held:
		w.Printf("held: a failed failover may have promoted another site, so no member serves\n"+
			"next: lockstep failover %s SITE, with the site whose data you want to keep, such as %s\n", cl.Name, cl.ActiveBackendID)
	case cl.Down():
		w.Printf("%s is down: none of its %s works at %s\n", cl.Name, term.Count(len(cl.Members), "member"), cl.ActiveBackendID)
		if way := cl.Way(); way != "" {
			w.Printf("next: fix what the members report or, if %s is lost: lockstep failover %s %s\n", cl.ActiveBackendID, cl.Name, way)
		}
	case cl.Disabled && (cl.DisabledReason == "failed-over" || cl.DisabledReason == "failover-error") && cl.Failover == "":
		w.Printf("next: lockstep cluster enable %s, to let it take new volumes at %s\n", cl.Name, cl.ActiveBackendID)
	}
}

func printMembers(w *term.Screen, cl client.Cluster) {
	t := term.Table{Header: []string{"MEMBER", "UP", "STATE", "COMMITTED", "REPORTED", "LAST REPORT", "STATUS"}}
	for _, m := range cl.Members {
		reported, since := "", ""
		if m.Age != "" {
			since = m.Age + " ago"
		}
		if m.Reported.Epoch > 0 {
			reported = term.EpochAt(m.Reported.Epoch, m.Reported.ActiveBackendID)
		}
		status := "enabled"
		if m.Disabled {
			status = term.WithReason("disabled", m.DisabledReason)
		}
		t.Add(m.Host, term.Known(m.Up), m.State, term.EpochAt(m.Committed.Epoch, m.Committed.ActiveBackendID), reported, since, status)
	}
	term.PrintWithErrors(w, t, cl.Members, func(m client.ClusterMember) (string, string) { return m.Host, m.Error })
}

// printReplication prints for each other site whether the cluster could fail over to it, and
// how it follows.
func printReplication(w *term.Screen, cl client.Cluster) {
	if len(cl.Targets) == 0 {
		return
	}
	w.Blank()
	t := term.Table{Header: []string{"TARGET", "READY", "REACHABLE", "HEALTHY", "LAG", "MEASURED"}}
	for _, place := range Places(cl) {
		if place == cl.ActiveBackendID {
			continue
		}
		ready := !slices.Contains(cl.NotReady, place)
		i := slices.IndexFunc(cl.Replication, func(r client.Replication) bool { return r.BackendID == place })
		if i < 0 {
			t.Add(place, term.YesNo(ready), "?", "?", "", "not yet, or no member answers this node")
			continue
		}
		r := cl.Replication[i]
		healthy := term.YesNo(r.Healthy)
		if r.Untold {
			healthy = "?"
		}
		t.Add(place, term.YesNo(ready && r.Reachable && (r.Healthy || r.Untold)), term.YesNo(r.Reachable), healthy, r.Lag, r.Age+" ago by "+r.SeenBy)
	}
	term.PrintWithErrors(w, t, cl.Replication, func(r client.Replication) (string, string) { return r.BackendID, r.Error })
}

func clusterRemoveCommand(a *term.App) *cobra.Command {
	return a.Removal("remove CLUSTER", "Remove a cluster that has no services and no volumes", "removing a cluster",
		"This forgets the cluster %s, its site in use and its epoch. The storage stays as it is.", (*client.Client).RemoveCluster)
}

func clusterAdoptCommand(a *term.App) *cobra.Command {
	var ok term.Consent
	cmd := &cobra.Command{
		Use: "adopt CLUSTER", Short: "Adopt the state of storage that is ahead of the log", Args: term.Arguments("CLUSTER"),
		RunE: func(cmd *cobra.Command, args []string) error { return adopt(a, cmd, args[0], ok) },
	}
	ok.Register(cmd)
	return a.TakesReason(cmd)
}

// adopt shows what the storage reports, and commits it after a confirmation.
func adopt(a *term.App, cmd *cobra.Command, name string, ok term.Consent) error {
	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	cl, err := c.Cluster(ctx, name)
	if err != nil {
		return err
	}
	if cl.Error == "" {
		return term.Exit(term.ExitRefused, fmt.Errorf("the storage of %s is not ahead of the log: there is nothing to adopt", name))
	}
	a.Err.Printf("%s\n", cl.Error)
	for _, s := range cl.Sites {
		found := ""
		if s.InUse || s.Volumes > 0 { // the copies at a site that follows do not count as volumes
			found = fmt.Sprintf(", volumes found: %d", s.Volumes)
		}
		a.Err.Printf("site %s: storage %s, epoch %d claim %d, in use: %s%s\n", s.BackendID, s.Identity, s.Epoch, s.Claim, term.YesNo(s.InUse), found)
	}
	a.Err.Printf("volumes known to the log: %d\n", cl.Volumes)
	if cl.Unrecorded() {
		a.Err.Line("warning: " + unrecorded)
	}
	for _, id := range cl.Unreached {
		a.Err.Printf("warning: no live member has found site %s, which may be the site in use: unless it is lost, make it reachable and start again\n", id)
	}
	if err := a.Confirm(ok, name, "adopting the state of the storage", "The log will say what the storage says."); err != nil {
		return err
	}
	if err := c.AdoptCluster(ctx, name, name, cl.Shown); err != nil {
		return err
	}
	return a.Done("adopted %s", name)
}
