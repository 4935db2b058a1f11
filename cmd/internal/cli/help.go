package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// firstScreen is the help of the program itself. With the prompt, it fits 24 lines of 80 columns.
const firstScreen = `Lockstep is OpenStack's volume service with disaster recovery.

Stay protected:
  lockstep status               am I protected, and what to type next
  lockstep protection           which volumes and instances are not, and why
  lockstep rpo set 5m           set the most data that a failover may lose
  lockstep drill --wait         test recovery on copies, without a failover
  lockstep auto show            automatic failover
  lockstep history              past failovers and drills
  lockstep volume list          volumes; also create, undelete, backup and more

Change sites (add --dry-run to see first what would happen):
  lockstep switchover           both sites work: move without losing data
  lockstep failover --enable    the active site is lost; --instances with Nova
  lockstep failback             the lost site is back: a guided return to it

Parts of these, on their own:
  lockstep instances recover    reconnect Nova instances after a failover
  lockstep reprotect --wait     resume replication to a site that is back

With several clusters, name one. To learn more:
  lockstep help COMMAND         one command
  lockstep help all             all: cluster, node, state, init, assess and more
`

// shortenHelp moves the list of all commands and the common flags to the topic "all".
func shortenHelp(a *term.App, root *cobra.Command) {
	all := &cobra.Command{Use: "all", Short: "List every command, and the common flags"}
	root.AddCommand(all)

	usual := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		switch cmd {
		case root:
			for line := range strings.Lines(firstScreen) {
				a.Out.Line(strings.TrimSuffix(line, "\n"))
			}
		case all:
			root.InitDefaultHelpFlag()
			root.InitDefaultVersionFlag()
			term.ShortenSwitches(root.LocalFlags())
			usual(root, args)
		default:
			term.ShortenSwitches(cmd.LocalFlags())
			usual(cmd, args)
		}
	})

	root.SetUsageTemplate(strings.Replace(root.UsageTemplate(),
		"Global Flags:\n{{.InheritedFlags.FlagUsages | trimTrailingWhitespaces}}",
		"For -o json, --addr, --timeout and the other common flags: lockstep help all", 1))
}
