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
		term.Under(term.GroupEveryday, statusCommand(a), protectionCommand(a)),
		term.Under(term.GroupManage, clusterCommand(a), doctorCommand(a)),
		term.Below("cluster", siteCommand(a)),
		term.Below("node", quorumCommand(a)),
		term.Below("history", eventsCommand(a)),
	)
}
