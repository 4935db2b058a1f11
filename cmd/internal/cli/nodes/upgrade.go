package nodes

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func upgradeCommand(a *term.App) *cobra.Command {
	return term.Parent("upgrade", "Show and finalize an upgrade of the nodes",
		a.MayBeStale(&cobra.Command{
			Use: "status", Short: "Show the log format of each node, and what can be finalized", Args: cobra.NoArgs,
			RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
				u, err := c.Upgrade(ctx)
				if err != nil {
					return err
				}
				return a.Show(u, func(w *term.Screen) { printUpgrade(w, u) })
			}),
		}),
		upgradeFinalizeCommand(a),
	)
}

func upgradeFinalizeCommand(a *term.App) *cobra.Command {
	var ok term.Consent
	cmd := &cobra.Command{
		Use: "finalize", Short: "Finalize an upgrade: enable the new Raft log format",
		Long: `Switch the deployment to the newest Raft log format that all nodes support. This enables
the features of the new release.

The previous release cannot be started afterwards. Finalize only when you are sure that
you will not roll back.`,
		Args: cobra.NoArgs,
		RunE: a.Asking(func(ctx context.Context, c *client.Client, _ []string) error {
			u, err := c.Upgrade(ctx)
			if err != nil {
				return err
			}
			if u.Next == u.Finalized {
				return a.End(term.Outcome{Message: fmt.Sprintf("nothing to finalize: log format %d is in use, and no node reads a newer one", u.Finalized)})
			}

			warning := fmt.Sprintf("Once log format %d is finalized, releases that read only format %d cannot be started any more.", u.Next, u.Finalized)
			if err := a.Confirm(ok, fmt.Sprint(u.Next), "finalizing an upgrade", warning); err != nil {
				return err
			}

			if u, err = c.FinalizeUpgrade(ctx, u.Next); err != nil {
				return err
			}
			return a.Done("log format %d is finalized", u.Finalized)
		}),
	}

	ok.Register(cmd)
	return a.TakesReason(cmd)
}

func printUpgrade(w *term.Screen, u client.Upgrade) {
	var t term.Table
	t.Add("log format", fmt.Sprint(u.Finalized))
	t.Add("next", nextFormat(u))
	w.Table(t)
	w.Blank()

	nodes := term.Table{Header: []string{"NODE", "UP", "VERSION", "READS FORMATS"}}
	for _, n := range u.Nodes {
		reads := fmt.Sprintf("1 to %d", n.Format)
		if n.Format < 2 {
			reads = []string{"?", "1"}[n.Format]
		}
		nodes.Add(n.ID, term.YesNo(n.Alive), n.Version, reads)
	}
	w.Table(nodes)

	if slices.ContainsFunc(u.Nodes, func(n client.NodeFormat) bool { return n.Problem != "" }) {
		w.Blank()
	}
	for _, n := range u.Nodes {
		if n.Problem != "" {
			w.Line(n.Problem)
		}
	}
}

// nextFormat says whether a newer log format can be finalized.
func nextFormat(u client.Upgrade) string {
	switch {
	case u.Next == u.Finalized:
		return "none: no node reads a newer format"
	case !u.CanFinalize:
		return fmt.Sprintf("%d cannot be finalized yet, see below", u.Next)
	case u.AutomaticIn != "":
		return fmt.Sprintf("%d can be finalized: type 'lockstep upgrade finalize', or the leader does it in %s", u.Next, u.AutomaticIn)
	}
	return fmt.Sprintf("%d can be finalized: type 'lockstep upgrade finalize'", u.Next)
}
