// Package local has the commands that work on the files and processes of this machine.
package local

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Commands returns the commands of this package, each in its group of the help.
func Commands(a *term.App) []*cobra.Command {
	return slices.Concat(
		term.Under(term.GroupLook, auditCommand(a)),
		term.Under(term.GroupRun, initCommand(a), agentCommand(a), configCommand(a), tlsCommand(a), tokenCommand(a), policyCommand(a), driverCommand(a), devCommand(a), versionCommand(a)),
	)
}
