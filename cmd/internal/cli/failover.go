package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
)

// failoverFlags are the flags that failover and failback share.
type failoverFlags struct {
	target, mode, reason, key string
	group                     string
	attached, wait            bool
	consent                   consent

	plan        bool
	planVersion string
}

// request returns the request for a failover of what name identifies: a cluster, or a
// service outside clusters.
func (f *failoverFlags) request(cluster, host string) client.FailoverRequest {
	return client.FailoverRequest{
		Cluster: cluster, Host: host, Group: f.group, AllowAttached: f.attached, BackendID: f.target, Mode: f.mode, Reason: f.reason,
		PlanVersion: f.planVersion,
	}
}

func (f *failoverFlags) register(cmd *cobra.Command, mode string) {
	flags := cmd.Flags()
	flags.StringVar(&f.mode, "mode", mode, "forced: presume the site in use lost; planned: lose no data")
	flags.StringVar(&f.group, "group", "", "fail over only the replication group with this id")
	flags.BoolVar(&f.attached, "allow-attached", false, "with --group: fail over even if volumes of the group are attached")
	flags.StringVar(&f.reason, "reason", "", "reason to record")
	flags.StringVar(&f.key, "idempotency-key", "", "key that makes a repeated command safe: the same key requests only one failover")
	flags.BoolVar(&f.wait, "wait", false, "wait until the failover ends, and show each member's progress")
	flags.BoolVar(&f.plan, "plan", false, "check what the failover would do, and start none")
	flags.StringVar(&f.planVersion, "plan-version", "", "refuse if the plan has another version by now")
	f.consent.register(cmd)
}

func (f *failoverFlags) validate() error {
	if modes := []string{client.Forced, client.Planned}; !slices.Contains(modes, f.mode) {
		return usage("--mode %q: must be one of %s", f.mode, strings.Join(modes, ", "))
	}
	if f.attached && f.group == "" {
		return usage("--allow-attached needs --group")
	}
	return nil
}

func (a *app) failover() *cobra.Command {
	var f failoverFlags
	var s siteFlags
	cmd := &cobra.Command{
		Use:   "failover CLUSTER|HOST [BACKEND_ID]",
		Short: "Switch a cluster to another site",
		Long: `Switch a cluster, or a service outside clusters, to another site. BACKEND_ID is a
replication target, or "default" for the primary site. You can omit it if there is
only one target.

A forced failover presumes the site in use lost, and loses data that was not yet
replicated. A planned failover first drains, syncs and demotes the site in use, and
loses no data.

With --site, the command switches every cluster that works at a site: to the only other
site of the cluster, or to the one in --to. The site is a name in the column SITE of
"lockstep cluster list", and not where a node stands. If clusters have their primary
site "default" at different places, leave out those that still work with --except.

The command shows the failed preflight checks, and asks once. If one is refused,
the others continue. You can repeat the command at any time: it follows the failovers
that are under way, and starts none twice. The worst outcome decides the exit code.`,
		Example: `  lockstep failover prod@files site-b --wait
  lockstep failover prod@files site-b --mode planned --reason 'power maintenance'
  lockstep failover prod@files site-b --plan
  lockstep failover --site default --wait`,
		Args: s.arguments,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case s.site != "":
				return a.failoverSite(cmd, s, f)
			case len(args) == 2 && f.target != "" && f.target != args[1]:
				return usage("two targets: %q and --to %q", args[1], f.target)
			case len(args) == 2:
				f.target = args[1]
			}
			return a.requestFailover(cmd, args[0], f)
		},
	}
	f.register(cmd, client.Forced)
	s.register(cmd)
	cmd.Flags().StringVar(&f.target, "to", "", "site to switch to, instead of BACKEND_ID")
	return cmd
}

func (a *app) failback() *cobra.Command {
	f := failoverFlags{target: "default"}
	var forced bool
	cmd := &cobra.Command{
		Use:   "failback CLUSTER|HOST",
		Short: "Switch a cluster back to the primary site",
		Long: `Switch a cluster, or a service outside clusters, back to its primary site. Unless
forced, the failback first replicates all data back. It is rejected while data would
be lost.`,
		Args: arguments("CLUSTER|HOST"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if forced && cmd.Flags().Changed("mode") && f.mode != client.Forced {
				return usage("--forced and --mode %s: must not be both", f.mode)
			}
			if forced {
				f.mode = client.Forced
			}
			return a.requestFailover(cmd, args[0], f)
		},
	}
	f.register(cmd, client.Planned)
	cmd.Flags().BoolVar(&forced, "forced", false, "the same as --mode forced")
	return cmd
}

