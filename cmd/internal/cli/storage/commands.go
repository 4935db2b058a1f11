// Package storage has the commands for volumes, snapshots, types, attachments and quotas.
package storage

import (
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// Commands returns the commands of this package, each in its group of the help.
func Commands(a *term.App) []*cobra.Command {
	return append(
		term.Under(term.GroupVolumes, volumeTypeCommand(a), volumeCommand(a), attachmentCommand(a), quotaCommand(a)),
		term.Under(term.GroupRepair, lostWritesCommand(a), verificationCommand(a))...,
	)
}
