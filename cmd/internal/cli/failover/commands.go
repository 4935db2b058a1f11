// Package failover has the commands that move clusters between sites, and that follow them.
package failover

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Commands returns the commands of this package, each in its group of the help.
func Commands(a *term.App) []*cobra.Command {
	return slices.Concat(
		term.Under(term.GroupDisaster, failoverCommand(a), failoversCommand(a), serversCommand(a), runCommand(a)),
		term.Under(term.GroupRepair, failbackCommand(a), reprotectCommand(a)),
		term.Under(term.GroupLook, drillCommand(a), drillsCommand(a), promiseCommand(a), autoCommand(a), freezeCommand(a), thawCommand(a)),
	)
}
