package storage

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func deletedCommand(a *term.App) *cobra.Command {
	return term.Parent("deleted", "List and purge deleted volumes", deletedListCommand(a), deletedPurgeCommand(a))
}

func deletedListCommand(a *term.App) *cobra.Command {
	var project string
	cmd := &cobra.Command{
		Use: "list", Short: "List the deleted volumes that can be restored, and their size", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			all, err := c.DeletedVolumes(ctx, project)
			if err != nil {
				return err
			}
			slices.SortStableFunc(all.Volumes, func(a, b client.DeletedVolume) int { return b.DeletedAt.Compare(a.DeletedAt) })
			return a.Show(all, func(w *term.Screen) { printDeleted(w, all) })
		}),
	}
	cmd.Flags().StringVar(&project, "owner", "", "only the volumes of the project with this id")
	return a.MayBeStale(cmd)
}

func printDeleted(w *term.Screen, all client.DeletedVolumes) {
	if len(all.Volumes) == 0 {
		w.Say("No deleted volume is retained. 'lockstep volume retention show' says which would be.")
		return
	}

	t := term.Table{Header: []string{"ID", "NAME", "PROJECT", "SIZE", "SNAPSHOTS", "STATE", "DELETED", "EXPIRES"}}
	for _, v := range all.Volumes {
		expires := "never"
		if !v.ExpiresAt.IsZero() {
			expires = term.Clock(v.ExpiresAt)
		}
		t.Add(v.ID, v.Name, v.Project, fmt.Sprintf("%d GiB", v.Size), strconv.Itoa(v.Snapshots), v.State,
			term.Clock(v.DeletedAt), expires)
	}
	w.Table(t)

	w.Blank()
	for _, v := range all.Volumes {
		if v.Reason != "" {
			w.Say(fmt.Sprintf("volume %s: %s", v.ID, v.Reason))
		}
	}
	w.Say(fmt.Sprintf("Total: %d GiB in %s, plus snapshots and replicas.", all.TotalSize, explain.Count(all.TotalCount, "volume")))
}

// findDeleted finds a retained volume by its id, or else by its name, or else by the start of its id.
// An empty project stands for all.
func findDeleted(ctx context.Context, c *client.Client, project, typed string) (client.DeletedVolume, error) {
	all, err := c.DeletedVolumes(ctx, project)
	if err != nil {
		return client.DeletedVolume{}, err
	}

	var ids, named []string
	for _, v := range all.Volumes {
		ids = append(ids, v.ID)
		if v.Name == typed && uuid.Validate(typed) != nil { // a tenant's name must not pass for an id
			named = append(named, v.ID)
		}
	}

	var id string
	switch len(named) {
	case 0:
		id, err = term.FullID("deleted volume", typed, term.ToChange, ids)
	case 1:
		id = named[0]
	default:
		err = term.Usage("%d deleted volumes have the name %q: use an id: %s", len(named), typed, strings.Join(named, ", "))
	}
	if err != nil {
		return client.DeletedVolume{}, err
	}

	if i := slices.Index(ids, id); i >= 0 {
		return all.Volumes[i], nil
	}
	err = fmt.Errorf("no deleted volume has the id or name %q: 'lockstep volume deleted list' shows all", typed)
	return client.DeletedVolume{}, term.Exit(term.ExitRefused, err)
}

// findRetained finds a deleted volume that can be restored, so that a note can mention it. It finds nothing unless
// the output is a table. It ignores errors, because only operators may ask.
func findRetained(ctx context.Context, a *term.App, c *client.Client, project, typed string) (client.DeletedVolume, bool) {
	if a.Output != term.FormatTable {
		return client.DeletedVolume{}, false
	}
	v, err := findDeleted(ctx, c, project, typed)
	return v, err == nil && v.State == "retained"
}

// noteRetained says if a deleted volume can be restored.
func noteRetained(ctx context.Context, a *term.App, c *client.Client, project, typed string) {
	if v, ok := findRetained(ctx, a, c, project, typed); ok {
		sayHowToUndelete(a, v)
	}
}

func sayHowToUndelete(a *term.App, v client.DeletedVolume) {
	until := "it is purged"
	if !v.ExpiresAt.IsZero() {
		until = term.Clock(v.ExpiresAt)
	}
	a.Err.Say("note: the data of the deleted volume is retained until " + until)
	a.Err.Line("hint: to restore it, type: lockstep volume undelete " + v.ID)
}

func undeleteCommand(a *term.App) *cobra.Command {
	return a.TakesReason(&cobra.Command{
		Use: "undelete DELETED", Short: "Give a deleted volume back to its owner, by id or name", Args: term.Arguments("DELETED"),
		Long: "Give a deleted volume back to its owner, with the same id, data and snapshots, even beyond the quota.\n" +
			"A volume that was deleted with its group brings back the whole group.",
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			v, err := findDeleted(ctx, c, "", args[0])
			if err != nil {
				return err
			}
			if err := c.RestoreDeletedVolume(ctx, v.ID); err != nil {
				return err
			}
			warnOfDuplicateName(ctx, a, c, v)
			if v.Group != "" {
				return a.Done("restored %s and the rest of group %s to project %s", v.ID, v.Group, v.Project)
			}
			return a.Done("restored %s to project %s", v.ID, v.Project)
		}),
	})
}

// warnOfDuplicateName warns if another volume of the project has the name of a restored one. The restore
// has succeeded by then, so a failed search is no error.
func warnOfDuplicateName(ctx context.Context, a *term.App, c *client.Client, restored client.DeletedVolume) {
	if restored.Name == "" {
		return
	}
	for v, err := range c.VolumesOfAllProjects(ctx, client.VolumeFilter{Name: restored.Name}) {
		if err == nil && v.ID != restored.ID && v.Project == restored.Project && v.Name == restored.Name {
			a.Err.Say(fmt.Sprintf("warning: project %s already has a volume named %q: %s", v.Project, v.Name, v.ID))
			a.Err.Say("hint: to tell them apart, type: lockstep volume rename " + restored.ID + " NAME")
			return
		}
	}
}

func deletedPurgeCommand(a *term.App) *cobra.Command {
	return delayableRemoval{
		kind: fsm.ChangePurgeVolume, action: "purging a volume",
		warning: "This destroys the data, snapshots and replicas of the deleted volume %s. It cannot be undone.",
		remove: func(ctx context.Context, c *client.Client, typed string) (id, done string, err error) {
			v, err := findDeleted(ctx, c, "", typed)
			if err != nil {
				return "", "", err
			}
			return v.ID, "purging " + v.ID + "; 'lockstep volume deleted list' shows it until its data is gone", c.PurgeDeletedVolume(ctx, v.ID)
		},
	}.complete(a, &cobra.Command{
		Use: "purge DELETED", Short: "Destroy the data of a deleted volume now, by id or name", Args: term.Arguments("DELETED"),
	})
}

// findLiveOrDeleted returns the id of a volume, which may be a retained one if its whole id is typed.
func findLiveOrDeleted(ctx context.Context, c *client.Client, typed string) (string, error) {
	if uuid.Validate(typed) == nil {
		return typed, nil
	}
	v, err := findVolume(ctx, c, typed, term.ToChange)
	return v.ID, err
}
