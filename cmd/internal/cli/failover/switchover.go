package failover

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func switchoverCommand(a *term.App) *cobra.Command {
	f := failoverFlags{mode: client.Planned, wait: true, alwaysAsk: true}
	var s siteFlags
	cmd := &cobra.Command{
		Use:   "switchover [CLUSTER|MEMBER] [SITE]",
		Short: "Switch to another site without losing data",
		Long: `Switch a cluster, or a standalone member, to another site while both sites work. A
switchover is a planned failover: it first drains, syncs and demotes the active site, and
is refused if data would be lost. You can omit SITE if there is only one other site.

By default, the command leaves a working cloud. It waits for the end, moves the instances
if Nova is configured, which reboots them, and enables the cluster unless an operator has
disabled it. Pass --wait=false, --instances=false or --enable=false to change that.

An attached client that the command does not stop loses what it writes during the switch.
Such clients need your consent: at the prompt, or with --allow-attached. --yes does not give it.

With --site, every cluster that is active at that site switches over.`,
		Example: `  lockstep switchover --dry-run
  lockstep switchover prod@files site-b --reason 'power maintenance'
  lockstep switchover --site default`,
		Args: siteOr("[CLUSTER|MEMBER]", "[SITE]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("site") {
				return switchSiteOver(a, cmd, s, f)
			}
			name, err := f.readArguments(a, cmd, args)
			if err != nil {
				return err
			}
			return switchOver(a, cmd, name, f)
		},
	}

	f.registerTarget(cmd)
	f.register(cmd)
	s.register(cmd)
	return cmd
}

func switchOver(a *term.App, cmd *cobra.Command, name string, f failoverFlags) error {
	clusters, err := readClusters(a, cmd, func(cl client.Cluster) bool { return term.Names(name, cl) })
	if err != nil {
		return err
	}

	// A group has no run, and the request reports an unknown name.
	if len(clusters) > 0 && f.group == "" {
		cl := clusters[0]
		f.defaultToWorkingCloud(cmd, cl)
		others := advice.InactiveSites(cl)
		if f.target == "" && len(others) == 1 {
			f.target = others[0]
		}
	}
	return requestFailover(a, cmd, name, f)
}

func switchSiteOver(a *term.App, cmd *cobra.Command, s siteFlags, f failoverFlags) error {
	clusters, err := readClusters(a, cmd, s.selects)
	if err != nil {
		return err
	}
	f.defaultToWorkingCloud(cmd, clusters...)
	return failoverSite(a, cmd, s, f)
}

// defaultToWorkingCloud sets --instances and --enable as the clusters need them, unless the user has decided.
func (f *failoverFlags) defaultToWorkingCloud(cmd *cobra.Command, clusters ...client.Cluster) {
	needed := advice.WorkingCloud(clusters...)
	if !cmd.Flags().Changed("instances") {
		f.run.Servers = needed.Servers
	}
	if !cmd.Flags().Changed("enable") {
		f.run.Enable = needed.Enable
	}
}

// readClusters returns the clusters that match.
func readClusters(a *term.App, cmd *cobra.Command, matches func(client.Cluster) bool) ([]client.Cluster, error) {
	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return nil, err
	}
	defer cancel()
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	return slices.DeleteFunc(clusters, func(cl client.Cluster) bool { return !matches(cl) }), err
}
