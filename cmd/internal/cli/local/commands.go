// Package local has the commands that work on the files and processes of this machine.
package local

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Commands returns the commands of this package, each in its group of the help.
func Commands(a *term.App) []*cobra.Command {
	security := term.Parent("security", "Manage tokens, certificates, access policies and the audit log",
		tokenCommand(a), tlsCommand(a), policyCommand(a), auditCommand(a),
	)
	return slices.Concat(
		term.Under(term.GroupManage, security),
		term.Under(term.GroupSetUp, initCommand(a), agentCommand(a), configCommand(a), driverCommand(a), devCommand(a), versionCommand(a)),
	)
}
