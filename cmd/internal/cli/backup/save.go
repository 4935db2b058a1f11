package backup

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/snapshotfile"
	"github.com/lockstep-storage/lockstep/fsm"
)

// toOutput reports whether a backup's name means standard output. Replacing /dev/stdout
// like a file would replace the system's link.
func toOutput(path string) bool { return path == standardStream || path == "/dev/stdout" }

func saveCommand(a *term.App) *cobra.Command {
	var stale, replace bool
	cmd := &cobra.Command{
		Use: "save FILE", Short: "Save a state backup of the deployment", Args: term.Arguments("FILE"),
		Long: `Save the deployment's state to FILE: the records of clusters, failovers, volumes and all
other resources. Volume data is not included: see 'lockstep volume backup'. With --replace,
an existing FILE is replaced after the new backup is complete and verified.

Use - as FILE to write the verified backup to standard output. The summary then goes to
standard error.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if toOutput(args[0]) {
				if a.Out.IsTerminal() {
					return term.Usage("a backup is not text: send standard output to a file or a program")
				}
				return save(a, cmd, standardStream, stale)
			}

			if info, err := os.Stat(args[0]); err == nil && !info.Mode().IsRegular() {
				return term.Usage("%s is not a regular file: name one, or - for standard output", args[0])
			}
			if info, err := os.Stat(args[0]); err == nil && info.Size() > 0 && !replace { //mutant:save-overwrites
				return term.Usage("%s exists: choose another name, or add --replace", args[0])
			}
			return save(a, cmd, args[0], stale)
		},
	}

	cmd.Flags().BoolVar(&stale, "stale", false, "take what the node that answers has, without a leader")
	cmd.Flags().BoolVar(&replace, "replace", false, "replace FILE if it exists")
	return cmd
}

func save(a *term.App, cmd *cobra.Command, path string, stale bool) error { //nolint:revive // it is the flag of the command
	c, ctx, cancel, err := a.ClientFor(cmd, term.WaitTimeout)
	if err != nil {
		return err
	}
	defer cancel()
	if stale {
		c = c.Stale()
	}
	fetch := func(to io.Writer) error { return c.SaveSnapshot(ctx, to) }
	if path == standardStream {
		return saveToOutput(a, fetch)
	}
	about, state, err := snapshotfile.Replace(path, fetch)
	if err != nil {
		return err
	}
	return a.Show(about, func(w *term.Screen) { printBackup(w, about, state) })
}

// saveToOutput writes nothing before it has checked the backup, so that the next program in the pipeline never gets
// an incomplete one.
func saveToOutput(a *term.App, fetch func(io.Writer) error) error {
	var content bytes.Buffer
	if err := fetch(&content); err != nil {
		return fmt.Errorf("save the backup: %w", err)
	}
	about, state, err := fsm.ReadBackup(bytes.NewReader(content.Bytes()))
	if err == nil {
		_, err = content.WriteTo(a.Out.Raw())
	}
	if err != nil {
		return fmt.Errorf("save the backup: %w", err)
	}
	aside := term.App{Out: a.Err, Output: a.Output}
	return aside.Show(about, func(w *term.Screen) { printBackup(w, about, state) })
}
