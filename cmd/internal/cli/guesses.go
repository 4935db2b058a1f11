package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// guesses maps commands and flags that do not exist, but that operators try, to the commands that
// they may mean. A guess never runs: many are ambiguous, and an alias would have to be supported
// forever. Unless the user has typed its verb, a destructive command appears only as its help or
// its dry run.
func guesses() map[string][]string {
	return map[string][]string{
		"attachment":             {"volume attachment"},
		"audit":                  {"security audit"},
		"auto-failover":          {"auto"},
		"backup create":          {"volume backup create", "state save"},
		"backup delete":          {"volume backup delete"},
		"backup inspect":         {"state inspect"},
		"backup list":            {"volume backup list"},
		"backup restore":         {"volume backup restore", "state restore"},
		"backup show":            {"volume backup show", "state inspect"},
		"cert":                   {"security tls"},
		"cluster status":         {"cluster show", "status"},
		"drills":                 {"history drills"},
		"evacuate":               {"instances recover --dry-run"},
		"events":                 {"history events"},
		"failover --planned":     {"switchover"},
		"failovers":              {"history failovers"},
		"freeze":                 {"cluster freeze"},
		"health":                 {"status", "doctor"},
		"history list":           {"history"},
		"history show":           {"history failovers show", "history drills show", "history runs show"},
		"hooks":                  {"history runs"},
		"lag":                    {"cluster show", "protection"},
		"log-level":              {"node log-level"},
		"member":                 {"node member"},
		"migrate":                {"volume migrate", "import"},
		"operator":               {"node autopilot"},
		"peers":                  {"node"},
		"policy":                 {"security policy", "auto"},
		"promise":                {"rpo"},
		"promote":                {"switchover", "failover --dry-run", "node promote"},
		"quorum":                 {"node quorum"},
		"quota":                  {"volume quota"},
		"recover":                {"instances recover", "state recover"},
		"replication":            {"cluster show", "protection"},
		"restore":                {"volume undelete", "volume backup restore", "state restore"},
		"resync":                 {"help reprotect"},
		"rto":                    {"drill", "history"},
		"run":                    {"history runs"},
		"scrub":                  {"cluster verification start"},
		"servers":                {"instances"},
		"service":                {"node member"},
		"site":                   {"cluster site"},
		"snapshot":               {"volume snapshot", "state"},
		"test":                   {"drill"},
		"thaw":                   {"cluster thaw"},
		"tls":                    {"security tls"},
		"token":                  {"security token"},
		"type":                   {"volume type"},
		"undelete":               {"volume undelete"},
		"verification":           {"cluster verification"},
		"verify":                 {"cluster verification start", "driver verify", "security audit verify"},
		"volume deleted restore": {"volume undelete"},
		"volume resize":          {"volume extend"},
		"volume restore":         {"volume undelete", "volume backup restore"},
	}
}

// flagGuesses maps flags that do not exist to the flag that they mean, in any command that has it.
func flagGuesses() map[string]string {
	return map[string]string{"max-loss": "rpo", "plan": "dry-run", "server": "node", "servers": "instances", "snapshot": "backup"}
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
			typed := unknown.GetSpecifiedName()
			if suggestion := suggestionFor(cmd, "--"+typed); suggestion != "" {
				return fmt.Errorf("%w: %s", err, suggestion)
			}
			if meant := cmd.Flag(flagGuesses()[typed]); meant != nil {
				return fmt.Errorf("%w: did you mean --%s?", err, meant.Name)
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
