package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// guesses maps commands that do not exist, but that operators of other systems try, to the
// commands that they may mean. A guess never runs: many are ambiguous, and an alias would have
// to be supported forever.
func guesses() map[string][]string {
	return map[string][]string{
		"auto-failover":   {"auto"},
		"backup create":   {"volume backup create", "backup save"},
		"backup delete":   {"volume backup delete"},
		"backup list":     {"volume backup list"},
		"backup show":     {"volume backup show", "backup inspect"},
		"cert":            {"tls"},
		"cluster status":  {"cluster show", "status"},
		"evacuate":        {"servers follow"},
		"health":          {"status", "doctor"},
		"hooks":           {"run"},
		"instance":        {"servers"},
		"instances":       {"servers"},
		"lag":             {"cluster show", "protection"},
		"migrate":         {"volume migrate", "import"},
		"policy set":      {"auto set"},
		"promote":         {"failover", "node promote"},
		"replication":     {"cluster show", "protection", "reprotect"},
		"restore":         {"volume backup restore", "backup restore"},
		"resync":          {"reprotect"},
		"rpo":             {"promise set", "promise show", "protection"},
		"rto":             {"drill", "failovers list"},
		"scrub":           {"verification start"},
		"servers recover": {"servers follow"},
		"switchover":      {"failover --mode planned"},
		"test":            {"drill"},
		"verify":          {"verification start", "driver verify", "audit verify"},
		"volume resize":   {"volume extend"},
		"volume restore":  {"volume backup restore"},
	}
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
			typed := strings.TrimPrefix(cmd.CommandPath()+" "+args[0], "lockstep ")
			if meant := guesses()[typed]; meant != nil {
				return fmt.Errorf("unknown command %q for %q: did you mean 'lockstep %s'?",
					args[0], cmd.CommandPath(), strings.Join(meant, "' or 'lockstep "))
			}
		}
		return validate(cmd, args)
	}
}
