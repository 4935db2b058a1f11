package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// catalogCommand completes a command that works through a store's catalog. It always waits, because
// only the end of its jobs tells whether the store has the data.
func catalogCommand(a *term.App, cmd *cobra.Command, run func(context.Context, *jobWatch, []string) error) *cobra.Command {
	cmd.RunE = (&jobWatch{app: a, wait: true}).commandRunner(run)
	return a.TakesReason(cmd)
}

func storeImportCommand(a *term.App) *cobra.Command {
	var plan bool
	cmd := catalogCommand(a, &cobra.Command{
		Use: "import STORE", Short: "Rebuild the list of backups from a store", Args: term.Arguments("STORE"),
		Long: `Import every backup in the store's catalog that this deployment does not know, and wait for
the result. Each backup keeps its ID and its project. The store is only read. Repeating the
command retries the backups that have failed.`,
		Example: "  lockstep volume backup store import vault --plan\n  lockstep volume backup store import vault",
	}, func(ctx context.Context, w *jobWatch, args []string) error {
		catalog, err := w.Catalog(ctx, args[0])
		if err != nil {
			return err
		}
		entries := parentsFirst(catalog)
		if !plan {
			err = importEntries(ctx, w, args[0], entries)
		}
		shown := a.Show(entries, func(s *term.Screen) { printCatalog(s, entries) })
		return errors.Join(shown, unreadableEntries(catalog), err)
	})
	cmd.Flags().BoolVar(&plan, "plan", false, "only list the backups in the store")
	return cmd
}

// parentsFirst returns the readable entries, the oldest first, and each after its parent. The backup of
// an old snapshot can have a parent with newer data.
func parentsFirst(catalog []client.CatalogEntry) []client.CatalogEntry {
	pending := map[string]client.CatalogEntry{}
	for _, e := range catalog {
		if e.Error == "" {
			pending[e.ID] = e
		}
	}
	ordered := []client.CatalogEntry{}
	var addChain func(id string)
	addChain = func(id string) {
		if e, isPending := pending[id]; isPending {
			delete(pending, id) // before the parent, so that even a cycle ends
			addChain(e.ParentID)
			ordered = append(ordered, e)
		}
	}
	byAge := func(x, y client.CatalogEntry) int { return x.DataAt.Compare(y.DataAt) }
	for _, e := range slices.SortedStableFunc(slices.Values(catalog), byAge) {
		addChain(e.ID)
	}
	return ordered
}

func unreadableEntries(catalog []client.CatalogEntry) error {
	var failures []error
	for _, e := range catalog {
		if e.Error != "" {
			failures = append(failures, fmt.Errorf("backup %s was skipped: %s", e.ID, e.Error))
		}
	}
	return errors.Join(failures...)
}

// importEntries notes the new statuses in the list. One backup that fails does not stop the others.
func importEntries(ctx context.Context, w *jobWatch, store string, entries []client.CatalogEntry) error {
	failures := make([]error, len(entries))
	for i, e := range entries {
		if !e.NeedsImport || ctx.Err() != nil {
			continue
		}
		if err := w.ImportCatalogEntry(ctx, store, e.ID); err != nil {
			failures[i] = fmt.Errorf("backup %s: %w", e.ID, err)
		} else {
			entries[i].Status = "creating"
		}
	}
	for i, e := range entries {
		if e.Status == "creating" && ctx.Err() == nil {
			b, err := w.backup(ctx, e.ID, "creating")
			failures[i] = err
			entries[i].Status = cmp.Or(b.Status, e.Status)
			entries[i].NeedsImport = err != nil
		}
	}
	return cmp.Or(errors.Join(failures...), ctx.Err())
}

func printCatalog(w *term.Screen, entries []client.CatalogEntry) {
	if len(entries) == 0 {
		w.Say("The store's catalog has no backups.")
		return
	}
	t := term.Table{Header: []string{"BACKUP", "STATUS", "DATA OF", "VOLUME", "TYPE", "PROJECT"}}
	for _, e := range entries {
		status := cmp.Or(e.Status, "not imported")
		t.Add(e.ID, status, term.Clock(e.DataAt), cmp.Or(e.VolumeName, e.VolumeID), e.VolumeType, e.ProjectID)
	}
	w.Table(t)
}

