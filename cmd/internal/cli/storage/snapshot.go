package storage

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// snapshotCommands returns the commands for snapshots of volumes.
func snapshotCommands(a *term.App) []*cobra.Command {
	return []*cobra.Command{
		snapshotCreateCommand(a),
		snapshotRestoreCommand(a),
		a.MayBeStale(&cobra.Command{
			Use: "list", Short: "List the snapshots, newest first", Args: cobra.NoArgs,
			RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error { return snapshotList(ctx, a, c) }),
		}),
		a.TakesReason(&cobra.Command{
			Use: "delete ID", Short: "Delete a snapshot", Args: term.Arguments("ID"),
			RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
				return snapshotDelete(ctx, a, c, args[0])
			}),
		}),
	}
}

func snapshotCreateCommand(a *term.App) *cobra.Command {
	var name string
	var wait bool
	cmd := &cobra.Command{
		Use: "create VOLUME", Short: "Take a snapshot of a volume, by id or name", Args: term.Arguments("VOLUME"),
		RunE: onVolume(a, func(ctx context.Context, c *client.Client, v client.Volume) error {
			s, err := c.CreateSnapshot(ctx, v.ID, name)
			if err == nil && wait {
				err = term.AwaitStatus(ctx, "snapshot "+s.ID, "creating", "lockstep volume snapshot list", func() (string, error) {
					next, err := c.Snapshot(ctx, s.ID)
					if err == nil {
						s = next
						err = checkEnd(ctx, c, v.ID, s.ID, s.Status)
					}
					return s.Status, err
				})
			}
			if err != nil {
				return err
			}

			return a.Show(s, func(w *term.Screen) { printSnapshots(w, []client.Snapshot{s}) })
		}),
	}

	cmd.Flags().StringVar(&name, "name", "", "display name")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the snapshot is available")
	return a.TakesReason(cmd)
}

func snapshotRestoreCommand(a *term.App) *cobra.Command {
	var name string
	var wait bool
	cmd := &cobra.Command{
		Use: "restore SNAPSHOT", Short: "Restore a snapshot into a new volume, by id or name", Args: term.Arguments("SNAPSHOT"),
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			idAndName := func(s client.Snapshot) (string, string) { return s.ID, s.Name }
			s, err := find(ctx, "volume snapshot", args[0], term.ToChange, c.Snapshot, c.Snapshots(ctx), idAndName)
			if err != nil {
				return err
			}

			v, err := c.CreateVolume(ctx, client.VolumeRequest{Name: name, Size: s.Size, SnapshotID: s.ID})
			if err == nil && wait {
				v, err = awaitVolume(ctx, c, v, "creating")
			}
			if err != nil {
				return err
			}
			return a.Show(v, func(w *term.Screen) { printVolume(w, v, "") })
		}),
	}

	cmd.Flags().StringVar(&name, "name", "", "name of the new volume")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the volume is available")
	return a.TakesReason(cmd)
}

func snapshotDelete(ctx context.Context, a *term.App, c *client.Client, id string) error {
	id, err := term.FindID("snapshot", id, term.ToChange, c.Snapshots(ctx), func(s client.Snapshot) string { return s.ID })
	if err != nil {
		return err
	}
	if err := c.DeleteSnapshot(ctx, id); err != nil {
		return err
	}
	return a.Done("deleting %s", id)
}

func snapshotList(ctx context.Context, a *term.App, c *client.Client) error {
	list, err := term.Collect(c.Snapshots(ctx))
	if err != nil {
		return err
	}
	return a.Show(list, func(w *term.Screen) { printSnapshots(w, list) })
}

func printSnapshots(w *term.Screen, list []client.Snapshot) {
	t := term.Table{Header: []string{"ID", "NAME", "STATUS", "GIB", "VOLUME", "CREATED"}}
	for _, s := range list {
		t.Add(s.ID, s.Name, s.Status, strconv.FormatInt(s.Size, 10), s.VolumeID, s.CreatedAt)
	}
	w.Table(t)
}
