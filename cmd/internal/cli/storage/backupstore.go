package storage

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func backupStoreCommand(a *term.App) *cobra.Command {
	return term.Parent("store", "Check backup stores, and recover from a store alone",
		storeListCommand(a), storeImportCommand(a), storeRestoreCommand(a), storeAdoptCommand(a), storeResetCommand(a))
}

func storeListCommand(a *term.App) *cobra.Command {
	return a.MayBeStale(&cobra.Command{
		Use: "list", Short: "List the backup stores, and why one is unavailable", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			stores, err := c.BackupStores(ctx)
			if err != nil {
				return err
			}
			return a.Show(stores, func(w *term.Screen) { printStores(w, stores) })
		}),
	})
}

func printStores(w *term.Screen, stores []client.BackupStore) {
	if len(stores) == 0 {
		w.Say("No member has a backup store. Set volume_backups.stores in the configuration of the nodes.")
		return
	}

	t := term.Table{Header: []string{"STORE", "STATUS", "SITE", "FOR", "BACKUPS", "OWNER", "LOCATION"}}
	var notes []string
	for _, s := range stores {
		t.Add(s.Name, storeStatus(s), s.SiteLabel(s.Site), strings.Join(s.SiteLabels(s.For), ","), storeBackups(s), storeOwner(s), s.Location)
		if s.UncheckedBackups > 0 {
			notes = append(notes, fmt.Sprintf("%s has %s that the nodes have not checked yet. They do that automatically.",
				s.Name, explain.Count(s.UncheckedBackups, "backup")))
		}
		for _, outage := range s.Outages {
			notes = append(notes, fmt.Sprintf("%s on %s, since %s: %s",
				s.Name, outage.Member, term.Clock(outage.Since), outage.Error))
		}
		if remedy := advice.StoreRemedy(s); remedy != "" {
			notes = append(notes, remedy)
		}
		if s.SameSiteBackups > 0 {
			notes = append(notes, fmt.Sprintf("%s has %s of volumes at its own site: losing %s would lose both.",
				s.Name, explain.Count(s.SameSiteBackups, "backup"), s.SitePhrase(s.Site)))
		}
	}

	w.Table(t)
	if len(notes) > 0 {
		w.Blank()
	}
	for _, note := range notes {
		w.Say(note)
	}
}

// storeBackups returns the number of backups for the table. It never shows a store as empty if its backups are only
// unchecked or not imported yet.
func storeBackups(s client.BackupStore) string {
	switch {
	case s.UncheckedBackups > 0 && s.Backups > 0:
		return fmt.Sprintf("%d, and %d unchecked", s.Backups, s.UncheckedBackups)
	case s.UncheckedBackups > 0:
		return fmt.Sprintf("%d unchecked", s.UncheckedBackups)
	case s.Foreign && s.Backups == 0:
		return "none imported"
	default:
		return strconv.Itoa(s.Backups)
	}
}

func storeOwner(s client.BackupStore) string {
	switch {
	case s.Foreign:
		return s.Owner + " (foreign)"
	case s.Owner != "":
		return s.Owner
	case s.UncheckedBackups > 0 || storeStatus(s) != "available":
		return "not read yet"
	case s.Backups == 0:
		return "none yet" // the first backup writes the marker
	default:
		return "no marker"
	}
}

func storeStatus(s client.BackupStore) string {
	switch {
	case len(s.Outages) > 0:
		return "unavailable"
	case s.Location == "": // no member has reported it yet
		return "unknown"
	default:
		return "available"
	}
}

func storeAdoptCommand(a *term.App) *cobra.Command {
	return withStoreConsent(a, &cobra.Command{
		Use: "adopt STORE", Short: "Allow deletions in the store of another deployment",
		Long: `Allow the deletion of backups that were imported from the store of another deployment.
Adopt a store only if that deployment is gone. Imports, restores and new backups need no
adoption.`,
		RunE: a.Changing("adopted %s", (*client.Client).AdoptBackupStore),
	}, "adopting a backup store", "Deleting a backup will then destroy data that the other deployment may still need.")
}

func storeResetCommand(a *term.App) *cobra.Command {
	return withStoreConsent(a, &cobra.Command{
		Use: "reset STORE", Short: "Accept a store that was replaced",
		Long: `Forget the identity of a store, after you have replaced it by an empty or another one.
This deletes nothing. Its backups are in doubt until a check has found them, and schedules
make new ones at once. To drop the records of backups that the new store lacks, use
'lockstep volume backup forget'.`,
		RunE: a.Changing("reset %s: nothing was deleted, but its backups count as restorable only after the nodes have "+
			"found them there again; to follow that, type: lockstep volume backup store list", (*client.Client).ResetBackupStore),
	}, "resetting a backup store", "If the store is merely not mounted, new backups will go to the nodes' own disks.")
}

// withStoreConsent completes a command that asks for confirmation before it changes a store.
func withStoreConsent(a *term.App, cmd *cobra.Command, action, warning string) *cobra.Command {
	var consent term.Consent
	cmd.Args = term.Arguments("STORE")
	cmd.PreRunE = func(_ *cobra.Command, args []string) error { return a.Confirm(consent, args[0], action, warning) }
	consent.Register(cmd)
	return a.TakesReason(cmd)
}

// listedBackup is a row of the list of backups. Only operators see stores.
type listedBackup struct {
	client.VolumeBackup
	client.Naming

	VolumeName string `json:"volume_name"`
	Store      string `json:"store,omitempty"`
	Site       string `json:"site,omitempty"`
}

// withPlacements adds what Cinder's list of backups omits, as far as the user may see it.
func withPlacements(ctx context.Context, c *client.Client, backups []client.VolumeBackup) ([]listedBackup, error) {
	placements, err := c.BackupPlacements(ctx)
	isHidden := hidesClusters(err) // from a user
	if err != nil && !isHidden {
		return nil, err
	}
	byBackup := map[string]client.BackupPlacement{}
	for _, p := range placements {
		byBackup[p.ID] = p
	}
	volumeNames := map[string]string{}
	if isHidden {
		volumes, _ := term.Collect(c.Volumes(ctx)) // the backups are listed without the names
		for _, v := range volumes {
			volumeNames[v.ID] = v.Name
		}
	}

	rows := make([]listedBackup, len(backups))
	for i, b := range backups {
		p := byBackup[b.ID]
		name := cmp.Or(p.VolumeName, volumeNames[b.VolumeID])
		rows[i] = listedBackup{VolumeBackup: b, VolumeName: name, Store: p.Store, Site: p.Site, Naming: p.Naming}
	}
	return rows, nil
}

// withStoreLocation adds the store's location to the failure of a backup, if the user may see stores.
func withStoreLocation(ctx context.Context, c *client.Client, backup string, failure error) error {
	chain, _ := c.BackupChain(ctx, backup)
	if chain.Location == "" {
		return failure
	}
	return fmt.Errorf("%w\nits store is %s at %s; to check the stores, type: lockstep volume backup store list",
		failure, chain.Store, chain.Location)
}
