package cli

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
)

func (a *app) site() *cobra.Command {
	return parent("site", "List and forget the storage of each site",
		a.mayBeStale(&cobra.Command{
			Use: "list", Short: "List the storage bound to each site", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return a.siteList(cmd) },
		}),
		a.siteForget(),
	)
}

func (a *app) siteForget() *cobra.Command {
	var ok consent
	cmd := &cobra.Command{
		Use: "forget CLUSTER SITE", Short: "Unbind a site, so that new storage can take its place", Args: arguments("CLUSTER", "SITE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			warning := fmt.Sprintf("This forgets which storage is site %s of %s. The next storage that a member finds there takes its place.", args[1], args[0])
			if err := a.confirm(ok, args[1], "forgetting a site", warning); err != nil {
				return err
			}
			done := "forgot site " + args[1] + " of " + args[0] + ": restart the agent of each member with the new storage; the first one binds the site anew"
			return a.change(cmd, done, func(c *client.Client) error {
				return c.ForgetSite(cmd.Context(), args[0], args[1])
			})
		},
	}
	ok.register(cmd)
	return a.takesReason(cmd)
}

func (a *app) siteList(cmd *cobra.Command) error {
	c, ctx, cancel, err := a.reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if err != nil {
		return err
	}
	sites := map[string][]client.StorageSite{}
	for _, cl := range clusters {
		sites[cl.Name] = notNil(cl.Sites)
	}
	return a.show(sites, func(w io.Writer) error {
		t := table{header: []string{"CLUSTER", "SITE", "IN USE", "STORAGE", "BOUND BY"}}
		for _, cl := range clusters {
			for _, s := range cl.Sites {
				t.add(cl.Name, s.BackendID, yesNo(s.InUse), s.Identity, s.BoundBy)
			}
		}
		return t.print(w)
	})
}

func (a *app) clusterAdopt() *cobra.Command {
	var ok consent
	cmd := &cobra.Command{
		Use: "adopt CLUSTER", Short: "Adopt the state of storage that is ahead of the log", Args: arguments("CLUSTER"),
		RunE: func(cmd *cobra.Command, args []string) error { return a.adopt(cmd, args[0], ok) },
	}
	ok.register(cmd)
	return a.takesReason(cmd)
}

// adopt shows what the storage reports, and commits it after a confirmation.
func (a *app) adopt(cmd *cobra.Command, name string, ok consent) error {
	c, ctx, cancel, err := a.client(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	cl, err := c.Cluster(ctx, name)
	if err != nil {
		return err
	}
	if cl.Error == "" {
		return &exitError{code: ExitRefused, err: fmt.Errorf("the storage of %s is not ahead of the log: there is nothing to adopt", name)}
	}
	fmt.Fprintf(a.Err, "%s\n", cl.Error)
	for _, s := range cl.Sites {
		found := ""
		if s.InUse || s.Volumes > 0 { // the copies at a site that follows do not count as volumes
			found = fmt.Sprintf(", volumes found: %d", s.Volumes)
		}
		fmt.Fprintf(a.Err, "site %s: storage %s, epoch %d claim %d, in use: %s%s\n", s.BackendID, s.Identity, s.Epoch, s.Claim, yesNo(s.InUse), found)
	}
	fmt.Fprintf(a.Err, "volumes known to the log: %d\n", cl.Volumes)
	if cl.Unrecorded() {
		fmt.Fprintln(a.Err, "warning: "+unrecorded)
	}
	for _, id := range cl.Unreached {
		fmt.Fprintf(a.Err, "warning: no live member has found site %s, which may be the site in use: unless it is lost, make it reachable and start again\n", id)
	}
	if err := a.confirm(ok, name, "adopting the state of the storage", "The log will say what the storage says."); err != nil {
		return err
	}
	if err := c.AdoptCluster(ctx, name, name, cl.Shown); err != nil {
		return err
	}
	return a.done("adopted %s", name)
}

// showSites ends the output of a failover with the state of each old site. If the failover
// left the cluster held, it says so, because no member serves then.
func (a *app) showSites(ctx context.Context, c *client.Client, f client.Failover) {
	failed := f.Phase == client.PhaseFailed
	if !failed && (f.Phase != client.PhaseDone || f.Group != "") {
		return
	}
	name := or(f.Cluster, f.Host)
	cl, err := c.Cluster(ctx, name)
	switch {
	case err != nil:
		fmt.Fprintf(a.Err, "the state of the sites is unknown (%s); to see it, type: lockstep cluster show %s\n", err, name)
	case !failed:
		a.showStayed(ctx, c, f)
		printOldSites(a.Err, cl)
		a.showStaleAttachments(ctx, c)
		if cl.Disabled {
			fmt.Fprintf(a.Err, "%[1]s takes no new volumes, snapshots or extensions (%[2]s)\nto allow them, type: lockstep cluster enable %[1]s\n", cl.Name, or(cl.DisabledReason, "disabled"))
		}
	case cl.Shown != "", cl.Down():
		printNext(a.Err, cl)
	default:
		printWhereLeft(a.Err, cl, f)
	}
}

// printWhereLeft says where a failed failover has left its cluster or group.
func printWhereLeft(w io.Writer, cl client.Cluster, f client.Failover) {
	site, only := cl.ActiveBackendID, ""
	if f.Group != "" && (!cl.Held || cl.HeldGroup.ID == f.Group) {
		site, only = f.From, " --group "+f.Group
	}
	if cl.Held {
		fmt.Fprintf(w, "%[1]s is held: site %[2]s may have been promoted, so no member serves\n"+
			"to use %[3]s again, type: lockstep failover %[1]s %[3]s%[4]s\n", cl.Name, f.Target, site, only)
		return
	}
	fmt.Fprintf(w, "%s works at %s as before\nto check %s again, type: lockstep failover %s %[3]s%[5]s --plan\n", f.Subject(), site, f.Target, cl.Name, only)
}

// showStayed names the first volumes that did not follow a failover.
func (a *app) showStayed(ctx context.Context, c *client.Client, f client.Failover) {
	const most = 5
	if n := f.Results.Unreplicated; n > 0 {
		fmt.Fprintf(a.Err, "%s without replication stayed on another site, and cannot be used until a failover back to it\n", count(n, "volume"))
	}
	first := slices.Clone(f.Results.Volumes[:min(len(f.Results.Volumes), most)])
	c.NameVolumes(ctx, first)
	for _, v := range first {
		say(a.Err, fmt.Sprintf("  volume %s: %s", or(v.Name, v.ID), or(v.Reason, "no reason was given")))
	}
	if f.Results.NotFollowed() > most {
		fmt.Fprintf(a.Err, "to see more of them, type: lockstep failovers show %s\n", f.ID)
	}
}

// showStaleAttachments tells of servers that must connect again. It says nothing to users
// who may not see them.
func (a *app) showStaleAttachments(ctx context.Context, c *client.Client) {
	const most = 100 // a longer list takes time, and changes nothing
	n, more := 0, ""
	for _, err := range c.StaleAttachments(ctx) {
		if err != nil {
			return
		}
		if n++; n == most {
			more = " or more"
			break
		}
	}
	if n > 0 {
		fmt.Fprintf(a.Err, "%s%s must connect to a volume again; to list them, type: lockstep attachment list --stale\n", count(n, "server"), more)
	}
}
