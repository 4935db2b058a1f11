package nodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func nodePromoteCommand(a *term.App) *cobra.Command {
	return a.TakesReason(&cobra.Command{
		Use: "promote NODE", Short: "Make a node a preferred voter", Args: term.Arguments("NODE"),
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			if err := c.PromotePeer(ctx, args[0]); err != nil {
				return err
			}
			p, _ := awaitVotes(ctx, c, args[0], func(p client.Peer, _ int) bool { return p.Suffrage == voter || !p.Alive })
			return a.Report(promoted(p)...)
		}),
	})
}

// promoted says whether a node votes after its promotion.
func promoted(p client.Peer) []string {
	switch {
	case p.Suffrage == voter:
		return []string{p.ID + " votes"}
	case p.NoVote == spare:
		return []string{
			p.ID + " stays a spare for now, because one more voter would survive no more losses",
			"it takes the vote of the next voter that is lost",
		}
	}
	return []string{fmt.Sprintf("%s gets a vote as soon as it keeps up (now: %s)", p.ID, cmp.Or(p.NoVote, "unknown"))}
}

func nodeDemoteCommand(a *term.App) *cobra.Command {
	return a.TakesReason(&cobra.Command{
		Use: "demote NODE", Short: "Make a node a non-voter, for example before maintenance", Args: term.Arguments("NODE"),
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			before, err := c.Status(ctx)
			if err != nil {
				return err
			}
			if err := c.DemotePeer(ctx, args[0]); err != nil {
				return err
			}
			p, tolerance := awaitVotes(ctx, c, args[0], func(p client.Peer, tolerance int) bool {
				return p.Suffrage != voter && tolerance >= before.FailureTolerance
			})
			return a.Report(demoted(p, before.FailureTolerance, tolerance)...)
		}),
	})
}

// demoted says that a node has lost its vote, and warns if the deployment now survives the
// loss of fewer voters.
func demoted(p client.Peer, before, after int) []string {
	text := fmt.Sprintf("%s does not vote until you type: lockstep node promote %[1]s", p.ID)
	if p.Suffrage == voter {
		text = p.ID + " loses its vote as soon as the others can do without it"
	}
	if after < before {
		return []string{text, fmt.Sprintf("warning: the deployment survives the loss of %s now, instead of %d", explain.Count(max(after, 0), "voter"), before)}
	}
	return []string{text}
}

// votesSettle is how long the leader may take to move the votes as an operator wants it. A
// node must keep up for three seconds before it votes.
const votesSettle = 5 * time.Second

// awaitVotes waits until the votes have moved, but no longer than votesSettle. It returns
// what is then known of the node, and how many more voters may be lost.
func awaitVotes(ctx context.Context, c *client.Client, id string, moved func(p client.Peer, tolerance int) bool) (p client.Peer, tolerance int) {
	ctx, cancel := context.WithTimeout(ctx, votesSettle)
	defer cancel()
	ticker := time.NewTicker(term.LookEvery)
	defer ticker.Stop()

	p.ID = id
	for {
		s, err := c.Status(ctx)
		peers, peersErr := c.Peers(ctx)
		i := slices.IndexFunc(peers, func(p client.Peer) bool { return p.ID == id })
		if err == nil && peersErr == nil && i >= 0 {
			p = peers[i]
			tolerance = s.FailureTolerance
			if moved(p, tolerance) {
				return p, tolerance
			}
		}

		select {
		case <-ticker.C:
		case <-ctx.Done():
			return p, tolerance
		}
	}
}

func nodeTransferCommand(a *term.App) *cobra.Command {
	return a.TakesReason(&cobra.Command{
		Use: "transfer [NODE]", Short: "Make another voter the leader", Args: term.Arguments("[NODE]"),
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			next := strings.Join(args, "")
			if next == "" {
				var err error
				if next, err = successor(ctx, c); err != nil {
					return err
				}
			}
			if err := c.TransferLeadership(ctx, next); err != nil {
				return err
			}
			return a.Done("%s leads", next)
		}),
	})
}

// successor returns the live voter with the newest log, except for the leader.
func successor(ctx context.Context, c *client.Client) (string, error) {
	peers, err := c.Peers(ctx)
	if err != nil {
		return "", err
	}
	for _, p := range advice.QuorumOf(client.Status{}, peers).Newest() {
		if !p.Leader {
			return p.ID, nil
		}
	}
	return "", errors.New("no other voter answers: see 'lockstep node list'")
}

// voter is the suffrage of a node that votes.
const voter = "voter"

// spare is the reason of a node that could vote, but does not, because enough others do.
const spare = "spare"
