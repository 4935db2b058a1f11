// Package failover has the commands that move clusters between sites, and that follow them.
package failover

import (
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Commands returns the commands of this package, each in its group of the help.
func Commands(a *term.App) []*cobra.Command {
	return term.Under(term.GroupOperate, failoverCommand(a), failbackCommand(a), failoversCommand(a), reprotectCommand(a), freezeCommand(a), thawCommand(a))
}
