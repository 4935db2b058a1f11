package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

func backupCommand(a *term.App) *cobra.Command {
	return term.Parent("backup", "Back up and restore volumes",
		backupCreateCommand(a), backupListCommand(a), backupRestoreCommand(a), backupDeleteCommand(a), backupRescueCommand(a),
		a.MayBeStale(&cobra.Command{
			Use: "show BACKUP", Short: "Show a backup, and why it is in error", Args: term.Arguments("BACKUP"),
			RunE: a.Reading(func(ctx context.Context, c *client.Client, args []string) error {
				b, err := findBackupToUse(ctx, a, c, args[0], term.ToRead)
				if err != nil {
					return err
				}
				return showBackup(ctx, a, c, b)
			}),
		}),
		backupScheduleCommand(a),
		backupForgetCommand(a), backupUndeleteCommand(a), deletedBackupCommand(a),
		backupStoreCommand(a),
	)
}

func backupForgetCommand(a *term.App) *cobra.Command {
	return delayableRemoval{
		kind: fsm.ChangeForgetBackup, action: "forgetting a backup",
		warning: "This forgets the backup %s. Its store keeps the data, but Lockstep can no longer restore them.",
		remove: func(ctx context.Context, c *client.Client, typed string) (id, done string, err error) {
			id, err = findBackupToForget(ctx, c, typed)
			if err != nil {
				return "", "", err
			}
			return id, "removed " + typed, c.ForgetVolumeBackup(ctx, id)
		},
	}.complete(a, &cobra.Command{Use: "forget BACKUP", Short: "Forget a backup whose store will not come back", Args: term.Arguments("BACKUP")})
}

// findBackupToForget also takes the id of a deleted backup, or of one in another project. A name
// counts only in the user's own project, because tenants choose names.
func findBackupToForget(ctx context.Context, c *client.Client, typed string) (string, error) {
	if uuid.Validate(typed) == nil {
		return typed, nil
	}
	own, notOwn := findBackup(ctx, c, typed, term.ToChange)
	if term.ExitCode(notOwn) != term.ExitRefused {
		return own.ID, notOwn
	}

	// Not every user may read these lists. The refusal then asks for the whole id.
	live, _ := term.Collect(c.VolumeBackups(ctx, client.VolumeBackupFilter{AllProjects: true}))
	deleted, _ := c.DeletedBackups(ctx)
	var ids []string
	for _, b := range live {
		ids = append(ids, b.ID)
	}
	for _, b := range deleted {
		ids = append(ids, b.ID)
	}
	id, err := term.FullID("volume backup", typed, term.ToChange, ids)
	if err == nil && !slices.Contains(ids, id) {
		return "", notOwn
	}
	return id, err
}

func backupCreateCommand(a *term.App) *cobra.Command {
	var r client.VolumeBackupRequest
	cmd := jobCommand(a, &cobra.Command{
		Use: "create VOLUME", Short: "Back up a volume, by id or name", Args: term.Arguments("VOLUME"),
		Example: "  lockstep volume backup create db --name monday --wait\n  lockstep volume backup create db --incremental --force",
	}, func(ctx context.Context, w *jobWatch, args []string) error {
		v, err := findVolume(ctx, w.Client, args[0], term.ToChange)
		if err != nil {
			return err
		}
		r.VolumeID = v.ID
		if r.SnapshotID != "" {
			sn, err := find(ctx, "volume snapshot", r.SnapshotID, term.ToChange, w.Snapshot, w.Snapshots(ctx), func(s client.Snapshot) (string, string) { return s.ID, s.Name })
			if err != nil {
				return err
			}
			r.SnapshotID = sn.ID
		}

		id, err := w.CreateVolumeBackup(ctx, r)
		if err != nil {
			return err
		}
		b, err := w.backup(ctx, id, "creating")
		if err != nil {
			return withStoreLocation(ctx, w.Client, id, err)
		}
		return showBackup(ctx, a, w.Client, b)
	})

	flags := cmd.Flags()
	flags.StringVar(&r.Name, "name", "", "display name")
	flags.StringVar(&r.SnapshotID, "snapshot", "", "back up this snapshot of the volume, by id or name")
	flags.BoolVar(&r.Incremental, "incremental", false, "store only what differs from the newest backup")
	flags.BoolVar(&r.Force, "force", false, "allow a volume in use; the backup is like a disk after a crash")
	return cmd
}

