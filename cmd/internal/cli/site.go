package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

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

func (a *app) reprotect() *cobra.Command {
	var wait bool
	var ok consent
	cmd := &cobra.Command{
		Use:   "reprotect CLUSTER [SITE]",
		Short: "Resume replication to a site that a failover has left",
		Long: `Resume replication to a site that a failover has left. You can omit SITE
if the cluster has left only one.

This discards what only that site has: the writes that were not replicated before the
failover. The cluster closes the site first, without a request.`,
		Example: "  lockstep reprotect prod@files default --wait",
		Args:    arguments("CLUSTER", "[SITE]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			site, err := a.oldSiteOf(cmd, args)
			if err != nil {
				return err
			}
			warning := fmt.Sprintf("This makes site %s of %s follow the active site again, and discards what only %s has.", site, args[0], site)
			if err := a.confirm(ok, args[0], "discarding what only the old site has", warning); err != nil {
				return err
			}
			return a.requestResync(cmd, args[0], site, wait)
		},
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the site follows completely, and show the progress")
	ok.register(cmd)
	return a.takesReason(cmd)
}

// oldSiteOf returns the site in the arguments or, without one, the only old site of the
// cluster. The user must confirm a name, so the node does not choose the site.
func (a *app) oldSiteOf(cmd *cobra.Command, args []string) (string, error) {
	if len(args) == 2 {
		return args[1], nil
	}
	c, ctx, cancel, err := a.client(cmd)
	if err != nil {
		return "", err
	}
	defer cancel()
	cl, err := c.Cluster(ctx, args[0])
	if err != nil {
		return "", err
	}
	var sites []string
	for _, old := range cl.OldSites {
		sites = append(sites, old.BackendID)
	}
	switch len(sites) {
	case 0:
		return "", &exitError{code: ExitRefused, err: fmt.Errorf("no failover has left a site of %s that must be resynchronised", args[0])}
	case 1:
		return sites[0], nil
	}
	return "", usage("%s has left %d sites: name one of %s", args[0], len(sites), strings.Join(sites, ", "))
}

// requestResync requests the resync of an old site and, with wait, follows it to its end.
//
//nolint:revive // wait is the flag
func (a *app) requestResync(cmd *cobra.Command, cluster, site string, wait bool) error {
	c, ctx, cancel, err := a.clientToWait(cmd, wait)
	if err != nil {
		return err
	}
	defer cancel()
	if _, err := c.Reprotect(ctx, cluster, site, ""); err != nil {
		return err
	}
	if !wait {
		return a.done("site %s of %s is resyncing; to see its progress, type: lockstep cluster show %s", site, cluster, cluster)
	}
	active, err := a.awaitResync(ctx, c, cluster, site)
	if err != nil {
		return err
	}
	return a.done("site %s of %s follows %s again", site, cluster, active)
}

// awaitResync prints the progress of a resync until its end, and returns the site that the
// old one follows.
func (a *app) awaitResync(ctx context.Context, c *client.Client, cluster, site string) (active string, err error) {
	begin := time.Now()
	var old client.OldSite
	err = awaitStatus(ctx, "site "+site+" of "+cluster, client.OldSiteResyncing, func() (string, error) {
		cl, err := c.Cluster(ctx, cluster)
		if err != nil {
			return "", err
		}
		last := old.Message
		old, active = client.OldSite{}, cl.ActiveBackendID
		if i := slices.IndexFunc(cl.OldSites, func(o client.OldSite) bool { return o.BackendID == site }); i >= 0 {
			old = cl.OldSites[i]
		}
		if old.Message != "" && old.Message != last {
			fmt.Fprintf(a.Err, "%7.3fs  %s  %s\n", time.Since(begin).Seconds(), cluster, old.Message)
		}
		return old.State, nil
	})
	switch {
	case err != nil:
		return "", err
	case old.State != "":
		return "", fmt.Errorf("the resync ended early: site %s of %s is %s", site, cluster, old.State)
	case active == site:
		return "", fmt.Errorf("the resync ended early: a failover has made %s the active site of %s", site, cluster)
	}
	return active, nil
}

// printOldSites says what is due at each site that failovers have left. A site that is
// still writable is an alarm: somebody may write to it now.
func printOldSites(w io.Writer, cl client.Cluster) {
	for _, old := range cl.OldSites {
		alarm := ""
		if old.State == client.OldSiteOpen {
			alarm = "ALARM: "
		}
		say(w, fmt.Sprintf("%s%s: %s", alarm, cl.Name, old.Message))
	}
}

// showSites ends the output of a failover with the state of each old site. If the failover
// left the cluster held, it says so, because no member serves then.
func (a *app) showSites(ctx context.Context, c *client.Client, f client.Failover) {
	failed := f.Phase == client.PhaseFailed
	if !failed && (f.Phase != client.PhaseDone || f.Group != "") {
		return
	}
	cl, err := c.Cluster(ctx, f.Subject())
	switch {
	case err != nil:
		fmt.Fprintf(a.Err, "the state of the sites is unknown (%s); to see it, type: lockstep cluster show %s\n", err, f.Subject())
	case !failed:
		a.showStayed(ctx, c, f)
		printOldSites(a.Err, cl)
		a.showStaleAttachments(ctx, c)
		if cl.Disabled {
			fmt.Fprintf(a.Err, "%[1]s takes no new volumes, snapshots or extensions (%[2]s)\nto allow them, type: lockstep cluster enable %[1]s\n", cl.Name, or(cl.DisabledReason, "disabled"))
		}
	case cl.Shown != "", cl.Down():
		printNext(a.Err, cl)
	case cl.Held:
		fmt.Fprintf(a.Err, "%[1]s is held: site %[2]s may have been promoted, so no member serves\n"+
			"to use %[3]s again, type: lockstep failover %[1]s %[3]s\n", f.Subject(), f.Target, f.From)
	default:
		fmt.Fprintf(a.Err, "%[1]s works at %[2]s as before\n"+
			"to check %[3]s again, type: lockstep failover %[1]s %[3]s --plan\n", f.Subject(), cl.ActiveBackendID, f.Target)
	}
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
