package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// storeRestore is one run of 'volume backup store restore'.
type storeRestore struct {
	*jobWatch

	store, cluster string
	backups        []string // named by the operator
	plan           bool
}

// lostVolume is a volume to restore, with the entry of its chosen backup. The ID is empty if all were skipped.
type lostVolume struct {
	client.CatalogEntry

	Skipped client.SkippedBackups `json:"skipped,omitzero"`

	candidates []client.CatalogEntry // the newest first
	failure    error
}

func (v *lostVolume) label() string { return cmp.Or(v.VolumeName, v.VolumeID) }

func storeRestoreCommand(a *term.App) *cobra.Command {
	r := &storeRestore{}
	cmd := catalogCommand(a, &cobra.Command{
		Use: "restore STORE CLUSTER", Short: "Restore the volumes of a lost deployment", Args: term.Arguments("STORE", "CLUSTER"),
		Long: `Restore the newest backup of each volume that only the store knows, and wait for the result.
That includes volumes which were deleted after their backup. Each becomes a new volume in
CLUSTER, with its original name, project and type. Import the store and create the volume
types first. Repeating the command restores no backup twice.

With --backup, it restores just that backup for its project, even if the volume still exists.

A damaged backup is skipped in favour of an older one, and the exit code is then 4.`,
		Example: "  lockstep volume backup store restore vault prod@ceph --dry-run\n" +
			"  lockstep volume backup store restore vault prod@ceph",
	}, func(ctx context.Context, w *jobWatch, args []string) error {
		r.jobWatch = w
		r.store = args[0]
		r.cluster = args[1]
		return r.run(ctx)
	})
	cmd.Flags().BoolVar(&r.plan, "dry-run", false, "only check and list the volumes and their backups")
	cmd.Flags().StringSliceVar(&r.backups, "backup", nil, "restore only these backups, by `ID`")
	return cmd
}

func (r *storeRestore) run(ctx context.Context) error {
	catalog, err := r.Catalog(ctx, r.store)
	if err != nil {
		return err
	}
	volumes := lostVolumes(catalog)
	unreadable := unreadableEntries(catalog) // any of them may be the newest backup of a volume
	if len(r.backups) > 0 {
		volumes, unreadable = volumesOfBackups(catalog, r.backups)
	}

	r.chooseBackups(ctx, volumes)
	if !r.plan {
		r.restoreVolumes(ctx, volumes)
	}
	shown := r.app.Show(volumes, func(s *term.Screen) { printLostVolumes(s, volumes) })
	if err := errors.Join(shown, unreadable, cmp.Or(restoreFailures(volumes), ctx.Err())); err != nil {
		return err
	}
	hasSkipped := slices.ContainsFunc(volumes, func(v *lostVolume) bool { return v.Skipped.Count > 0 })
	if hasSkipped && !r.plan {
		return term.Exit(term.ExitPartly, errors.New("the restore is incomplete: repair the skipped backups, and name them with --backup"))
	}
	return nil
}

// lostVolumes returns the volumes of a catalog that the deployment lacks.
func lostVolumes(catalog []client.CatalogEntry) []*lostVolume {
	entries := slices.DeleteFunc(parentsFirst(catalog), func(e client.CatalogEntry) bool { return e.VolumeExists })
	volumes := []*lostVolume{}
	byID := map[string]*lostVolume{}
	for _, e := range slices.Backward(entries) {
		v := byID[e.VolumeID]
		if v == nil {
			v = &lostVolume{}
			byID[e.VolumeID] = v
			volumes = append(volumes, v)
		}
		v.candidates = append(v.candidates, e)
	}
	for _, v := range volumes {
		fsm.SortNewestFirst(v.candidates, func(e *client.CatalogEntry) (fsm.LogPosition, fsm.Time) {
			return fsm.LogPosition(e.Position), fsm.TimeOf(e.DataAt)
		})
	}
	return volumes
}

