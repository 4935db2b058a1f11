package failover

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// failbackFlags are the flags that only failback has.
type failbackFlags struct {
	forced, guided, discard bool
}

func failbackCommand(a *term.App) *cobra.Command {
	f := failoverFlags{target: primary}
	var s siteFlags
	var own failbackFlags
	cmd := &cobra.Command{
		Use:   "failback [CLUSTER|MEMBER]",
		Short: "Return to the primary site, step by step",
		Long: `Return a cluster, or a standalone member, to its primary site. With --guided, the command:

  1. waits until the primary site is back and demoted
  2. shows its unreplicated writes, asks before it discards them, and reprotects the site
  3. starts nova-compute on fenced hosts, marks the hosts as up, and readmits their guards
  4. fails back without loss, moves the instances, which reboots them, and offers to
     delete their old disks
  5. offers a drill
  6. offers to arm the auto-failover policy again

You can interrupt and repeat it: finished steps are skipped. --timeout applies to each
wait. --yes accepts every step, except that discarding writes needs --discard-unreplicated,
and switching while other clients than instances are attached needs --allow-attached.
--guided is the default if you type the command at a terminal without a name, --site or --yes.

Otherwise the command only switches the site. Unless forced, it first replicates all data
back, and is rejected if data would be lost or an unreplicated volume would stay behind.
With --instances, each instance returns to its original availability zone.`,
		Example: `  lockstep failback prod@files --guided
  lockstep failback --site site-b --guided
  lockstep failback prod@files --instances --wait`,
		Args: siteOr("[CLUSTER|MEMBER]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if own.forced && cmd.Flags().Changed("mode") && f.mode != client.Forced {
				return term.Usage("--forced and --mode %s: must not be both", f.mode)
			}
			if own.forced {
				f.mode = client.Forced
			}
			if s.site == f.target {
				return term.Usage("--site %s: must be the site to leave, from the column SITE of 'lockstep cluster list'", s.site)
			}
			if err := own.decideGuided(a, cmd, args, f); err != nil {
				return err
			}

			guide := guidedFailback{App: a, cmd: cmd, flags: f, site: s, discard: own.discard}
			switch {
			case cmd.Flags().Changed("site") && own.guided:
				return guide.run()
			case cmd.Flags().Changed("site"):
				return failoverSite(a, cmd, s, f)
			}

			f.alwaysAsk = len(args) == 0
			args, err := a.WithCluster(cmd, args)
			if err != nil {
				return err
			}
			if own.guided {
				guide.name = args[0]
				return guide.run()
			}
			return requestFailover(a, cmd, args[0], f)
		},
	}

	f.registerMode(cmd, client.Planned)
	f.register(cmd)
	s.register(cmd)
	cmd.Flags().BoolVar(&own.forced, "forced", false, "the same as --mode forced")
	cmd.Flags().BoolVar(&own.guided, "guided", false, "do every step from the return of the site to renewed protection")
	cmd.Flags().BoolVar(&own.discard, "discard-unreplicated", false, "with --guided: discard the primary site's unreplicated writes without asking")
	return cmd
}

// decideGuided sets the default of --guided, and checks the flags that depend on it. Guided is the default only for
// a command line that earlier releases refused, so that no existing script is asked a new question.
func (own *failbackFlags) decideGuided(a *term.App, cmd *cobra.Command, args []string, f failoverFlags) error {
	conflict := conflictWithGuided(a, cmd, f)
	if !cmd.Flags().Changed("guided") {
		own.guided = len(args) == 0 && !cmd.Flags().Changed("site") && f.asks(a) && conflict == ""
	}
	switch {
	case own.guided && conflict != "":
		return term.Usage("--guided and %s: must not be both", conflict)
	case own.discard && !own.guided:
		return term.Usage("--discard-unreplicated needs --guided")
	}
	return nil
}

// conflictWithGuided returns a flag that makes sense only for a single switch, or "".
func conflictWithGuided(a *term.App, cmd *cobra.Command, f failoverFlags) string {
	single := []string{"group", "idempotency-key", "plan-version"}
	switch i := slices.IndexFunc(single, cmd.Flags().Changed); {
	case i >= 0:
		return "--" + single[i]
	case f.plan:
		return "--dry-run"
	case f.mode != client.Planned:
		return "--mode " + f.mode
	case a.Output != term.FormatTable:
		return "--output " + a.Output
	case cmd.Flags().Changed("wait") && !f.wait:
		return "--wait=false"
	}
	return ""
}
