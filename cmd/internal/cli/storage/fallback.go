package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func backupRescueCommand(a *term.App) *cobra.Command {
	var plan bool
	cmd := jobCommand(a, &cobra.Command{
		Use: "rescue CLUSTER", Short: "Restore the volumes that a failover has left behind", Args: term.Arguments("CLUSTER"),
		Long: `Restore the newest reachable backup of each volume that a failover has left behind, or
may have torn in a restore. Each becomes a new volume of the same project and type, at the
active site. No volume is overwritten. Repeating the command retries only those that have
failed, from an older backup if theirs was damaged.`,
		Example: "  lockstep volume backup rescue prod@ceph --plan\n  lockstep volume backup rescue prod@ceph --wait",
	}, func(ctx context.Context, w *jobWatch, args []string) error {
		all, err := w.Fallbacks(ctx, args[0])
		if err != nil {
			return err
		}
		if !plan {
			err = rescueFallbacks(ctx, w, args[0], all)
		}
		return cmp.Or(a.Show(all, func(s *term.Screen) { printFallbacks(s, all) }), err)
	})
	cmd.Flags().BoolVar(&plan, "plan", false, "only list the volumes and their backups")
	return cmd
}

// rescueFallbacks notes the new volumes in the list. One that fails does not stop the others.
func rescueFallbacks(ctx context.Context, w *jobWatch, cluster string, all []client.Fallback) error {
	failures := make([]error, len(all))
	for i, f := range all {
		if f.BackupID != "" && f.RescuedID == "" {
			all[i].RescuedID, failures[i] = w.RescueFallback(ctx, cluster, f)
		}
	}
	for i, f := range all {
		if w.wait && f.RescuedID != "" {
			_, failures[i] = w.restored(ctx, f.RescuedID)
		}
		if failures[i] != nil {
			failures[i] = fmt.Errorf("%s: %w", cmp.Or(f.VolumeName, f.VolumeID), failures[i])
		}
	}
	if err := errors.Join(failures...); err != nil {
		return errors.Join(err, errors.New("delete the failed volumes, and repeat this command: it passes over a damaged backup"))
	}
	return nil
}

func printFallbacks(w *term.Screen, all []client.Fallback) {
	if len(all) == 0 {
		w.Say("No volume was left behind, or the deployment has no backups.")
		w.Say("If the active site is lost, fail over first, and then repeat this command.")
		return
	}
	t := term.Table{Header: []string{"VOLUME", "WAS", "BACKUP", "DATA OF", "NEW VOLUME"}}
	for _, f := range all {
		was := "left behind"
		if f.Torn {
			was = "perhaps torn"
		}
		t.Add(cmp.Or(f.VolumeName, f.VolumeID), was, cmp.Or(f.BackupID, "none within reach"), term.Clock(f.DataAt), f.RescuedID)
	}
	w.Table(t)
}
