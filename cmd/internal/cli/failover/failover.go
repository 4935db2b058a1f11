package failover

import (
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func failoverCommand(a *term.App) *cobra.Command {
	var f failoverFlags
	var s siteFlags
	cmd := &cobra.Command{
		Use:   "failover CLUSTER|MEMBER [SITE]",
		Short: "Switch a cluster to another site",
		Long: `Switch a cluster, or a standalone member, to another site. SITE is a
replication target, or "default" for the primary site. You can omit it if there is
only one target.

A forced failover presumes the site in use lost, and loses data that was not yet
replicated. A planned failover first drains, syncs and demotes the site in use, and
loses no data.

Nova's servers keep their old connections, even through a reboot. --servers moves them
too. It evacuates only the compute hosts that --lost-host, --hosts-off or a fence step
names.

With --site, the command switches every cluster that works at a site: to the only other
site of the cluster, or to the one in --to. The site is a name in the column SITE of
"lockstep cluster list", and not where a node stands. If clusters have their primary
site "default" at different places, leave out those that still work with --except.

The command shows the failed preflight checks, and asks once. If one is refused,
the others continue, unless a planned failover would tear a server's volumes apart.
You can repeat the command at any time: it follows the failovers that are under way,
starts none twice, and moves the servers that have stayed behind. The worst outcome
decides the exit code.`,
		Example: `  lockstep failover prod@files site-b --wait
  lockstep failover prod@files site-b --servers --lost-host compute1 --enable --wait
  lockstep failover prod@files site-b --mode planned --reason 'power maintenance'
  lockstep failover prod@files site-b --plan
  lockstep failover --site default --servers --hosts-off --enable --wait`,
		Args: siteOr("CLUSTER|MEMBER", "[SITE]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case cmd.Flags().Changed("site"):
				return failoverSite(a, cmd, s, f)
			case len(args) == 2 && f.target != "" && f.target != args[1]:
				return term.Usage("two targets: %q and --to %q", args[1], f.target)
			case len(args) == 2:
				f.target = args[1]
			}
			return requestFailover(a, cmd, args[0], f)
		},
	}
	f.register(cmd, client.Forced)
	s.register(cmd)
	cmd.Flags().StringVar(&f.target, "to", "", "site to switch to, instead of the argument SITE")
	return cmd
}
