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
		Example: "  lockstep volume backup store import vault --dry-run\n  lockstep volume backup store import vault",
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

	cmd.Flags().BoolVar(&plan, "dry-run", false, "only list the backups in the store")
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

// importEntries imports the entries that need it, and updates their statuses in place. One backup that fails does
// not stop the others.
func importEntries(ctx context.Context, w *jobWatch, store string, entries []client.CatalogEntry) error {
	// Start all imports first, and then wait for each.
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
