package failover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func failoverCommand(a *term.App) *cobra.Command {
	var f failoverFlags
	var s siteFlags
	var point string
	cmd := &cobra.Command{
		Use:   "failover [CLUSTER|MEMBER] [SITE]",
		Short: "Switch to another site after the active site is lost",
		Long: `Switch a cluster, or a standalone member, to another site. SITE is a
replication target, or the primary site by its name or as "default". You can omit SITE
if there is only one target.

A forced failover assumes that the active site is lost, and loses writes that were not
yet replicated. If both sites work, use 'lockstep switchover', which loses no data.
Leaving a site that works needs your consent: at the prompt, or with
--allow-working-site. --yes does not give it.

An instance with several disks returns to its newest recovery point, and its later
writes are kept. That follows the switch, and --wait ends only once the volumes are
usable. --point selects earlier points, and --recovery newest uses none.

Nova instances keep their old storage connections, even after a reboot. Add --instances
to recover the instances too. Only compute hosts named by --lost-host, --hosts-off or
a fence hook are evacuated.

With --site, every cluster that is active at that site fails over, either to its only
other site or to the site in --to. Use a storage site from the SITE column of
"lockstep cluster list", not a node's location. "default" selects every cluster that is
at its primary site. If those sites differ, name them with 'lockstep cluster site name',
or exclude the healthy clusters with --except.

The command shows failed preflight checks, and asks for confirmation once. If one
cluster is refused, the others continue, unless a planned failover would split an
instance's volumes between sites. Repeating the command is safe: it watches failovers
in progress, starts none twice, and recovers the remaining instances. The exit code
reflects the worst result.`,
		Example: `  lockstep failover prod@files site-b --enable --wait
  lockstep failover prod@files site-b --instances --lost-host compute1 --enable --wait
  lockstep failover prod@files site-b --dry-run
  lockstep failover --site default --instances --hosts-off --enable --wait`,
		Args: siteOr("[CLUSTER|MEMBER]", "[SITE]"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if f.point, err = term.PointTime(point); err != nil {
				return err
			}

			if cmd.Flags().Changed("site") {
				return failoverSite(a, cmd, s, f)
			}
			if len(args) > 0 && slices.Contains([]string{"list", "show", "export", "watch", "abort"}, args[0]) {
				return term.Usage("%q is not a cluster: did you mean 'lockstep history failovers %s'?", args[0], strings.Join(args, " "))
			}

			name, err := f.readArguments(a, cmd, args)
			if err != nil {
				return err
			}
			return requestFailover(a, cmd, name, f)
		},
	}

	f.registerMode(cmd, client.Forced)
	f.registerTarget(cmd)
	f.register(cmd)
	s.register(cmd)
	cmd.Flags().StringVar(&f.recovery, "recovery", "", "override which data instances get: consistent, point or newest")
	cmd.Flags().StringVar(&point, "point", "", "return instances to their last recovery point up to a time in UTC, or a duration ago")
	cmd.Flags().BoolVar(&f.allowGap, "allow-gap", false, "with --point: accept much older data where the history has a gap")
	return cmd
}

func (f *failoverFlags) registerTarget(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.target, "to", "", "site to switch to, instead of the argument SITE")
}

// readArguments returns the cluster or member in the arguments, and takes the target from them.
func (f *failoverFlags) readArguments(a *term.App, cmd *cobra.Command, args []string) (string, error) {
	typed := len(args)
	args, err := a.WithCluster(cmd, args)
	if err == nil && typed == 1 && len(args) == 2 && f.group == "" {
		err = refuseActiveSite(a, cmd, args[0], args[1])
	}
	switch {
	case err != nil:
		return "", err
	case len(args) == 2 && f.target != "" && f.target != args[1]:
		return "", term.Usage("two targets: %q and --to %q", args[1], f.target)
	case len(args) == 2:
		f.target = args[1]
	}
	return args[0], nil
}

// refuseActiveSite refuses a command that names the site to leave in place of the target.
func refuseActiveSite(a *term.App, cmd *cobra.Command, cluster, site string) error {
	clusters, err := readClusters(a, cmd, func(cl client.Cluster) bool {
		return cl.Name == cluster && cl.ActiveBackendID == cl.SiteID(site) && !cl.Held && len(cl.Pending) == 0
	})
	if err != nil || len(clusters) == 0 {
		return err
	}
	return term.Exit(term.ExitRefused, fmt.Errorf("%s is already active at %s: name the site to switch to, or leave this one with '%s --site %s'",
		cluster, clusters[0].SiteName(site), cmd.CommandPath(), clusters[0].SiteLabel(site)))
}
