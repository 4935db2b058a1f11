package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// firstScreen is the help of the program itself. With the prompt, it fits 24 lines of 80 columns.
const firstScreen = `Lockstep is OpenStack's volume service with disaster recovery: a cluster
switches to another site as one event. Every live member moves, or none does.

If a site is lost:
  lockstep status                        what is wrong, and what to type next
  lockstep failover --site LOST --plan   dry run: checks and expected data loss
  lockstep failover --site LOST --wait   fail over; add --servers for instances

When the site is back:
  lockstep lost-writes list CLUSTER      list its unreplicated writes
  lockstep reprotect CLUSTER --wait      resume replication to the site
  lockstep failback CLUSTER --wait       switch back without data loss

Routine tasks:
  lockstep protection                    what is not protected, and why
  lockstep drill CLUSTER --wait          test recovery without a failover
  lockstep doctor CONFIG                 diagnose this node
  lockstep assess                        report on a cloud that runs Cinder
  lockstep init DIR NAME=HOST...         write the files of a new deployment

More:
  lockstep help all                      every command, and the common flags
  lockstep help COMMAND                  one command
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
			usual(root, args)
		default:
			usual(cmd, args)
		}
	})
	root.SetUsageTemplate(strings.Replace(root.UsageTemplate(),
		"Global Flags:\n{{.InheritedFlags.FlagUsages | trimTrailingWhitespaces}}",
		"For -o json, --addr, --timeout and the other common flags: lockstep help all", 1))
}
