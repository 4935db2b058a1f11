// Package storage has the commands for volumes, snapshots, types, attachments and quotas.
package storage

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Commands returns the commands of this package, each in its group of the help.
func Commands(a *term.App) []*cobra.Command {
	return slices.Concat(
		term.Under(term.GroupEveryday, volumeCommand(a)),
		term.Under(term.GroupManage, copiesCommand(a), lostWritesCommand(a), pointsCommand(a)),
		term.Below("volume", undeleteCommand(a), volumeTypeCommand(a), attachmentCommand(a), quotaCommand(a)),
		term.Below("cluster", verificationCommand(a)),
	)
}
