// Package nodes has the commands that manage running nodes and their members.
package nodes

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Commands returns the commands of this package, each in its group of the help.
func Commands(a *term.App) []*cobra.Command {
	return slices.Concat(
		term.Under(term.GroupManage, nodeCommand(a), upgradeCommand(a)),
		term.Below("node", memberCommand(a), autopilotCommand(a), logLevelCommand(a)),
	)
}
