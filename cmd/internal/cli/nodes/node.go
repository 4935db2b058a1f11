package nodes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func nodeCommand(a *term.App) *cobra.Command {
	return term.Parent("node", "Manage nodes, their members, votes and the quorum",
		a.MayBeStale(&cobra.Command{
			Use: "list", Short: "List the nodes", Args: cobra.NoArgs,
			RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error { return nodeList(ctx, a, c) }),
		}),
		nodeRestartableCommand(a),
		nodeAddCommand(a),
		nodeTransferCommand(a),
		nodePromoteCommand(a),
		nodeDemoteCommand(a),
		nodeRemoveCommand(a),
		nodeRevokeCommand(a),
	)
}

func nodeAddCommand(a *term.App) *cobra.Command {
	return a.TakesReason(&cobra.Command{
		Use: "add ADDRESS", Short: "Add a node that the others have not found", Args: term.Arguments("ADDRESS"),
		Long: `Add a node that the others have not found by themselves. ADDRESS is the host:port at which
the node gossips, which is gossip.listen or gossip.advertise in its configuration.

The leader contacts the node, checks that it belongs to this deployment, and adds it.
Nodes that find each other by gossip need no such command.`,
		Example: "  lockstep node add 192.0.2.4:9778",
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.Within(cmd, addTimeout, func(ctx context.Context, c *client.Client) error {
				id, err := c.AddPeer(ctx, args[0])
				if err != nil {
					return err
				}
				return a.End(term.Outcome{Changed: true, ID: id, Message: id + " has joined: 'lockstep node list' shows whether it votes"})
			})
		},
	})
}

// addTimeout leaves each of three nodes the time in which the leader looks for a node and
// waits until that has joined.
const addTimeout = time.Minute

func nodeList(ctx context.Context, a *term.App, c *client.Client) error {
	peers, err := c.Peers(ctx)
	if err != nil {
		return err
	}
	return a.Show(term.NotNil(peers), func(w *term.Screen) { printPeers(w, peers) })
}

// printPeers prints the nodes with all addresses.
func printPeers(w *term.Screen, peers []client.Peer) {
	t := term.Table{Header: []string{"NODE", "ROLE", "NO VOTE", "SITE", "ALIVE", "API", "DIALLED", "GOSSIP", "VERSION"}}
	for _, p := range peers {
		t.Add(p.ID, role(p), noVote(p), p.SiteLabel(p.Site), term.YesNo(p.Alive), p.API, cmp.Or(p.Dialled, p.Raft), p.Gossip, p.Version)
	}
	term.PrintWithErrors(w, t, peers, peerError)
}

// PrintNodes prints what matters of the nodes, in lines that fit a small terminal.
func PrintNodes(w *term.Screen, peers []client.Peer) {
	t := term.Table{Header: []string{"NODE", "ROLE", "NO VOTE", "SITE", "ALIVE", "API", "VERSION"}}
	for _, p := range peers {
		t.Add(p.ID, role(p), noVote(p), p.SiteLabel(p.Site), term.YesNo(p.Alive), p.API, p.Version)
	}
	term.PrintWithErrors(w, t, peers, peerError)
}

func role(p client.Peer) string {
	if p.Leader {
		return "leader"
	}
	return p.Suffrage
}

// noVote says why a node that may well be alive does not vote.
func noVote(p client.Peer) string {
	if p.Vote == string(preflight.Emptied) {
		return p.Vote
	}
	return p.NoVote
}

// peerError always begins with the node's name, because a short one may occur in any text by chance.
func peerError(p client.Peer) (name, text string) {
	if p.Error == "" {
		return p.ID, ""
	}
	return p.ID, p.ID + ": " + p.Error
}

func nodeRemoveCommand(a *term.App) *cobra.Command {
	var ok term.Consent
	cmd := &cobra.Command{
		Use: "remove NODE", Short: "Permanently remove a node from the deployment", Args: term.Arguments("NODE"),
		Long: `Permanently remove a node from the deployment, and revoke its certificate. On a terminal, the
command asks for confirmation. A script needs --yes only if the node is still reachable.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			id := args[0]
			if err := confirmPeerRemoval(a, cmd, ok, id); err != nil {
				return err
			}
			return a.Changing("removed %s", (*client.Client).RemovePeer)(cmd, args)
		},
	}
	ok.Register(cmd)
	return a.TakesReason(cmd)
}

// confirmPeerRemoval lets a script remove a node that is down without --yes.
func confirmPeerRemoval(a *term.App, cmd *cobra.Command, ok term.Consent, id string) error {
	if !a.CanAsk() && ok == (term.Consent{}) {
		if up, err := staysUp(a, cmd, id); err != nil || !up {
			return err
		}
	}
	warning := fmt.Sprintf("This removes the node %s for good. To add it again, generate new files for it, and empty its data directory.", id)
	return a.Confirm(ok, id, "removing a node that is up", warning)
}

// staysUp reports whether a node of the deployment keeps answering. It waits a little, because
// the others need a moment to miss a node that a script has just stopped.
func staysUp(a *term.App, cmd *cobra.Command, id string) (bool, error) {
	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return false, err
	}
	defer cancel()
	patience := time.After(a.TimeoutOr(term.CallTimeout) / 2)
	for {
		peers, err := c.Peers(ctx)
		if err != nil || !slices.ContainsFunc(peers, func(p client.Peer) bool { return p.ID == id && p.Alive }) {
			return false, err
		}
		select {
		case <-time.After(term.LookEvery): // the next request notices if ctx has ended
		case <-patience:
			return true, nil
		}
	}
}
