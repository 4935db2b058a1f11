package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
)

func (a *app) peerPromote() *cobra.Command {
	return a.takesReason(&cobra.Command{
		Use: "promote NODE", Short: "Make a node a preferred voter", Args: arguments("NODE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, ctx, cancel, err := a.client(cmd)
			if err != nil {
				return err
			}
			defer cancel()
			if err := c.PromotePeer(ctx, args[0]); err != nil {
				return err
			}
			p, _ := awaitVotes(ctx, c, args[0], func(p client.Peer, _ int) bool { return p.Suffrage == voter || !p.Alive })
			return a.done("%s", promoted(p))
		},
	})
}

// promoted says whether a node votes after its promotion.
func promoted(p client.Peer) string {
	switch {
	case p.Suffrage == voter:
		return p.ID + " votes"
	case p.NoVote == spare:
		return p.ID + " stays a spare for now, because one more voter would survive no more losses\n" +
			"it takes the vote of the next voter that is lost"
	}
	return fmt.Sprintf("%s gets a vote as soon as it keeps up (now: %s)", p.ID, or(p.NoVote, "unknown"))
}

func (a *app) peerDemote() *cobra.Command {
	return a.takesReason(&cobra.Command{
		Use: "demote NODE", Short: "Take the vote of a node, for example before maintenance", Args: arguments("NODE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, ctx, cancel, err := a.client(cmd)
			if err != nil {
				return err
			}
			defer cancel()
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
			return a.done("%s", demoted(p, before.FailureTolerance, tolerance))
		},
	})
}

// demoted says that a node has lost its vote, and warns if the deployment now survives the
// loss of fewer voters.
func demoted(p client.Peer, before, after int) string {
	text := fmt.Sprintf("%s does not vote until you type: lockstep peers promote %[1]s", p.ID)
	if p.Suffrage == voter {
		text = p.ID + " loses its vote as soon as the others can do without it"
	}
	if after < before {
		text += fmt.Sprintf("\nwarning: the deployment survives the loss of %s now, instead of %d", count(max(after, 0), "voter"), before)
	}
	return text
}

// votesSettle is how long the leader may take to move the votes as an operator wants it. A
// node must keep up for three seconds before it votes.
const votesSettle = 5 * time.Second

