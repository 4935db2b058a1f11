// Package backup has the commands that save the state of the deployment, and bring it back.
package backup

import (
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Commands returns the commands of this package, each in its group of the help.
func Commands(a *term.App) []*cobra.Command {
	state := term.Parent("state", "Save and restore Lockstep's own records, and recover from a lost quorum",
		saveCommand(a), inspectCommand(a), restoreCommand(a), confirmCommand(a), recoverCommand(a),
	)

	// The upgrade guide of 0.6.0 tells users to type 'backup save', so that name must keep working.
	documented := term.Parent("backup", "See 'lockstep state' and 'lockstep volume backup'", saveCommand(a))
	documented.Hidden = true

	return append(term.Under(term.GroupManage, state), documented)
}
