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
		term.Under(term.GroupEveryday,
			rpoCommand(a), drillCommand(a), switchoverCommand(a), failoverCommand(a), reprotectCommand(a),
			failbackCommand(a), instancesCommand(a), autoCommand(a), historyCommand(a),
		),
		term.Below("cluster", freezeCommand(a), thawCommand(a)),
	)
}
