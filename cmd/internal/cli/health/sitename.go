package health

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

func siteNameCommand(a *term.App) *cobra.Command {
	return a.TakesReason(&cobra.Command{
		Use: "name [CLUSTER] NAME", Short: "Name the primary site of a cluster", Args: term.Arguments("[CLUSTER]", "NAME"),
		Long: `Give the primary site of a cluster a name, which all screens show and all commands accept.
"default" keeps working, and stays in JSON output, Cinder's API, metrics and hooks. You can
change the name at any time. The name "default" removes it.

--site selects clusters by this name, so give the same name to every cluster whose primary
storage is at that site. If the site is a replication target of another cluster, use that
target's name.`,
		Example: "  lockstep cluster site name prod@ceph fra1",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				cluster, err := a.OnlyCluster(cmd)
				if err != nil {
					return err
				}
				args = []string{cluster, args[0]}
			}
			return a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
				return namePrimary(ctx, a, c, args[0], args[1])
			})(cmd, args)
		},
	})
}

func namePrimary(ctx context.Context, a *term.App, c *client.Client, cluster, name string) error {
	if _, err := c.NamePrimary(ctx, cluster, name); err != nil {
		return err
	}
	if name == fsm.DefaultBackendID {
		return a.Done("the primary site of %s has no name now", cluster)
	}
	return a.Done("the primary site of %s is now called %s", cluster, name)
}
