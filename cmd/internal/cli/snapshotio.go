package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/snapshotfile"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/internal/userfile"
)

// standardStream is the name of a snapshot that means standard input or output.
const standardStream = "-"

// toOutput reports whether a snapshot's name means standard output. Replacing /dev/stdout
// like a file would replace the system's link.
func toOutput(path string) bool { return path == standardStream || path == "/dev/stdout" }

func (a *app) snapshotSave() *cobra.Command {
	var stale, replace bool
	cmd := &cobra.Command{
		Use: "save FILE", Short: "Save the state of the deployment", Args: arguments("FILE"),
		Long: `Save the state of the deployment in FILE: clusters, failovers, volumes and everything
else that the nodes agree on, but no data of volumes. With --replace, an existing FILE is
replaced once the new snapshot is complete and checked.

The FILE - is standard output. It gets the snapshot once that is checked, and the summary
goes to standard error.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if toOutput(args[0]) {
				if _, ok := terminal(a.Out); ok {
					return usage("a snapshot is not text: send standard output to a file or a program")
				}
				return a.save(cmd, standardStream, stale)
			}
			if info, err := os.Stat(args[0]); err == nil && !info.Mode().IsRegular() {
				return usage("%s is not a regular file: name one, or - for standard output", args[0])
			}
			if info, err := os.Stat(args[0]); err == nil && info.Size() > 0 && !replace { //mutant:save-overwrites
				return usage("%s exists: choose another name, or add --replace", args[0])
			}
			return a.save(cmd, args[0], stale)
		},
	}
	cmd.Flags().BoolVar(&stale, "stale", false, "take what the node that answers has, without a leader")
	cmd.Flags().BoolVar(&replace, "replace", false, "replace FILE if it exists")
	return cmd
}

func (a *app) save(cmd *cobra.Command, path string, stale bool) error { //nolint:revive // it is the flag of the command
	c, ctx, cancel, err := a.clientFor(cmd, waitTimeout)
	if err != nil {
		return err
	}
	defer cancel()
	if stale {
		c = c.Stale()
	}
	fetch := func(w io.Writer) error { return c.SaveSnapshot(ctx, w) }
	if path == standardStream {
		return a.saveToOutput(fetch)
	}
	about, state, err := snapshotfile.Replace(path, fetch)
	if err != nil {
		return err
	}
	return a.show(about, func(w io.Writer) error { return printSnapshot(w, about, state) })
}

// saveToOutput writes nothing before it has checked the snapshot, so that the next program
// gets no torn one.
func (a *app) saveToOutput(fetch func(io.Writer) error) error {
	var content bytes.Buffer
	if err := fetch(&content); err != nil {
		return fmt.Errorf("save the snapshot: %w", err)
	}
	about, state, err := fsm.ReadBackup(bytes.NewReader(content.Bytes()))
	if err == nil {
		_, err = content.WriteTo(a.Out)
	}
	if err != nil {
		return fmt.Errorf("save the snapshot: %w", err)
	}
	aside := app{Process: Process{Out: a.Err}, output: a.output}
	return aside.show(about, func(w io.Writer) error { return printSnapshot(w, about, state) })
}

// readSnapshot reads and checks the snapshot in a file or on standard input.
func (a *app) readSnapshot(path string) (fsm.Backup, *fsm.State, error) {
	if path == standardStream {
		return snapshotfile.Decode(snapshotName(path), a.In)
	}
	return snapshotfile.Read(path)
}

// snapshotBytes reads a file or standard input, up to the size that the log takes.
func (a *app) snapshotBytes(path string) ([]byte, error) {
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
