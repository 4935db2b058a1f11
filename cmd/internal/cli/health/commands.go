// Package health has the commands that show how the deployment and its clusters are, and that
// mend a cluster.
package health

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Commands returns the commands of this package, each in its group of the help.
func Commands(a *term.App) []*cobra.Command {
	return slices.Concat(
		term.Under(term.GroupDisaster, statusCommand(a), doctorCommand(a)),
		term.Under(term.GroupRepair, clusterCommand(a)),
		term.Under(term.GroupLook, protectionCommand(a), siteCommand(a), quorumCommand(a), eventsCommand(a)),
	)
}