// awaitVotes waits until the votes have moved, but no longer than votesSettle. It returns
// what is then known of the node, and how many more voters may be lost.
func awaitVotes(ctx context.Context, c *client.Client, id string, moved func(p client.Peer, tolerance int) bool) (p client.Peer, tolerance int) {
	ctx, cancel := context.WithTimeout(ctx, votesSettle)
	defer cancel()
	ticker := time.NewTicker(lookEvery)
	defer ticker.Stop()
	p.ID = id
	for {
		s, err := c.Status(ctx)
		peers, peersErr := c.Peers(ctx)
		i := slices.IndexFunc(peers, func(p client.Peer) bool { return p.ID == id })
		if err == nil && peersErr == nil && i >= 0 {
			if p, tolerance = peers[i], s.FailureTolerance; moved(p, tolerance) {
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

func (a *app) peerTransfer() *cobra.Command {
	return a.takesReason(&cobra.Command{
		Use: "transfer [NODE]", Short: "Make another voter the leader", Args: arguments("[NODE]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, ctx, cancel, err := a.client(cmd)
			if err != nil {
				return err
			}
			defer cancel()
			next := strings.Join(args, "")
			if next == "" {
				if next, err = successor(ctx, c); err != nil {
					return err
				}
			}
			if err := c.TransferLeadership(ctx, next); err != nil {
				return err
			}
			return a.done("%s leads", next)
		},
	})
}

// successor returns the live voter with the newest log, except for the leader.
func successor(ctx context.Context, c *client.Client) (string, error) {
	peers, err := c.Peers(ctx)
	if err != nil {
		return "", err
	}
	var next client.Peer
	for _, p := range peers {
		if p.Suffrage == voter && p.Alive && !p.Leader && (next.ID == "" || newer(p, next)) {
			next = p
		}
	}
	if next.ID == "" {
		return "", errors.New("no other voter answers: see 'lockstep peers list'")
	}
	return next.ID, nil
}

// voter is the suffrage of a node that votes.
const voter = "voter"

// spare is the reason of a node that could vote, but does not, because enough others do.
const spare = "spare"

// byDefault is the value of a flag that returns a rule to the configuration.
const byDefault = "default"

func (a *app) operator() *cobra.Command {
	get := &cobra.Command{
		Use: "get", Short: "Show the rules for votes and members", Args: cobra.NoArgs,
		Long: `Show by which rules the leader changes the votes and members, and where each rule comes
from: operators have set it for all nodes, or the configuration of the leading node has it.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, ctx, cancel, err := a.reader(cmd)
			if err != nil {
				return err
			}
			defer cancel()
			rules, err := c.Autopilot(ctx)
			if err != nil {
				return err
			}
			return a.showAutopilot(rules)
		},
	}
	return parent("operator", "Manage how the nodes run together",
		parent("autopilot", "Show and set the rules for votes and members", get, a.autopilotSet()))
}

func (a *app) autopilotSet() *cobra.Command {
	var voters, replace, remove, reason string
	cmd := &cobra.Command{
		Use: "set", Short: "Set the rules for votes and members, on all nodes", Args: cobra.NoArgs,
		Long: `Set rules for all nodes, also those that join later. Other rules stay as they are. The
value "` + byDefault + `" returns a rule to the configuration of the leading node.

--remove-node-after also removes nodes that have been silent for that long already. A
removed node joins again only with an emptied data directory.`,
		Example: `  lockstep operator autopilot set --voters 5 --reason "two more sites"
  lockstep operator autopilot set --voters ` + byDefault + ` --remove-node-after 48h`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			change, err := autopilotChange(voters, replace, remove)
			if err != nil {
				return err
			}
			change.Reason = reason
			c, ctx, cancel, err := a.client(cmd)
			if err != nil {
				return err
			}
			defer cancel()
			rules, err := c.SetAutopilot(ctx, change)
			if err != nil {
				return err
			}
			return a.showAutopilot(rules)
		},
	}
	cmd.Flags().StringVar(&voters, "voters", "", `how many nodes vote at most: 1 to 7, or "`+byDefault+`"`)
	cmd.Flags().StringVar(&replace, "replace-voter-after", "", `silence after which a spare takes the vote of a voter: 1s to 24h, or "`+byDefault+`"`)
	cmd.Flags().StringVar(&remove, "remove-node-after", "", `silence after which a node without a vote is removed: 0s for never, 1h to 8760h, or "`+byDefault+`"`)
	cmd.Flags().StringVar(&reason, "reason", "", "reason to record")
	return cmd
}

// autopilotChange reads the values of the flags. An empty one changes nothing. The node
// checks the bounds.
func autopilotChange(voters, replace, remove string) (change client.AutopilotChange, err error) {
	if voters+replace+remove == "" {
		return change, usage("nothing to set: give --voters, --replace-voter-after or --remove-node-after")
	}
	switch voters {
	case "":
	case byDefault:
		change.Unset = append(change.Unset, "voters")
	default:
		n, err := strconv.Atoi(voters)
		if err != nil {
			return change, usage("--voters %q: must be 1 to 7, or %s", voters, byDefault)
		}
		change.Voters = &n
	}
	for _, rule := range []struct {
		flag, name, value string
		to                *string
	}{
		{"--replace-voter-after", "replace_voter_after", replace, &change.ReplaceVoterAfter},
		{"--remove-node-after", "remove_node_after", remove, &change.RemoveNodeAfter},
	} {
		if rule.value == byDefault {
			change.Unset = append(change.Unset, rule.name)
			continue
		}
		if _, err := time.ParseDuration(rule.value); err != nil && rule.value != "" {
			return change, usage("%s %q: must be a duration such as 10s or 48h, or %s", rule.flag, rule.value, byDefault)
		}
		*rule.to = rule.value
	}
	return change, nil
}

func (a *app) showAutopilot(rules client.Autopilot) error {
	return a.show(rules, func(w io.Writer) error {
		t := table{header: []string{"RULE", "VALUE", "SET BY"}}
		for _, rule := range [][2]string{
			{"voters", fmt.Sprintf("at most %d", rules.Voters)},
			{"replace_voter_after", rules.ReplaceVoterAfter},
			{"remove_node_after", removal(rules.AutopilotRules)},
		} {
			by := "configuration of " + rules.Node
			if slices.Contains(rules.Set, rule[0]) {
				by = "operators, for all nodes"
			}
			t.add(rule[0], rule[1], by)
		}
		if err := t.print(w); err != nil {
			return err
		}
		if rules.Voters%2 == 0 {
			fmt.Fprintln(w)
			say(w, fmt.Sprintf("note: an even number of voters survives no more losses than one less, so the leader lets %d vote", rules.Voters-1))
		}
		if rules.Voters < 3 {
			fmt.Fprintln(w)
			say(w, "warning: with fewer than 3 voters, the loss of one stops all changes, also failovers")
		}
		return nil
	})
}

// removal says when dead nodes are removed.
func removal(rules client.AutopilotRules) string {
	if rules.RemoveNodeAfter == "0s" {
		return "never"
	}
	return rules.RemoveNodeAfter
}