func backupRestoreCommand(a *term.App) *cobra.Command {
	var into client.VolumeRestore
	var ok term.Consent
	var volumeType string
	cmd := jobCommand(a, &cobra.Command{
		Use: "restore BACKUP", Short: "Restore a backup into a new volume, or over another", Args: term.Arguments("BACKUP"),
		Example: "  lockstep volume backup restore monday --name db-monday --wait\n  lockstep volume backup restore monday --over db --wait",
		PreRunE: func(*cobra.Command, []string) error {
			if into.VolumeID == "" {
				return nil
			}
			return a.Confirm(ok, into.VolumeID, "overwriting a volume", fmt.Sprintf("This overwrites the data of the volume %s.", into.VolumeID))
		},
	}, func(ctx context.Context, w *jobWatch, args []string) error {
		id, err := beginRestore(ctx, a, w.Client, args[0], volumeType, into)
		if err != nil {
			return err
		}

		v, err := w.restored(ctx, id)
		if err == nil && v.Status == "available" {
			err = checkOverwritten(ctx, w.Client, id)
		}
		if err != nil {
			return err
		}

		if into.VolumeID == "" {
			warnUnreplicated(ctx, a, w.Client, v)
		}
		return a.Show(v, func(s *term.Screen) { printVolume(s, v, "") })
	})

	cmd.Flags().StringVar(&into.Name, "name", "", "name of the new volume (default: that of the original)")
	cmd.Flags().StringVar(&into.VolumeID, "over", "", "overwrite this volume, by id or name")
	cmd.Flags().StringVar(&volumeType, "type", "", "type of the new volume")
	cmd.MarkFlagsMutuallyExclusive("type", "over")
	cmd.MarkFlagsMutuallyExclusive("name", "over")
	ok.Register(cmd)
	return cmd
}

// checkOverwritten returns an error if a restore has failed before its first write, which leaves no error status.
func checkOverwritten(ctx context.Context, c *client.Client, volume string) error {
	problem, err := problemOf(ctx, c, volume)
	if err != nil || problem.Reason == "" {
		return err
	}
	return fmt.Errorf("volume %s is unchanged: %s", volume, problem.Reason)
}

// beginRestore is [client.Client.RestoreVolume] for names as a person types them.
func beginRestore(ctx context.Context, a *term.App, c *client.Client, backup, volumeType string, into client.VolumeRestore) (volume string, err error) {
	b, err := findBackupToUse(ctx, a, c, backup, term.ToChange)
	if err == nil && into.VolumeID != "" {
		var v client.Volume
		v, err = findVolume(ctx, c, into.VolumeID, term.ToChange)
		into.VolumeID = v.ID
	}
	if err != nil {
		return "", err
	}
	if volumeType != "" { // Cinder's restore knows no type
		v, err := c.CreateVolume(ctx, client.VolumeRequest{Name: into.Name, Size: b.Size, VolumeType: volumeType, BackupID: b.ID})
		return v.ID, err
	}
	return c.RestoreVolume(ctx, b.ID, into)
}

func backupDeleteCommand(a *term.App) *cobra.Command {
	return jobCommand(a, &cobra.Command{
		Use: "delete BACKUP", Short: "Delete a backup, by id or name", Args: term.Arguments("BACKUP"),
	}, func(ctx context.Context, w *jobWatch, args []string) error {
		b, err := findBackup(ctx, w.Client, args[0], term.ToChange)
		if err != nil {
			return err
		}
		if err := w.DeleteVolumeBackup(ctx, b.ID); err != nil {
			return errors.Join(err, obstacleTo(b))
		}
		switch _, err := w.backup(ctx, b.ID, "deleting"); {
		case term.Missing(err):
			noteRetainedBackup(ctx, a, w.Client, b.ID)
			return a.Done("deleted %s", b.ID)
		case err != nil:
			return err
		}
		return a.Done("deleting %s", b.ID)
	})
}

// obstacleTo returns the next step if something is known to prevent the deletion of a backup.
func obstacleTo(b client.VolumeBackup) error {
	switch {
	case b.Needed:
		return fmt.Errorf("delete the newer ones first; to see them, type: lockstep volume backup list --volume %s", b.VolumeID)
	case b.Status != "available" && !inError(b.Status):
		return fmt.Errorf("it is %s; to find the job that you could cancel, type: lockstep volume job list", b.Status)
	}
	return nil
}

