package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// guesses maps commands and flags that do not exist, but that operators of other systems try, to
// the commands that they may mean. A guess never runs: many are ambiguous, and an alias would have
// to be supported forever. Unless the user has typed its verb, a destructive command appears only
// as its help or its dry run.
func guesses() map[string][]string {
	return map[string][]string{
		"auto-failover":      {"auto"},
		"backup create":      {"volume backup create", "state save"},
		"backup delete":      {"volume backup delete"},
		"backup list":        {"volume backup list"},
		"backup show":        {"volume backup show", "state inspect"},
		"cert":               {"security tls"},
		"cluster status":     {"cluster show", "status"},
		"evacuate":           {"instances recover --dry-run"},
		"failover --planned": {"switchover"},
		"health":             {"status", "doctor"},
		"history list":       {"history"},
		"history show":       {"history failovers show", "history drills show", "history runs show"},
		"hooks":              {"history runs"},
		"lag":                {"cluster show", "protection"},
		"migrate":            {"volume migrate", "import"},
		"policy set":         {"auto set"},
		"promote":            {"switchover", "failover --dry-run", "node promote"},
		"replication":        {"cluster show", "protection"},
		"restore":            {"volume undelete", "volume backup restore", "state restore"},
		"resync":             {"help reprotect"},
		"rto":                {"drill", "history"},
		"scrub":              {"cluster verification start"},
		"servers recover":    {"instances recover"},
		"test":               {"drill"},
		"undelete":           {"volume undelete"},
		"verify":             {"cluster verification start", "driver verify", "security audit verify"},
		"volume resize":      {"volume extend"},
		"volume restore":     {"volume undelete", "volume backup restore"},
	}
}

// suggestionFor returns the question for a word after a command that is one of [guesses], or "".
func suggestionFor(cmd *cobra.Command, word string) string {
	meant := guesses()[strings.TrimPrefix(cmd.CommandPath()+" "+word, "lockstep ")]
	if meant == nil {
		return ""
	}
	return "did you mean 'lockstep " + strings.Join(meant, "' or 'lockstep ") + "'?"
}

// answerFlagGuesses does for flags what [answerGuesses] does for commands.
func answerFlagGuesses(root *cobra.Command) {
	usual := root.FlagErrorFunc()
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
			if suggestion := suggestionFor(cmd, "--"+unknown.GetSpecifiedName()); suggestion != "" {
				return fmt.Errorf("%w: %s", err, suggestion)
			}
		}
		return usual(cmd, err)
	})
}

// answerGuesses makes parent and the command groups below it answer each of [guesses] with the
// real commands.
func answerGuesses(parent *cobra.Command) {
	if !parent.HasSubCommands() {
		return
	}
	for _, child := range parent.Commands() {
		answerGuesses(child)
	}
	validate := parent.Args
	parent.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			if suggestion := suggestionFor(cmd, args[0]); suggestion != "" {
				return fmt.Errorf("unknown command %q for %q: %s", args[0], cmd.CommandPath(), suggestion)
			}
		}
		return validate(cmd, args)
	}
}
