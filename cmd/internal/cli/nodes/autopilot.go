package nodes

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// ByDefault is the value of a flag that returns a rule to the configuration.
const ByDefault = "default"

func autopilotCommand(a *term.App) *cobra.Command {
	get := &cobra.Command{
		Use: "get", Short: "Show the rules for replacing voters and removing nodes", Args: cobra.NoArgs,
		Long: `Show the rules by which the leader replaces voters and removes nodes. Each rule comes either
from 'lockstep node autopilot set' or from the leader's configuration file.`,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			rules, err := c.Autopilot(ctx)
			if err != nil {
				return err
			}
			return showAutopilot(a, rules)
		}),
	}
	return term.Parent("autopilot", "Show and set the rules for votes and nodes", get, autopilotSetCommand(a))
}

func autopilotSetCommand(a *term.App) *cobra.Command {
	var voters, replace, remove, reason string
	cmd := &cobra.Command{
		Use: "set", Short: "Set the rules for replacing voters and removing nodes", Args: cobra.NoArgs,
		Long: `Set rules for all nodes, also those that join later. Other rules stay as they are. The
value "` + ByDefault + `" returns a rule to the configuration of the leading node.

--remove-node-after also removes nodes that have been unreachable for that long already. A
removed node joins again only with an emptied data directory.`,
		Example: `  lockstep node autopilot set --voters 5 --reason "two more sites"
  lockstep node autopilot set --voters ` + ByDefault + ` --remove-node-after 48h`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			change, err := autopilotChange(voters, replace, remove)
			if err != nil {
				return err
			}
			change.Reason = reason

			return a.Within(cmd, term.CallTimeout, func(ctx context.Context, c *client.Client) error {
				rules, err := c.SetAutopilot(ctx, change)
				if err != nil {
					return err
				}
				return showAutopilot(a, rules)
			})
		},
	}

	cmd.Flags().StringVar(&voters, "voters", "", `how many nodes vote at most: 1 to 7, or "`+ByDefault+`"`)
	cmd.Flags().StringVar(&replace, "replace-voter-after", "", `time after which a spare replaces an unreachable voter: 1s to 24h, or "`+ByDefault+`"`)
	cmd.Flags().StringVar(&remove, "remove-node-after", "", `time after which an unreachable non-voter is removed: 0s for never, 1h to 8760h, or "`+ByDefault+`"`)
	cmd.Flags().StringVar(&reason, "reason", "", "reason to record")
	return cmd
}

// autopilotChange reads the values of the flags. An empty one changes nothing. The node
// checks the bounds.
func autopilotChange(voters, replace, remove string) (change client.AutopilotChange, err error) {
	if voters+replace+remove == "" {
		return change, term.Usage("nothing to set: give --voters, --replace-voter-after or --remove-node-after")
	}

	switch voters {
	case "":
	case ByDefault:
		change.Unset = append(change.Unset, "voters")
	default:
		n, err := strconv.Atoi(voters)
		if err != nil {
			return change, term.Usage("--voters %q: must be 1 to 7, or %s", voters, ByDefault)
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
		if rule.value == ByDefault {
			change.Unset = append(change.Unset, rule.name)
			continue
		}
		if _, err := time.ParseDuration(rule.value); err != nil && rule.value != "" {
			return change, term.Usage("%s %q: must be a duration such as 10s or 48h, or %s", rule.flag, rule.value, ByDefault)
		}
		*rule.to = rule.value
	}
	return change, nil
}

func showAutopilot(a *term.App, rules client.Autopilot) error {
	return a.Show(rules, func(w *term.Screen) {
		t := term.Table{Header: []string{"RULE", "VALUE", "SET BY"}}
		for _, rule := range [][2]string{
			{"voters", fmt.Sprintf("at most %d", rules.Voters)},
			{"replace_voter_after", rules.ReplaceVoterAfter},
			{"remove_node_after", Removal(rules.AutopilotRules)},
		} {
			by := "configuration of " + rules.Node
			if slices.Contains(rules.Set, rule[0]) {
				by = "operators, for all nodes"
			}
			t.Add(rule[0], rule[1], by)
		}
		w.Table(t)

		if rules.Voters%2 == 0 {
			w.Blank()
			w.Say(fmt.Sprintf("note: an even number of voters survives no more losses than one less, so the leader lets %d vote", rules.Voters-1))
		}
		if rules.Voters < 3 {
			w.Blank()
			w.Say("warning: with fewer than 3 voters, the loss of one stops all changes, also failovers")
		}
	})
}

// Removal says when dead nodes are removed.
func Removal(rules client.AutopilotRules) string {
	if rules.RemoveNodeAfter == "0s" {
		return "never"
	}
	return rules.RemoveNodeAfter
}
