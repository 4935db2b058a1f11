package failover

import (
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func failbackCommand(a *term.App) *cobra.Command {
	f := failoverFlags{target: "default"}
	var s siteFlags
	var forced bool
	cmd := &cobra.Command{
		Use:   "failback [CLUSTER|MEMBER]",
		Short: "Switch a cluster back to the primary site",
		Long: `Switch a cluster, or a standalone member, back to its primary site. Unless forced, the
failback first replicates all data back, and is rejected if data would be lost. With
--instances, each instance returns to its original availability zone.`,
		Example: "  lockstep failback prod@files --wait\n  lockstep failback --site site-b --instances --wait",
		Args:    siteOr("[CLUSTER|MEMBER]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if forced && cmd.Flags().Changed("mode") && f.mode != client.Forced {
				return term.Usage("--forced and --mode %s: must not be both", f.mode)
			}
			if forced {
				f.mode = client.Forced
			}
			if s.site == f.target {
				return term.Usage("--site %s: must be the site to leave, from the column SITE of 'lockstep cluster list'", s.site)
			}
			if cmd.Flags().Changed("site") {
				return failoverSite(a, cmd, s, f)
			}
			f.alwaysAsk = len(args) == 0
			args, err := a.WithCluster(cmd, args)
			if err != nil {
				return err
			}
			return requestFailover(a, cmd, args[0], f)
		},
	}
	f.registerMode(cmd, client.Planned)
	f.register(cmd)
	s.register(cmd)
	cmd.Flags().BoolVar(&forced, "forced", false, "the same as --mode forced")
	return cmd
}