func storeRestoreCommand(a *term.App) *cobra.Command {
	var plan bool
	var backups []string
	cmd := catalogCommand(a, &cobra.Command{
		Use: "restore STORE CLUSTER", Short: "Restore the volumes of a lost deployment", Args: term.Arguments("STORE", "CLUSTER"),
		Long: `Restore the newest backup of each volume that only the store knows, and wait for the result.
That includes volumes which were deleted after their backup. Each becomes a new volume in
CLUSTER, with its original name, project and type. Import the store and create the volume
types first. Repeating the command creates no duplicates.`,
		Example: "  lockstep volume backup store restore vault prod@ceph --plan\n" +
			"  lockstep volume backup store restore vault prod@ceph",
	}, func(ctx context.Context, w *jobWatch, args []string) error {
		catalog, err := w.Catalog(ctx, args[0])
		if err != nil {
			return err
		}
		chosen := newestOfLostVolumes(catalog)
		skipped := unreadableEntries(catalog) // any of them may be the newest backup of a volume
		if len(backups) > 0 {
			chosen, skipped = entriesByID(catalog, backups)
		}
		if !plan {
			err = restoreEntries(ctx, w, args[0], args[1], chosen)
		}
		shown := a.Show(chosen, func(s *term.Screen) { printRestoredEntries(s, chosen) })
		return errors.Join(shown, skipped, err)
	})
	cmd.Flags().BoolVar(&plan, "plan", false, "only list the volumes and their backups")
	cmd.Flags().StringSliceVar(&backups, "backup", nil, "restore only these backups, by `ID`")
	return cmd
}

// newestOfLostVolumes returns the newest entry of each volume that the deployment lacks. It never
// substitutes an older backup for one that has failed: that is the operator's decision.
func newestOfLostVolumes(catalog []client.CatalogEntry) []client.CatalogEntry {
	entries := parentsFirst(catalog)
	newest := map[string]client.CatalogEntry{}
	for _, e := range entries {
		if !e.DataAt.Before(newest[e.VolumeID].DataAt) {
			newest[e.VolumeID] = e
		}
	}
	return slices.DeleteFunc(entries, func(e client.CatalogEntry) bool {
		return e.VolumeExists || e.ID != newest[e.VolumeID].ID
	})
}

// entriesByID returns the readable entries with some ids, and an error that names the other ids.
func entriesByID(catalog []client.CatalogEntry, ids []string) (found []client.CatalogEntry, missing error) {
	found = slices.DeleteFunc(parentsFirst(catalog), func(e client.CatalogEntry) bool { return !slices.Contains(ids, e.ID) })
	for _, id := range ids {
		if !slices.ContainsFunc(found, func(e client.CatalogEntry) bool { return e.ID == id }) {
			missing = errors.Join(missing, fmt.Errorf("the store's catalog has no readable entry with the ID %q", id))
		}
	}
	return found, missing
}

// restoreEntries notes the new volumes in the list. One volume that fails does not stop the others.
func restoreEntries(ctx context.Context, w *jobWatch, store, cluster string, entries []client.CatalogEntry) error {
	failures := make([]error, len(entries))
	for i, e := range entries {
		if e.RestoredID == "" && ctx.Err() == nil {
			entries[i].RestoredID, failures[i] = w.RestoreCatalogEntry(ctx, store, e.ID, cluster)
		}
	}
	for i, e := range entries {
		if e.RestoredID != "" && ctx.Err() == nil {
			_, failures[i] = w.restored(ctx, e.RestoredID)
		}
		if failures[i] != nil {
			failures[i] = fmt.Errorf("volume %s: %w", cmp.Or(e.VolumeName, e.VolumeID), failures[i])
		}
	}
	if err := errors.Join(failures...); err != nil {
		return errors.Join(err, errors.New("fix the cause and repeat this command, or choose an older backup with --backup"))
	}
	return ctx.Err()
}

func printRestoredEntries(w *term.Screen, entries []client.CatalogEntry) {
	if len(entries) == 0 {
		w.Say("No volume to restore.")
		return
	}
	t := term.Table{Header: []string{"VOLUME", "PROJECT", "BACKUP", "DATA OF", "NEW VOLUME"}}
	for _, e := range entries {
		t.Add(cmp.Or(e.VolumeName, e.VolumeID), e.ProjectID, e.ID, term.Clock(e.DataAt), e.RestoredID)
	}
	w.Table(t)
}
