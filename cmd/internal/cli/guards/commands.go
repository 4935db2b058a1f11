// Package guards has the commands that run and manage the self-fencing guards of compute hosts.
package guards

import (
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Commands returns the commands of this package, each in its group of the help.
func Commands(a *term.App, prepareReadmission Preparation) []*cobra.Command {
	return term.Under(term.GroupManage, term.Parent("guard", "Let compute hosts fence themselves",
		listCommand(a), addCommand(a), enforceCommand(a), releaseCommand(a), readmitCommand(a, prepareReadmission), removeCommand(a),
		runCommand(a), rehearseCommand(a), overrideCommand(a), admitCommand(),
	))
}
