package failover

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func freezeCommand(a *term.App) *cobra.Command {
	return a.DefaultToOnlyCluster(a.TakesReason(&cobra.Command{
		Use: "freeze [CLUSTER|MEMBER]", Short: "Reject changes to the volumes of a cluster", Args: term.Arguments("[CLUSTER|MEMBER]"),
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			return setFrozen(ctx, a, c, args[0], "frozen", true, (*client.Client).Freeze)
		}),
	}))
}

func thawCommand(a *term.App) *cobra.Command {
	return a.DefaultToOnlyCluster(a.TakesReason(&cobra.Command{
		Use: "thaw [CLUSTER|MEMBER]", Short: "Accept changes to the volumes of a cluster again", Args: term.Arguments("[CLUSTER|MEMBER]"),
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			return setFrozen(ctx, a, c, args[0], "thawed", false, (*client.Client).Thaw)
		}),
	}))
}

// setFrozen freezes or thaws a cluster. As in Cinder, a node refuses to repeat either. For
// an operator who repeats the command, the cluster is as requested.
//
//nolint:revive // the flag is the wanted state
func setFrozen(ctx context.Context, a *term.App, c *client.Client, name, done string, frozen bool, set func(*client.Client, context.Context, client.Subject) error) error {
	err := clusterOrHost(name, func(cluster, host string) error {
		return set(c, ctx, client.Subject{Cluster: cluster, Host: host})
	})
	refused, repeated := errors.AsType[*client.Error](err)
	repeated = repeated && refused.Code == client.CodeInvalid
	if err != nil && !repeated {
		return err
	}
	cl, known := clusterOf(ctx, c, name)
	if known && cl.Name != name {
		name = fmt.Sprintf("%s (the cluster of %s)", cl.Name, name)
	}
	if repeated && known && cl.Frozen == frozen {
		return a.End(term.Outcome{Message: fmt.Sprintf("%s is %s already: nothing had to change", name, done)})
	}
	if err != nil {
		return err
	}
	return a.Done("%s %s", done, name)
}

// clusterOf returns the cluster with a name, or with a member or a node of that name.
func clusterOf(ctx context.Context, c *client.Client, name string) (client.Cluster, bool) {
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if err != nil {
		return client.Cluster{}, false
	}
	for _, cl := range clusters {
		if term.Names(name, cl) {
			return cl, true
		}
	}
	return client.Cluster{}, false
}
