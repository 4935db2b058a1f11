package cli

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
)

func (a *app) cluster() *cobra.Command {
	return parent("cluster", "List, show, enable, disable, adopt and remove clusters",
		a.mayBeStale(&cobra.Command{
			Use: "list", Short: "List the clusters", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return a.clusterList(cmd) },
		}),
		a.mayBeStale(&cobra.Command{
			Use: "show CLUSTER", Short: "Show a cluster's committed state and its members' reports", Args: arguments("CLUSTER"),
			RunE: func(cmd *cobra.Command, args []string) error { return a.clusterShow(cmd, args[0]) },
		}),
		a.takesReason(&cobra.Command{
			Use: "enable CLUSTER", Short: "Let a cluster take new volumes, snapshots and extensions", Args: arguments("CLUSTER"),
			RunE: func(cmd *cobra.Command, args []string) error {
				return a.change(cmd, "enabled "+args[0], func(c *client.Client) error {
					return c.EnableCluster(cmd.Context(), args[0])
				})
			},
		}),
		a.clusterDisable(),
		a.clusterAdopt(),
		a.clusterRemove(),
	)
}

func (a *app) clusterDisable() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "disable CLUSTER", Short: "Give a cluster no new volumes, snapshots or extensions", Args: arguments("CLUSTER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.change(cmd, "disabled "+args[0], func(c *client.Client) error {
				return c.DisableCluster(cmd.Context(), args[0], reason)
			})
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "reason to record")
	return cmd
}