// volumesOfBackups returns a volume for each readable entry with one of the ids, and an error that names the other ids.
func volumesOfBackups(catalog []client.CatalogEntry, ids []string) (volumes []*lostVolume, missing error) {
	volumes = []*lostVolume{}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		i := slices.IndexFunc(catalog, func(e client.CatalogEntry) bool { return e.ID == id && e.Error == "" })
		if i < 0 {
			missing = errors.Join(missing, fmt.Errorf("the store's catalog has no readable entry with the ID %q", id))
			continue
		}
		volumes = append(volumes, &lostVolume{candidates: catalog[i : i+1]})
	}
	return volumes, missing
}

func (r *storeRestore) chooseBackups(ctx context.Context, volumes []*lostVolume) {
	done := r.app.IfSlow("checking the backups of " + explain.Count(len(volumes), "volume"))
	defer done()
	var group errgroup.Group
	group.SetLimit(rescuesAtOnce)
	for _, v := range volumes {
		group.Go(func() error {
			v.failure = r.chooseBackup(ctx, v)
			return nil
		})
	}
	_ = group.Wait() // the errors are in the volumes
}

// chooseBackup takes the newest candidate that is already restored or passes the check. If the check itself fails,
// it returns the error and does not fall back to an older backup.
func (r *storeRestore) chooseBackup(ctx context.Context, v *lostVolume) error {
	for _, e := range v.candidates {
		v.CatalogEntry = e
		if e.RestoredID != "" {
			return nil
		}

		check, err := r.CheckCatalogEntry(ctx, r.store, e.ID, r.cluster)
		if err != nil {
			return err
		}
		isOverruled := check.Unconfirmed && slices.Contains(r.backups, e.ID)
		if check.Fault == "" || isOverruled {
			return nil
		}

		if v.Skipped.Count == 0 {
			v.Skipped = client.SkippedBackups{ID: e.ID, DataAt: e.DataAt, Reason: check.Fault}
		}
		v.Skipped.Count++
	}

	// Every candidate was skipped, so the volume has no backup to restore.
	v.ID = ""
	v.DataAt = time.Time{}
	return nil
}

// restoreVolumes starts all restores, and then waits for them. One that fails does not stop the others.
func (r *storeRestore) restoreVolumes(ctx context.Context, volumes []*lostVolume) {
	for _, v := range volumes {
		hasBackup := v.failure == nil && v.ID != ""
		if hasBackup && v.RestoredID == "" && ctx.Err() == nil {
			v.RestoredID, v.failure = r.RestoreCatalogEntry(ctx, r.store, v.ID, r.cluster)
		}
	}
	for _, v := range volumes {
		if v.RestoredID != "" && ctx.Err() == nil {
			_, v.failure = r.restored(ctx, v.RestoredID)
		}
	}
}

func restoreFailures(volumes []*lostVolume) error {
	var failures []error
	var nextStep error
	for _, v := range volumes {
		if v.failure == nil {
			continue
		}
		failures = append(failures, fmt.Errorf("volume %s: %w", v.label(), v.failure))
		if v.RestoredID != "" {
			nextStep = errors.New(afterFailedRestore)
		}
	}
	return errors.Join(append(failures, nextStep)...)
}

func printLostVolumes(w *term.Screen, volumes []*lostVolume) {
	if len(volumes) == 0 {
		w.Say("No volume to restore.")
		return
	}
	t := term.Table{Header: []string{"VOLUME", "PROJECT", "BACKUP", "DATA OF", "NEW VOLUME"}}
	for _, v := range volumes {
		t.Add(v.label(), v.ProjectID, cmp.Or(v.ID, "none restorable"), term.Clock(v.DataAt), v.RestoredID)
	}
	w.Table(t)
	for _, v := range volumes {
		if v.Skipped.Count > 0 {
			w.Say(describeSkipped(v.label(), v.Skipped))
		}
		for _, e := range v.candidates {
			if e.RestoredID != "" && e.ID != v.ID {
				w.Say(fmt.Sprintf("%s: the older backup %s is already restored as volume %s", v.label(), e.ID, e.RestoredID))
			}
		}
	}
}
