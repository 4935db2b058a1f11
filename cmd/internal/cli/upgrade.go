package cli

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
)

func (a *app) upgrade() *cobra.Command {
	return parent("upgrade", "Show and finalize an upgrade of the nodes",
		a.mayBeStale(&cobra.Command{
			Use: "status", Short: "Show what each node reads, and what can be finalized", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error {
				c, ctx, cancel, err := a.reader(cmd)
				if err != nil {
					return err
				}
				defer cancel()
				u, err := c.Upgrade(ctx)
				if err != nil {
					return err
				}
				return a.show(u, func(w io.Writer) error { return printUpgrade(w, u) })
			},
		}),
		a.upgradeFinalize(),
	)
}

func (a *app) upgradeFinalize() *cobra.Command {
	var ok consent
	cmd := &cobra.Command{
		Use: "finalize", Short: "Use what the new release adds to the log",
		Long: `Let the deployment use the newest log format that its nodes read, and with it what the
new release adds.

Afterwards the previous release cannot be started any more. Run this once you are sure
that you will not return to it.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, ctx, cancel, err := a.client(cmd)
			if err != nil {
				return err
			}
			defer cancel()
			u, err := c.Upgrade(ctx)
			if err != nil {
				return err
			}
			if u.Next == u.Finalized {
				return a.end(outcome{Message: fmt.Sprintf("nothing to finalize: log format %d is in use, and no node reads a newer one", u.Finalized)})
			}
			warning := fmt.Sprintf("Once log format %d is finalized, releases that read only format %d cannot be started any more.", u.Next, u.Finalized)
			if err := a.confirm(ok, fmt.Sprint(u.Next), "finalizing an upgrade", warning); err != nil {
				return err
			}
			if u, err = c.FinalizeUpgrade(ctx, u.Next); err != nil {
				return err
			}
			return a.done("log format %d is finalized", u.Finalized)
		},
	}
	ok.register(cmd)
	return a.takesReason(cmd)
}

func printUpgrade(w io.Writer, u client.Upgrade) error {
	var t table
	t.add("log format", fmt.Sprint(u.Finalized))
	t.add("next", nextFormat(u))
	if err := t.print(w); err != nil {
		return err
	}
	fmt.Fprintln(w)
	nodes := table{header: []string{"NODE", "UP", "VERSION", "READS FORMATS"}}
	for _, n := range u.Nodes {
		reads := fmt.Sprintf("1 to %d", n.Format)
		if n.Format < 2 {
			reads = []string{"?", "1"}[n.Format]
		}
		nodes.add(n.ID, yesNo(n.Alive), n.Version, reads)
	}
	if err := nodes.print(w); err != nil {
		return err
	}
	before := "\n" // the problems stand apart from the table
	for _, n := range u.Nodes {
		if n.Problem != "" {
			fmt.Fprintln(w, before+n.Problem)
			before = ""
		}
	}
	return nil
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