// change runs a call that changes something and returns no body, then prints done.
func (a *app) change(cmd *cobra.Command, done string, call func(*client.Client) error) error {
	c, ctx, cancel, err := a.client(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	cmd.SetContext(ctx)
	if err := call(c); err != nil {
		return err
	}
	return a.done("%s", done)
}

func (a *app) clusterList(cmd *cobra.Command) error {
	c, ctx, cancel, err := a.reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	clusters, err := c.Clusters(ctx)
	if err != nil {
		return err
	}
	return a.show(notNil(clusters), func(w io.Writer) error {
		t := table{header: []string{"CLUSTER", "SITE", "REPLICATION", "STATUS", "STATE", "MEMBERS", "DOWN", "FROZEN"}}
		for _, cl := range clusters {
			t.add(cl.Name, or(cl.ActiveBackendID, "default"), cl.ReplicationStatus, withReason(cl.Status, cl.DisabledReason),
				cl.State, strconv.Itoa(cl.NumHosts), strconv.Itoa(cl.NumDownHosts), yesNo(cl.Frozen))
		}
		return t.print(w)
	})
}

// notNil turns a nil list into an empty one, so that JSON shows [] instead of null.
func notNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

func withReason(status, reason string) string {
	if reason == "" {
		return status
	}
	return status + " (" + reason + ")"
}

func (a *app) clusterShow(cmd *cobra.Command, name string) error {
	c, ctx, cancel, err := a.reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	cl, err := c.Cluster(ctx, name)
	if err != nil {
		return err
	}
	return a.show(cl, func(w io.Writer) error { return printCluster(w, cl) })
}

func printCluster(w io.Writer, cl client.Cluster) error {
	if printOldSites(w, cl); len(dueSites(cl)) > 0 {
		fmt.Fprintln(w)
	}
	status := "enabled"
	if cl.Disabled {
		status = withReason("disabled", cl.DisabledReason)
	}
	var t table
	t.add("cluster", cl.Name)
	t.add("site", fmt.Sprintf("%s (epoch %d)", cl.ActiveBackendID, cl.Epoch))
	for _, g := range cl.Groups {
		t.add("group", printable(or(g.Name, g.ID))+" at "+g.Site)
	}
	t.add("targets", strings.Join(cl.Targets, ", "))
	t.add("replication", cl.ReplicationStatus)
	t.add("status", status)
	t.add("frozen", yesNo(cl.Frozen))
	t.add("held", yesNo(cl.Held))
	t.add("failover", or(cl.Failover, "none unfinished"))
	if err := t.print(w); err != nil {
		return err
	}
	printNext(w, cl)
	fmt.Fprintln(w)
	if err := printMembers(w, cl); err != nil {
		return err
	}
	return printReplication(w, cl)
}

// unrecorded warns of an adoption that would give a deployment without volumes.
const unrecorded = "the log knows none of the volumes on the storage, and an adoption brings none back: if you have a snapshot of the deployment, restore it first"

// printNext says what a cluster waits for after a failover, and the command for it.
func printNext(w io.Writer, cl client.Cluster) {
	if n := cl.OutOfReach; n > 0 {
		fmt.Fprintf(w, "%s stayed at another site, out of reach; to see why, type: lockstep failovers show ID, with an ID of: lockstep failovers list --cluster %s\n", count(n, "volume"), cl.Name)
	}
	for _, g := range cl.Stranded() {
		say(w, fmt.Sprintf("group %s of %s works at %s, which does not answer; if it is lost, type: lockstep failover --site %[3]s", printable(or(g.Name, g.ID)), cl.Name, g.Site))
	}
	switch {
	case cl.Unrecorded():
		fmt.Fprintf(w, "%s\n%s\nnext: lockstep snapshot restore --help\n", cl.Error, unrecorded)
	case cl.Shown != "": // the storage is ahead of the log, and every failover is refused until it is adopted
		fmt.Fprintf(w, "%s\nnext: lockstep cluster adopt %s\n", cl.Error, cl.Name)
	case cl.HeldGroup.ID != "":
		fmt.Fprintf(w, "held: a failed failover of a group may have promoted another site, so no member serves\n"+
			"next: lockstep failover %s SITE --group %s, with the site whose data you want to keep, such as %s\n", cl.Name, cl.HeldGroup.ID, cl.HeldGroup.Site)
	case cl.Held:
		fmt.Fprintf(w, "held: a failed failover may have promoted another site, so no member serves\n"+
			"next: lockstep failover %s SITE, with the site whose data you want to keep, such as %s\n", cl.Name, cl.ActiveBackendID)
	case cl.Down():
		fmt.Fprintf(w, "%s is down: none of its %s works at %s\n", cl.Name, count(len(cl.Members), "member"), cl.ActiveBackendID)
		if way := cl.Way(); way != "" {
			fmt.Fprintf(w, "next: fix what the members report or, if %s is lost: lockstep failover %s %s\n", cl.ActiveBackendID, cl.Name, way)
		}
	case cl.Disabled && (cl.DisabledReason == "failed-over" || cl.DisabledReason == "failover-error") && cl.Failover == "":
		fmt.Fprintf(w, "next: lockstep cluster enable %s, to let it take new volumes at %s\n", cl.Name, cl.ActiveBackendID)
	}
}

func printMembers(w io.Writer, cl client.Cluster) error {
	t := table{header: []string{"MEMBER", "UP", "STATE", "COMMITTED", "REPORTED", "LAST REPORT", "STATUS"}}
	for _, m := range cl.Members {
		reported, since := "", ""
		if m.Age != "" {
			since = m.Age + " ago"
		}
		if m.Reported.Epoch > 0 {
			reported = site(m.Reported.Epoch, m.Reported.ActiveBackendID)
		}
		status := "enabled"
		if m.Disabled {
			status = withReason("disabled", m.DisabledReason)
		}
		t.add(m.Host, known(m.Up), m.State, site(m.Committed.Epoch, m.Committed.ActiveBackendID), reported, since, status)
	}
	return printWithErrors(w, t, cl.Members, func(m client.ClusterMember) (string, string) { return m.Host, m.Error })
}

// printReplication prints for each other site whether the cluster could fail over to it, and
// how it follows.
func printReplication(w io.Writer, cl client.Cluster) error {
	if len(cl.Targets) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := table{header: []string{"TARGET", "READY", "REACHABLE", "HEALTHY", "LAG", "MEASURED"}}
	for _, place := range places(cl) {
		if place == cl.ActiveBackendID {
			continue
		}
		ready := !slices.Contains(cl.NotReady, place)
		i := slices.IndexFunc(cl.Replication, func(r client.Replication) bool { return r.BackendID == place })
		if i < 0 {
			t.add(place, yesNo(ready), "?", "?", "", "not yet, or no member answers this node")
			continue
		}
		r := cl.Replication[i]
		healthy := yesNo(r.Healthy)
		if r.Untold {
			healthy = "?"
		}
		t.add(place, yesNo(ready && r.Reachable && (r.Healthy || r.Untold)), yesNo(r.Reachable), healthy, r.Lag, r.Age+" ago by "+r.SeenBy)
	}
	return printWithErrors(w, t, cl.Replication, func(r client.Replication) (string, string) { return r.BackendID, r.Error })
}

func site(epoch uint64, backendID string) string { return fmt.Sprintf("%d:%s", epoch, backendID) }

func (a *app) clusterRemove() *cobra.Command {
	return a.removal("remove CLUSTER", "Remove a cluster that has no services and no volumes", "removing a cluster",
		"This forgets the cluster %s, its site in use and its epoch. The storage stays as it is.", (*client.Client).RemoveCluster)
}
