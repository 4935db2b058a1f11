package backup

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/snapshotfile"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/internal/userfile"
)

func backupCommand(a *term.App) *cobra.Command {
	var f recoverFlags
	restore := &cobra.Command{
		Use: "restore FILE [CONFIG]", Short: "Return to the state of a snapshot", Args: term.Arguments("FILE", "[CONFIG]"),
		Long: `Return the running deployment to the state of a snapshot, on all nodes at once. This needs
the role admin. The command first shows what has changed since. It brings back the records
of volumes, and not their data. If it fails, the old state stays, and you can repeat it.

If all data directories are lost, found the deployment again on the node that CONFIG
configures. Its agent must be stopped, and its data directory must be empty. The other
nodes join with empty data directories. The command refuses if one of them runs and still
has data.

If the storage has seen newer failovers than the snapshot, no member works on it before
you have checked what it says: see 'lockstep cluster adopt'.

The FILE - is standard input. The command then needs --yes or --confirm.`,
		Example: `  lockstep snapshot restore east.snapshot --reason 'a script deleted all volumes'
  lockstep snapshot restore east.snapshot /etc/lockstep/lockstep.yaml`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				return restoreRunning(a, cmd, args[0], f)
			}
			return snapshotRestore(cmd.Context(), a, args[0], args[1], f)
		},
	}
	f.register(restore)
	return term.Parent("snapshot", "Save, inspect and restore the state of the deployment",
		snapshotSaveCommand(a),
		&cobra.Command{
			Use: "inspect FILE", Short: "Check a snapshot and show what it holds", Args: term.Arguments("FILE"),
			Long: "Check a snapshot and show what it holds, without a node. With -o json, show every record.\nThe FILE - is standard input.",
			RunE: func(_ *cobra.Command, args []string) error { return snapshotInspect(a, args[0]) },
		},
		restore,
	)
}

func printSnapshot(w *term.Screen, about fsm.Backup, s *fsm.State) {
	var t term.Table
	t.Add("deployment", about.Deployment)
	t.Add("saved", fmt.Sprintf("%s by %s", term.Clock(about.At.Time()), about.Node))
	t.Add("up to entry", fmt.Sprint(about.Index))
	t.Add("holds", contents(s))
	if needed := keyFiles(s, nil); needed != "" {
		t.Add("needs", needed+" from keys/ in a node's data directory, which it does not contain")
	}
	w.Table(t)
}

// contents counts the clusters, services and volumes of a state.
func contents(s *fsm.State) string {
	clusters, services := 0, 0
	for range s.Clusters() {
		clusters++
	}
	for range s.Services() {
		services++
	}
	return term.Holds(clusters, services, s.VolumeCount())
}

// standardStream is the name of a snapshot that means standard input or output.
const standardStream = "-"

// Read reads and checks the snapshot in a file or on standard input.
func Read(a *term.App, path string) (fsm.Backup, *fsm.State, error) {
	if path == standardStream {
		return snapshotfile.Decode(snapshotName(path), a.In)
	}
	return snapshotfile.Read(path)
}

// snapshotBytes reads a file or standard input, up to the size that the log takes.
func snapshotBytes(a *term.App, path string) ([]byte, error) {
	if path == standardStream {
		return userfile.ReadStream(snapshotName(path), a.In, fsm.MaxBackup)
	}
	return userfile.Read(path, fsm.MaxBackup)
}

// snapshotName returns what an error calls a snapshot.
func snapshotName(path string) string {
	if path == standardStream {
		return "standard input"
	}
	return path
}
