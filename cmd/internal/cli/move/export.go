package move

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/back"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
)

type exportFlags struct {
	sql      string
	onlyPlan bool
	drop     []string
	consent  term.Consent
}

func exportCommand(a *term.App) *cobra.Command {
	var flags exportFlags
	cmd := &cobra.Command{
		Use: "export FILE", Short: "Pause the deployment, and write the SQL to roll back to Cinder", Args: term.Arguments("FILE"),
		Long: `Compare the deployment with FILE, a new dump of the stopped Cinder, and write what differs
as one transaction for Cinder's database. The SQL may hold passwords, so it gets mode 600.

The deployment pauses first: users cannot write, and nothing fails over. It stays paused
until 'lockstep export cancel'. Repeat an export that was interrupted.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if !flags.onlyPlan {
				if err := checkOutput(flags.sql); err != nil {
					return err
				}
			}

			file, err := os.Open(args[0])
			if err != nil {
				return err
			}
			defer func() { _ = file.Close() }() // it is only read
			return withDeployment(a, cmd, func(ctx context.Context, d *deployment) error {
				return (&export{deployment: d, exportFlags: flags, dump: file}).run(ctx)
			})
		},
	}

	cmd.Flags().StringVar(&flags.sql, "sql", "", "file to write; only an earlier export is replaced")
	cmd.Flags().BoolVar(&flags.onlyPlan, "dry-run", false, "only say what differs and what Cinder cannot take; pauses nothing")
	takesDrop(cmd, &flags.drop, back.Droppable())
	flags.consent.Register(cmd)
	cmd.AddCommand(cancelCommand(a))
	return a.TakesReason(cmd)
}

// checkOutput refuses a wrong --sql before the deployment pauses for it.
func checkOutput(path string) error {
	if path == "" {
		return term.Usage("name the file to write with --sql, or add --dry-run")
	}
	if old, err := os.Lstat(path); err == nil && !mayOverwrite(path, old) { //mutant:export-overwrites
		return term.Usage("--sql %q exists, and is no earlier export: choose another name", path)
	}

	trial, err := os.CreateTemp(filepath.Dir(path), ".lockstep-*")
	if err != nil {
		return term.Usage("--sql %q: %v: choose a directory that you can write to", path, errors.Unwrap(err))
	}
	return errors.Join(trial.Close(), os.Remove(trial.Name()))
}

// mayOverwrite reports whether an existing file is empty, or an earlier export.
func mayOverwrite(path string, info os.FileInfo) bool {
	return info.Mode().IsRegular() && (info.Size() == 0 || isExport(path))
}

func isExport(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	start := make([]byte, len(back.Heading))
	_, err = io.ReadFull(file, start)
	return errors.Join(err, file.Close()) == nil && string(start) == back.Heading
}

// export compares a deployment with a dump.
type export struct {
	*deployment
	exportFlags

	dump    *os.File
	changes *back.Changes // of the last comparison
	paused  bool
}

func (e *export) run(ctx context.Context) error {
	name := e.status.Deployment
	e.paused = e.found.Phase == client.MovePaused
	if !e.paused && e.found.Phase != client.MoveServing {
		return refused("deployment %s has not served yet, so Cinder lacks nothing: stop the nodes, and start Cinder", name)
	}

	// Compare first, so that a wrong dump or a blocker is reported before the pause keeps users from writing.
	if err := e.persist(ctx, func() error { return e.compare(ctx, nil) }); err != nil {
		return err
	}
	if e.onlyPlan || e.changes.Blocked() {
		return e.report("")
	}

	err := e.app.Confirm(e.consent, name, "an export",
		fmt.Sprintf("Deployment %s pauses until 'lockstep export cancel'.", name),
		"Users cannot write, and nothing fails over. Cinder must still be stopped.")
	if err != nil {
		return err
	}

	err = e.write(ctx)
	if err != nil && e.paused {
		stays := errors.New("the deployment stays paused: repeat the export, or end it with 'lockstep export cancel'")
		return term.Exit(term.ExitError, errors.Join(err, stays)) // a refusal would claim that nothing has changed
	}
	return err
}

func (e *export) write(ctx context.Context) error {
	if err := e.persist(ctx, func() error { return e.compareAtRest(ctx) }); err != nil {
		return err
	}
	if e.changes.Blocked() {
		return e.report("")
	}
	if err := atomicfile.Replace(e.sql, func(file *os.File) error { return e.changes.WriteSQL(file) }); err != nil {
		return fmt.Errorf("write %s: %w", e.sql, err)
	}
	return e.report(e.sql)
}

// compareAtRest pauses the deployment, and compares the state in which its drivers have stopped.
func (e *export) compareAtRest(ctx context.Context) error {
	pause, err := e.PauseForExport(ctx)
	if err != nil {
		return err
	}
	e.paused = true

	connections, err := e.awaitConnections(ctx)
	if err != nil {
		return err
	}
	released, err := e.ReleaseStorage(ctx, pause.Index)
	if err != nil {
		return err
	}

	if err := e.compare(ctx, connections); err != nil {
		return err
	}

	// The comparison is valid only if no other command has ended or repeated the pause meanwhile.
	now, err := e.Move(ctx)
	if err != nil {
		return err
	}
	e.paused = now.Phase == client.MovePaused
	if !e.paused || now.Index != released.Index { //mutant:export-of-two-states
		return errors.New("somebody has ended or repeated the export meanwhile, so no SQL was written: agree on who exports, and repeat this")
	}
	return nil
}

// compare sets e.changes to the differences between the deployment's records and the dump.
func (e *export) compare(ctx context.Context, connections map[string]string) error {
	e.changes = nil // frees the memory of the last comparison
	records, err := e.readRecords(ctx)
	if err != nil {
		return err
	}
	if _, err := e.dump.Seek(0, io.SeekStart); err != nil {
		return fmt.Errorf("%w: save the dump in a regular file", err)
	}

	current := back.Deployment{
		Records: records, Connections: connections,
		Cloud: e.found.Source.Cloud, ImportedAt: e.found.Source.At, Digest: e.found.Digest, Now: time.Now(),
	}
	e.changes, err = back.Compare(e.dump, current, e.drop)
	if err != nil {
		return refused("%s: %w", e.dump.Name(), err)
	}
	return nil
}
