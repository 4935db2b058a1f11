// Package backup has the commands that save the state of the deployment, and bring it back.
package backup

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/storage"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Commands returns the commands of this package, each in its group of the help.
func Commands(a *term.App) []*cobra.Command {
	snapshot := backupCommand(a)
	for _, earlier := range storage.SnapshotCommands(a) { // the release df4a9ef has them here
		earlier.Hidden = true
		snapshot.AddCommand(earlier)
	}
	return slices.Concat(
		term.Under(term.GroupLook, snapshot),
		term.Under(term.GroupRun, recoverCommand(a)),
	)
}
