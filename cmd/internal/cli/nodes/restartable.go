package nodes

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func nodeRestartableCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use: "restartable NODE", Short: "Check whether a node can be restarted safely", Args: term.Arguments("NODE"),
		Long: `Check whether a node can be restarted safely. Nothing is changed. The exit code is 9 if the
quorum needs the node, if a cluster has no other working member, or during a failover or a run.`,
		Example: "  lockstep node restartable node2 && ssh node2 sudo systemctl restart lockstep",
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			node := args[0]
			reasons, err := againstRestart(ctx, c, node)
			if err != nil {
				return err
			}
			if len(reasons) > 0 {
				return term.Exit(term.ExitFragile, fmt.Errorf("do not restart %s now: %s: see 'lockstep status'", node, strings.Join(reasons, "; ")))
			}
			return a.End(term.Outcome{Message: node + " may restart now"})
		}),
	}
}

func againstRestart(ctx context.Context, c *client.Client, node string) ([]string, error) {
	clusters, err := c.AllClusters(ctx, client.Linearizable) // first, so that the node has caught up for the other answers
	if err != nil {
		return nil, err
	}
	peers, err := c.Peers(ctx)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(peers, func(p client.Peer) bool { return p.ID == node }) {
		return nil, term.Exit(term.ExitRefused, fmt.Errorf("the deployment has no node %q: see 'lockstep node list'", node))
	}
	status, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	return advice.QuorumOf(status, peers).AgainstRestart(node, clusters), nil
}
