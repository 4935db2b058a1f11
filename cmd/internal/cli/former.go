package cli

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/backup"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/nodes"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/storage"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// formerCommands returns the commands that releases had under other names. Scripts still
// use them. They are hidden copies, because the help would show an alias.
func formerCommands(a *term.App) (former []*cobra.Command) {
	names := map[string]string{"node": "peers", "member": "service", "backup": "snapshot"}
	for _, cmd := range slices.Concat(nodes.Commands(a), backup.Commands(a)) {
		name, renamed := names[cmd.Name()]
		if !renamed {
			continue
		}
		cmd.Long = "This command is now called 'lockstep " + cmd.Name() + "'."
		cmd.Use, cmd.Hidden = name, true
		if name == "snapshot" { // the release df4a9ef has the snapshots of volumes here
			cmd.Long += " For snapshots of volumes, see 'lockstep volume snapshot'."
			for _, child := range storage.SnapshotCommands(a) {
				child.Hidden = true
				cmd.AddCommand(child)
			}
		}
		former = append(former, cmd)
	}
	return former
}
