package failover

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func promiseCommand(a *term.App) *cobra.Command {
	return term.Parent("promise", "Say how much a cluster may lose, and how often to drill", promiseSetCommand(a),
		a.MayBeStale(&cobra.Command{
			Use: "show CLUSTER", Short: "Show the promise of a cluster, and whether its sites keep it", Args: term.Arguments("CLUSTER"),
			RunE: health.ReadCluster(a, func(_ context.Context, _ *client.Client, cl client.Cluster) error { return showPromise(a, cl) }),
		}),
		a.TakesReason(&cobra.Command{
			Use: "remove CLUSTER", Short: "Promise nothing, and start no more drills", Args: term.Arguments("CLUSTER"),
			RunE: changePromise(a, func(client.Terms) client.Terms { return client.Terms{} }),
		}),
	)
}

func promiseSetCommand(a *term.App) *cobra.Command {
	var asked client.Terms
	cmd := &cobra.Command{
		Use: "set CLUSTER", Short: "Change the promise of a cluster", Args: term.Arguments("CLUSTER"),
		Long: `Change what the flags name, and keep the rest. The value 0 takes a term back. With
--drill-every, drills start by themselves, the first within seconds. A broken promise
shows in status, in the plan of a failover, in the metrics and to webhooks.`,
		Example: "  lockstep promise set prod@ceph --max-loss 5m --drill-every 24h",
		RunE: func(cmd *cobra.Command, args []string) error {
			sampled := cmd.Flags().Changed("sample")
			if asked == (client.Terms{}) && !sampled {
				return term.Usage("give --max-loss, --drill-every or --sample")
			}
			return changePromise(a, func(was client.Terms) client.Terms {
				if sampled || asked.DrillEvery == "0" {
					was.Sample = asked.Sample
				}
				return client.Terms{MaxLoss: cmp.Or(asked.MaxLoss, was.MaxLoss), DrillEvery: cmp.Or(asked.DrillEvery, was.DrillEvery), Sample: was.Sample}
			})(cmd, args)
		},
	}
	cmd.Flags().StringVar(&asked.MaxLoss, "max-loss", "", "the longest span of writes that a forced failover may lose, such as 5m")
	cmd.Flags().StringVar(&asked.DrillEvery, "drill-every", "", "how often a drill of each other site must pass, such as 24h")
	cmd.Flags().IntVar(&asked.Sample, "sample", 0, "copy at most so many volumes in those drills")
	return a.TakesReason(cmd)
}

func changePromise(a *term.App, change func(client.Terms) client.Terms) func(*cobra.Command, []string) error {
	return a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
		cl, err := c.Cluster(ctx, args[0])
		if err != nil {
			return err
		}
		if cl, err = c.SetPromise(ctx, args[0], change(promiseOf(cl).Terms)); err != nil {
			return err
		}
		return showPromise(a, cl)
	})
}

func promiseOf(cl client.Cluster) client.Promise {
	return *cmp.Or(cl.Promise, &client.Promise{Sites: []client.Standing{}})
}

func showPromise(a *term.App, cl client.Cluster) error {
	p := promiseOf(cl)
	return a.Show(p, func(w *term.Screen) {
		health.PrintPromise(w, &p)
		health.PrintSteps(w, advice.Drilling(cl))
	})
}
