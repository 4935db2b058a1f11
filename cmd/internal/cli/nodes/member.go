package nodes

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func memberCommand(a *term.App) *cobra.Command {
	var reason string
	disable := &cobra.Command{
		Use: "disable MEMBER", Short: "Stop placing new volumes on a member", Args: term.Arguments("MEMBER"),
		RunE: a.Changing("disabled %s", func(c *client.Client, ctx context.Context, name string) error {
			return c.DisableService(ctx, name, reason)
		}),
	}
	disable.Flags().StringVar(&reason, "reason", "", "reason to record")

	return term.Parent("member", "List, enable, disable and remove members of clusters",
		a.MayBeStale(&cobra.Command{
			Use: "list", Short: "List the members of all clusters", Args: cobra.NoArgs,
			RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error { return memberList(ctx, a, c) }),
		}),
		a.TakesReason(&cobra.Command{
			Use: "enable MEMBER", Short: "Allow new volumes on a member", Args: term.Arguments("MEMBER"),
			RunE: a.Changing("enabled %s", (*client.Client).EnableService),
		}),
		disable,
		memberRemoveCommand(a),
	)
}

func memberList(ctx context.Context, a *term.App, c *client.Client) error {
	services, err := c.Services(ctx)
	if err != nil {
		return err
	}
	return a.Show(term.NotNil(services), func(w *term.Screen) {
		namings := term.ReadNamings(ctx, c)
		t := term.Table{Header: []string{"MEMBER", "CLUSTER", "SITE", "REPLICATION", "STATUS", "STATE", "FROZEN"}}
		for _, s := range services {
			if a.Outdated != nil {
				s.State = client.StateUnknown // only a leader knows, and Cinder's API has no word for that
			}
			cluster := cmp.Or(s.Cluster, s.Host)
			t.Add(s.Host, s.Cluster, namings.ActiveSite(cluster, s.ActiveBackendID), s.ReplicationStatus,
				term.WithReason(s.Status, s.DisabledReason), s.State, term.YesNo(s.Frozen))
		}
		w.Table(t)
	})
}

func memberRemoveCommand(a *term.App) *cobra.Command {
	return a.Removal("remove MEMBER", "Remove a member that no node runs any more", "removing a member",
		"This forgets the member %s. A node that still runs it registers it again.", (*client.Client).RemoveService)
}
