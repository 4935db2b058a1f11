package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func rpoCommand(a *term.App) *cobra.Command {
	return term.Parent("rpo", "Set and check the RPO target and the drill schedule", rpoSetCommand(a),
		a.DefaultToOnlyCluster(a.MayBeStale(&cobra.Command{
			Use: "show [CLUSTER]", Short: "Show the RPO target and drill schedule, and whether they are met", Args: term.Arguments("[CLUSTER]"),
			RunE: health.ReadCluster(a, func(_ context.Context, _ *client.Client, cl client.Cluster) error { return showPromise(a, cl) }),
		})),
		a.DefaultToOnlyCluster(a.TakesReason(&cobra.Command{
			Use: "remove [CLUSTER]", Short: "Remove the RPO target and drill schedule", Args: term.Arguments("[CLUSTER]"),
			RunE: changePromise(a, func(client.Terms) client.Terms { return client.Terms{} }),
		})),
	)
}

func rpoSetCommand(a *term.App) *cobra.Command {
	var asked client.Terms
	cmd := &cobra.Command{
		Use: "set [CLUSTER] [RPO]", Short: "Set the RPO target and drill schedule of a cluster", Args: term.Arguments("[CLUSTER]", "[RPO]"),
		Long: `Set the RPO target and the drill schedule of a cluster. RPO is the longest span of writes
that a forced failover may lose, such as 5m. Settings that you omit keep their values, and 0
removes a setting. The first scheduled drill starts within seconds. Violations appear in
status, dry runs, metrics and webhooks.`,
		Example: "  lockstep rpo set 5m\n  lockstep rpo set prod@ceph 5m --drill-every 24h",
		RunE: func(cmd *cobra.Command, args []string) error {
			args, rpo := cutRPO(args)
			if rpo != "" && asked.MaxLoss != "" {
				return term.Usage("two RPO targets: %q and --rpo %q", rpo, asked.MaxLoss)
			}
			asked.MaxLoss = cmp.Or(rpo, asked.MaxLoss)

			sampled := cmd.Flags().Changed("sample")
			if asked == (client.Terms{}) && !sampled {
				if len(args) == 1 && !strings.Contains(args[0], "@") {
					return term.Usage("RPO %q: must be a duration such as 30s, 5m or 1h", args[0])
				}
				return term.Usage("give an RPO target such as 5m, --drill-every or --sample")
			}

			args, err := a.WithCluster(cmd, args)
			if err != nil {
				return err
			}
			return changePromise(a, func(was client.Terms) client.Terms {
				if sampled || asked.DrillEvery == "0" {
					was.Sample = asked.Sample
				}
				return client.Terms{MaxLoss: cmp.Or(asked.MaxLoss, was.MaxLoss), DrillEvery: cmp.Or(asked.DrillEvery, was.DrillEvery), Sample: was.Sample}
			})(cmd, args)
		},
	}

	cmd.Flags().StringVar(&asked.MaxLoss, "rpo", "", "the RPO target, instead of the argument RPO")
	cmd.Flags().StringVar(&asked.DrillEvery, "drill-every", "", "how often a drill of each standby site must pass, such as 24h")
	cmd.Flags().IntVar(&asked.Sample, "sample", 0, "maximum number of volumes in a scheduled drill")
	return a.TakesReason(cmd)
}

// cutRPO separates the arguments of rpo set. A single one is the RPO target if it is a duration.
func cutRPO(args []string) (cluster []string, rpo string) {
	if len(args) == 2 {
		return args[:1], args[1]
	}
	if _, err := time.ParseDuration(strings.Join(args, "")); err == nil {
		return nil, args[0]
	}
	return args, ""
}

func changePromise(a *term.App, change func(client.Terms) client.Terms) func(*cobra.Command, []string) error {
	return a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
		cl, err := c.Cluster(ctx, args[0])
		if err != nil {
			return err
		}
		previousTarget := promiseOf(cl).MaxLoss
		if cl, err = c.SetPromise(ctx, args[0], change(promiseOf(cl).Terms)); err != nil {
			return err
		}
		switch promiseOf(cl).MaxLoss {
		case previousTarget:
		case "":
			a.Err.Say(fmt.Sprintf("note: %s has no RPO target any more; to get it back, type: lockstep rpo set %[1]s %s", cl.Name, previousTarget))
		default:
			noteShortRPOTarget(a.Err, cl)
		}
		return showPromise(a, cl)
	})
}

// shortestSnapshotRPO is the shortest RPO target that Ceph's mirror snapshots, at most one a minute, can meet.
const shortestSnapshotRPO = 2 * time.Minute

// noteShortRPOTarget warns of a target that some storage cannot meet. Only the driver knows its mirroring
// mode, and it reports its setup fault after this command has ended.
func noteShortRPOTarget(w *term.Screen, cl client.Cluster) {
	target, err := time.ParseDuration(promiseOf(cl).MaxLoss)
	if err != nil || target >= shortestSnapshotRPO {
		return
	}
	w.Say(fmt.Sprintf("note: Ceph snapshot mirroring cannot meet an RPO target below %s; if %s uses it, raise the target",
		explain.Span(shortestSnapshotRPO), cl.Name))
}

func promiseOf(cl client.Cluster) client.Promise {
	return *cmp.Or(cl.Promise, &client.Promise{Sites: []client.Standing{}})
}

func showPromise(a *term.App, cl client.Cluster) error {
	p := promiseOf(cl)
	return a.Show(p, func(w *term.Screen) {
		health.PrintPromise(w, cl.Naming, &p)
		health.PrintSteps(w, slices.Concat(advice.ReplicationFaults(cl), advice.Drilling(cl)))
	})
}
