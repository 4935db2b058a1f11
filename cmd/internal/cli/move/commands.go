// Package move has the commands that move a cloud from Cinder to Lockstep, and back. They keep no
// state: each asks the deployment how far it is, so repeating one resumes it.
package move

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Commands returns the commands of this package, in their group of the help.
func Commands(a *term.App) []*cobra.Command {
	return term.Under(term.GroupMove, assessCommand(a), importCommand(a), exportCommand(a))
}

// takesDrop adds the flag --drop, with the names that it allows.
func takesDrop(cmd *cobra.Command, drop *[]string, names []string) {
	cmd.Flags().StringSliceVar(drop, "drop", nil, "what may stay behind, of: "+strings.Join(names, ", "))
}
