package storage

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

func deletedBackupCommand(a *term.App) *cobra.Command {
	list := a.MayBeStale(&cobra.Command{
		Use: "list", Short: "List the scheduled backups that users have deleted", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			backups, err := c.DeletedBackups(ctx)
			if err != nil {
				return err
			}
			return a.Show(backups, func(w *term.Screen) { printDeletedBackups(w, backups) })
		}),
	})

	purge := delayableRemoval{
		kind: fsm.ChangePurgeBackup, action: "purging a backup",
		warning: "This removes the deleted backup %s from its store. It cannot be undone.",
		remove: func(ctx context.Context, c *client.Client, typed string) (id, done string, err error) {
			id, err = findDeletedBackup(ctx, c, typed)
			if err != nil {
				return "", "", err
			}
			return id, "purging " + id + "; 'lockstep volume backup deleted list' shows it until its data is gone", c.PurgeDeletedBackup(ctx, id)
		},
	}.complete(a, &cobra.Command{Use: "purge ID", Short: "Remove a deleted backup from its store before it expires", Args: term.Arguments("ID")})

	return term.Parent("deleted", "List and purge deleted scheduled backups", list, purge)
}

func backupUndeleteCommand(a *term.App) *cobra.Command {
	return a.TakesReason(&cobra.Command{
		Use: "undelete ID", Short: "Give a deleted scheduled backup back to its project", Args: term.Arguments("ID"),
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			id, err := findDeletedBackup(ctx, c, args[0])
			if err != nil {
				return err
			}
			if err := c.RestoreDeletedBackup(ctx, id); err != nil {
				return err
			}
			return a.Done("undeleted %s", id)
		}),
	})
}

// findDeletedBackup completes the start of an id. It leaves an unknown one for the node to refuse.
func findDeletedBackup(ctx context.Context, c *client.Client, typed string) (string, error) {
	backups, err := c.DeletedBackups(ctx)
	if err != nil {
		return "", err
	}
	ids := make([]string, len(backups))
	for i, b := range backups {
		ids[i] = b.ID
	}
	return term.FullID("deleted backup", typed, term.ToChange, ids)
}

// noteRetainedBackup says if a deleted backup is still in its store. It ignores errors, because only operators may ask.
func noteRetainedBackup(ctx context.Context, a *term.App, c *client.Client, id string) {
	backups, _ := c.DeletedBackups(ctx)
	if slices.ContainsFunc(backups, func(b client.DeletedBackup) bool { return b.ID == id }) {
		a.Err.Say("note: the backup stays in its store until it expires; to free the space, type: lockstep volume backup deleted purge " + id)
	}
}

// findBackupToUse is [findBackup], and also says how to get back a backup that a user has deleted.
func findBackupToUse(ctx context.Context, a *term.App, c *client.Client, typed string, least int) (client.VolumeBackup, error) {
	b, err := findBackup(ctx, c, typed, least)
	if a.Output == term.FormatTable && (term.Missing(err) || term.ExitCode(err) == term.ExitRefused) {
		deleted, _ := c.DeletedBackups(ctx) // only operators may ask
		for _, d := range deleted {
			if len(typed) >= least && strings.HasPrefix(d.ID, typed) && d.Status != "deleting" {
				a.Err.Say("note: the backup was deleted, but is still in its store; to get it back, type: lockstep volume backup undelete " + d.ID)
			}
		}
	}
	return b, err
}

func printDeletedBackups(w *term.Screen, backups []client.DeletedBackup) {
	if len(backups) == 0 {
		w.Say("No deleted backup is retained.")
		return
	}
	t := term.Table{Header: []string{"ID", "VOLUME", "PROJECT", "SCHEDULE", "STORE", "STATUS", "DATA OF", "DELETED"}}
	for _, b := range backups {
		t.Add(b.ID, cmp.Or(b.VolumeName, b.VolumeID), b.Project, b.Schedule, b.Store, b.Status, term.Clock(b.DataAt), term.Clock(b.DeletedAt))
	}
	term.PrintWithErrors(w, t, backups, func(b client.DeletedBackup) (string, string) { return b.ID, b.Problem })
}