// requestFailover requests a failover and, with --wait, follows it to its end.
func (a *app) requestFailover(cmd *cobra.Command, name string, f failoverFlags) error {
	if err := f.validate(); err != nil {
		return err
	}
	if f.plan {
		return a.planFailover(cmd, name, f)
	}
	ask := a.confirmPlanned
	if f.mode == client.Forced {
		ask = a.confirmForced
	}
	if err := ask(cmd, name, f); err != nil {
		return err
	}
	c, ctx, cancel, err := a.clientToWait(cmd, f.wait)
	if err != nil {
		return err
	}
	defer cancel()
	var record client.Failover
	err = clusterOrHost(name, func(cluster, host string) error {
		record, err = c.RequestFailover(ctx, f.request(cluster, host), f.key)
		return err
	})
	if err != nil {
		return err
	}
	if f.wait {
		fmt.Fprintf(a.Err, "failover %s of %s to %s is accepted\n", record.ID, record.Subject(), record.Target)
		return a.watch(ctx, c, record)
	}
	return a.show(record, func(w io.Writer) error {
		if unneeded(record) {
			return printEnd(w, record)
		}
		_, err := fmt.Fprintf(w, "failover %s of %s to %s: %s\nwatch it with: lockstep failovers watch %s\n",
			record.ID, record.Subject(), record.Target, record.Phase, record.ID)
		return err
	})
}

// clusterOrHost calls with name as a cluster. If no cluster has that name, it calls again
// with name as a service outside clusters.
func clusterOrHost(name string, call func(cluster, host string) error) error {
	err := call(name, "")
	if !missing(err) {
		return err
	}
	if second := call("", name); !missing(second) {
		return second
	}
	return err
}

// missing reports whether a node answered that the object does not exist. For a freeze of
// an unknown cluster, Cinder's API returns 400 instead of 404.
func missing(err error) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && (refused.Code == client.CodeNotFound || strings.Contains(refused.Message, "No service found"))
}

// warnUnreplicated tells the user that a new volume will not follow a failover, and how to
// create one that does. Otherwise the user learns it when the site is lost. It says nothing
// if the cluster has no other site, or if the user may not see the cluster.
func (a *app) warnUnreplicated(ctx context.Context, c *client.Client, v client.Volume) {
	var replicated []string // types whose volumes are replicated
	for t, err := range c.VolumeTypes(ctx) {
		switch {
		case err != nil:
			return
		case t.ExtraSpecs[client.SpecReplicated] != client.SpecYes:
		case t.Name == v.VolumeType:
			return
		default:
			replicated = append(replicated, t.Name)
		}
	}
	clusters, err := c.AllClusters(ctx, client.Stale)
	if err != nil {
		return
	}
	i := slices.IndexFunc(clusters, func(cl client.Cluster) bool { return len(cl.Targets) > 0 && mayHold(cl, v) })
	if i < 0 {
		return
	}
	say(a.Err, fmt.Sprintf("warning: the type %s does not replicate its volumes, so this one cannot be used after a failover of %s", v.VolumeType, clusters[i].Name))
	if len(replicated) == 0 {
		say(a.Err, "hint: an admin can create a type that does: lockstep type create replicated --replicated")
		return
	}
	say(a.Err, "hint: for a volume that follows, pass --type "+replicated[0])
}

// mayHold reports whether a volume is in a cluster, as far as the user may know. The answer
// names the place of a volume only to some users.
func mayHold(cl client.Cluster, v client.Volume) bool {
	host, _, _ := strings.Cut(v.Host, "#") // without the pool
	return host == "" || slices.ContainsFunc(cl.Members, func(m client.ClusterMember) bool { return m.Host == host })
}

// verdict returns an error for a failover that ended anything but completely.
func verdict(f client.Failover) error {
	switch {
	case f.Phase == client.PhaseAborted:
		return fmt.Errorf("failover %s was aborted: %s stayed on %s", f.ID, f.Subject(), f.From)
	case f.Phase == client.PhaseFailed:
		return fmt.Errorf("failover %s failed: %s", f.ID, or(f.Error, "no reason was given"))
	case f.Partial():
		return &exitError{code: ExitPartly, err: fmt.Errorf("failover %s is done, but not everything followed: %s", f.ID, laggards(f))}
	}
	return nil
}

// laggards lists the volumes and members that did not follow a failover.
func laggards(f client.Failover) string {
	var parts []string
	if f.Results.Failed > 0 {
		parts = append(parts, count(f.Results.Failed, "volume")+firstFailed(f))
	}
	for _, m := range f.Members {
		if m.Stayed() {
			parts = append(parts, m.Host+" ("+or(m.Error, m.State)+")")
		}
	}
	return strings.Join(parts, ", ")
}

// firstFailed names the first volume that did not follow.
func firstFailed(f client.Failover) string {
	if len(f.Results.Volumes) == 0 {
		return ""
	}
	v := f.Results.Volumes[0]
	return fmt.Sprintf(" (%s: %s; all: lockstep failovers show %s)", v.ID, or(v.Reason, "no reason was given"), f.ID)
}
