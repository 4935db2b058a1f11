package nodes

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func memberCommand(a *term.App) *cobra.Command {
	var reason string
	disable := &cobra.Command{
		Use: "disable HOST", Short: "Give a service no new volumes", Args: term.Arguments("HOST"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.Change(cmd, "disabled "+args[0], func(c *client.Client) error {
				return c.DisableService(cmd.Context(), args[0], reason)
			})
		},
	}
	disable.Flags().StringVar(&reason, "reason", "", "reason to record")
	return term.Parent("service", "List, enable, disable and remove volume services",
		a.MayBeStale(&cobra.Command{
			Use: "list", Short: "List the volume services", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return serviceList(a, cmd) },
		}),
		a.TakesReason(&cobra.Command{
			Use: "enable HOST", Short: "Let a service take new volumes", Args: term.Arguments("HOST"),
			RunE: func(cmd *cobra.Command, args []string) error {
				return a.Change(cmd, "enabled "+args[0], func(c *client.Client) error {
					return c.EnableService(cmd.Context(), args[0])
				})
			},
		}),
		disable,
		serviceRemoveCommand(a),
	)
}

func serviceList(a *term.App, cmd *cobra.Command) error {
	c, ctx, cancel, err := a.Reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	services, err := c.Services(ctx)
	if err != nil {
		return err
	}
	return a.Show(term.NotNil(services), func(w *term.Screen) {
		t := term.Table{Header: []string{"HOST", "CLUSTER", "SITE", "REPLICATION", "STATUS", "STATE", "FROZEN"}}
		for _, s := range services {
			if a.Outdated != nil {
				s.State = client.StateUnknown // only a leader knows, and Cinder's API has no word for that
			}
			t.Add(s.Host, s.Cluster, cmp.Or(s.ActiveBackendID, "default"), s.ReplicationStatus,
				term.WithReason(s.Status, s.DisabledReason), s.State, term.YesNo(s.Frozen))
		}
		w.Table(t)
	})
}

func serviceRemoveCommand(a *term.App) *cobra.Command {
	return a.Removal("remove HOST", "Remove a service that no node runs any more", "removing a service",
		"This forgets the service %s. A node that still runs it registers it again.", (*client.Client).RemoveService)
}