func backupListCommand(a *term.App) *cobra.Command {
	var filter client.VolumeBackupFilter
	cmd := &cobra.Command{
		Use: "list", Short: "List the backups, newest first", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			if filter.VolumeID != "" && uuid.Validate(filter.VolumeID) != nil { // an id also finds those of a deleted volume
				v, err := findVolumeToList(ctx, c, filter)
				if err != nil {
					return err
				}
				filter.VolumeID = v.ID
			}

			list, err := term.Collect(c.VolumeBackups(ctx, filter))
			if err != nil {
				return err
			}
			rows, err := withPlacements(ctx, c, list)
			if err != nil {
				return err
			}
			return a.Show(rows, func(w *term.Screen) { printBackups(w, rows) })
		}),
	}

	cmd.Flags().StringVar(&filter.VolumeID, "volume", "", "list only the backups of this volume, by id or name")
	cmd.Flags().BoolVar(&filter.AllProjects, "all-projects", false, "list those of all projects, as an administrator")
	return a.MayBeStale(cmd)
}

func findVolumeToList(ctx context.Context, c *client.Client, filter client.VolumeBackupFilter) (client.Volume, error) {
	if !filter.AllProjects {
		return findVolume(ctx, c, filter.VolumeID, term.ToRead)
	}
	all := c.VolumesOfAllProjects(ctx, client.VolumeFilter{})
	v, err := find(ctx, "volume", filter.VolumeID, term.ToRead, c.Volume, all, volumeIDAndName)
	if errors.Is(err, errNotInProject) {
		const unknown = "no volume of any project has the id or name %q: for a deleted volume, give its full id"
		return v, term.Exit(term.ExitRefused, fmt.Errorf(unknown, filter.VolumeID))
	}
	return v, err
}

func printBackups(w *term.Screen, list []listedBackup) {
	t := term.Table{Header: []string{
		"ID", "NAME", "STATUS", "GIB", "INCREMENTAL", "DATA OF", "VOLUME", "PROJECT", "VOLUME NAME", "STORE", "SITE",
	}}
	for _, b := range list {
		t.Add(b.ID, b.Name, b.Status, strconv.FormatInt(b.Size, 10), term.YesNo(b.Incremental), fmt.Sprintf("%.19s", b.DataAt),
			b.VolumeID, b.Project, b.VolumeName, b.Store, b.SiteLabel(b.Site))
	}
	term.PrintWithErrors(w, t, list, func(b listedBackup) (string, string) { return strconv.Quote(cmp.Or(b.Name, b.ID)), b.FailReason })
}

func showBackup(ctx context.Context, a *term.App, c *client.Client, b client.VolumeBackup) error {
	chain, err := c.BackupChain(ctx, b.ID)
	if err != nil && !hidesClusters(err) { // only operators see stores
		return err
	}

	whole := struct {
		client.VolumeBackup

		Chain client.BackupChain `json:"chain,omitzero"`
	}{b, chain}

	return a.Show(whole, func(w *term.Screen) {
		var t term.Table
		for _, row := range [][2]string{
			{"id", b.ID},
			{"name", b.Name},
			{"status", b.Status},
			{"reason", b.FailReason},
			{"project", b.Project},
			{"volume", b.VolumeID},
			{"snapshot", b.SnapshotID},
			{"size", fmt.Sprintf("%d GiB", b.Size)},
			{"incremental", term.YesNo(b.Incremental)},
			{"has increments", term.YesNo(b.Needed)},
			{"builds on", cmp.Or(chain.Parents...)},
			{"store", chain.Store},
			{"site", chain.SiteLabel(chain.Site)},
			{"location", chain.Location},
			{"container", b.Container},
			{"data of", b.DataAt},
		} {
			if row[1] != "" {
				t.Add(row[:]...)
			}
		}
		w.Table(t)

		if chain.SameSite {
			w.Say(fmt.Sprintf("The backup is stored at its volume's own site: losing %s would lose both.", chain.SitePhrase(chain.Site)))
		}
		if b.Status != "available" {
			printJobs(ctx, w, c, b.ID)
		}
	})
}
