// Package health has the commands that show how the deployment and its clusters are, and that
// mend a cluster.
package health

import (
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Commands returns the commands of this package, each in its group of the help.
func Commands(a *term.App) []*cobra.Command {
	return term.Under(term.GroupLook, statusCommand(a), clusterCommand(a), siteCommand(a), quorumCommand(a), eventsCommand(a), doctorCommand(a))
}
