package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
)

func (a *app) volume() *cobra.Command {
	return parent("volume", "Create, list, show, extend, snapshot, delete and forget volumes",
		a.volumeCreate(),
		a.mayBeStale(&cobra.Command{
			Use: "list", Short: "List the volumes, newest first", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return a.volumeList(cmd) },
		}),
		a.mayBeStale(&cobra.Command{
			Use: "show VOLUME", Short: "Show a volume, and why it is in error", Args: arguments("VOLUME"),
			RunE: func(cmd *cobra.Command, args []string) error { return onVolume(cmd, a.reader, args[0], a.volumeShow) },
		}),
		a.volumeDelete(),
		a.volumeForget(),
		a.volumeExtend(),
		parent("snapshot", "Create, list and delete snapshots of volumes", a.volumeSnapshots()...),
	)
}

func (a *app) volumeCreate() *cobra.Command {
	var r client.VolumeRequest
	var wait bool
	cmd := &cobra.Command{
		Use: "create --size GIB", Short: "Create a volume", Args: cobra.NoArgs,
		Example: "  lockstep volume create --size 1 --type replicated --name db --wait",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if r.Size < 1 {
				return usage("--size %d: must be at least 1 GiB", r.Size)
			}
			c, ctx, cancel, err := a.client(cmd)
			if err != nil {
				return err
			}
			defer cancel()
			v, err := c.CreateVolume(ctx, r)
			if err == nil && wait {
				v, err = awaitVolume(ctx, c, v, "creating")
			}
			if err != nil {
				return err
			}
			a.warnUnreplicated(ctx, c, v)
			return a.show(v, func(w io.Writer) error { return printVolume(w, v, "") })
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&r.Name, "name", "", "display name")
	flags.Int64Var(&r.Size, "size", 0, "size in GiB (required)")
	flags.StringVar(&r.VolumeType, "type", "", "volume type; replication_enabled='<is> True' in the type replicates the volume")
	flags.StringToStringVar(&r.Metadata, "metadata", nil, "metadata as key=value; repeatable")
	flags.BoolVar(&wait, "wait", false, "wait until the volume is available")
	mustHave(cmd, "size")
	return a.takesReason(cmd)
}

func (a *app) volumeDelete() *cobra.Command {
	var wait bool
	cmd := &cobra.Command{
		Use: "delete VOLUME", Short: "Delete a volume, by id or name", Args: arguments("VOLUME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return onVolume(cmd, a.client, args[0], func(ctx context.Context, c *client.Client, v client.Volume) error {
				if err := c.DeleteVolume(ctx, v.ID); err != nil {
					return err
				}
				if wait {
					_, err := awaitVolume(ctx, c, v, "deleting")
					if refused, ok := errors.AsType[*client.Error](err); !ok || refused.Code != client.CodeNotFound {
						return err
					}
					return a.done("deleted %s", v.ID)
				}
				return a.done("deleting %s", v.ID)
			})
		},
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the volume is deleted")
	return a.takesReason(cmd)
}

func (a *app) volumeForget() *cobra.Command {
	var ok consent
	cmd := &cobra.Command{
		Use: "forget VOLUME SITE", Short: "Forget a volume left at a site that will not come back", Args: cobra.ExactArgs(2),
		Long: "Forget a volume, and its snapshots, that a failover left at a site that will not come back.\n" +
			"Their data stays there, but Lockstep no longer lists it. To reach the volume, fail back instead.",
		RunE: func(cmd *cobra.Command, args []string) error {
			warning := fmt.Sprintf("This forgets the volume %s and its snapshots. Their data at %s stays there, but Lockstep no longer lists it.", args[0], args[1])
			if err := a.confirm(ok, args[0], "forgetting a volume", warning); err != nil {
				return err
			}
			return onVolume(cmd, a.client, args[0], func(ctx context.Context, c *client.Client, v client.Volume) error {
				if err := c.ForgetVolume(ctx, v.ID, args[1]); err != nil {
					return err
				}
				return a.done("forgot %s, which is left at %s", v.ID, args[1])
			})
		},
	}
	ok.register(cmd)
	return a.takesReason(cmd)
}

func (a *app) volumeExtend() *cobra.Command {
	var wait bool
	cmd := &cobra.Command{
		Use: "extend VOLUME GIB", Short: "Grow a volume, by id or name", Args: arguments("VOLUME", "GIB"),
		RunE: func(cmd *cobra.Command, args []string) error {
			size, err := strconv.ParseInt(args[1], 10, 64)
			if err != nil || size < 1 {
				return usage("size %q: must be a whole number of GiB", args[1])
			}
			return onVolume(cmd, a.client, args[0], func(ctx context.Context, c *client.Client, v client.Volume) error {
				if err := c.ExtendVolume(ctx, v.ID, size); err != nil {
					return err
				}
				if wait {
					if v, err = awaitVolume(ctx, c, v, "extending"); err != nil {
						return err
					}
					return a.done("extended %s to %d GiB", v.ID, v.Size)
				}
				return a.done("extending %s to %d GiB", v.ID, size)
			})
		},
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the volume has the new size")
	return a.takesReason(cmd)
}

func (a *app) volumeList(cmd *cobra.Command) error {
	c, ctx, cancel, err := a.reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	list := []client.Volume{}
	for v, err := range c.Volumes(ctx) {
		if err != nil {
			return err
		}
		list = append(list, v)
	}
	return a.show(list, func(w io.Writer) error {
		t := table{header: []string{"ID", "NAME", "STATUS", "GIB", "TYPE", "REPLICATION", "CLUSTER", "HOST"}}
		for _, v := range list {
			t.add(v.ID, v.Name, v.Status, strconv.FormatInt(v.Size, 10), v.VolumeType, v.ReplicationStatus, v.ClusterName, v.Host)
		}
		if err := t.print(w); err != nil {
			return err
		}
		if i := slices.IndexFunc(list, func(v client.Volume) bool { return inError(v.Status) }); i >= 0 {
			say(w, fmt.Sprintf("To see why a volume is in error: lockstep volume show %s", list[i].ID))
		}
		return nil
	})
}

// printVolume prints a volume, with the reason of its status if there is one.
func printVolume(w io.Writer, v client.Volume, reason string) error {
	var t table
	t.add("id", v.ID)
	t.add("name", v.Name)
	t.add("status", v.Status)
	if reason != "" {
		t.add("reason", reason)
	}
	t.add("size", fmt.Sprintf("%d GiB", v.Size))
	t.add("type", v.VolumeType)
	t.add("replication", v.ReplicationStatus)
	t.add("cluster", v.ClusterName)
	t.add("host", v.Host)
	t.add("created", v.CreatedAt)
	t.add("updated", v.UpdatedAt)
	return t.print(w)
}

// connect returns a client: [app.client] or [app.reader].
type connect func(*cobra.Command) (*client.Client, context.Context, context.CancelFunc, error)

// onVolume finds a volume by its id or name and passes it to fn.
func onVolume(cmd *cobra.Command, connect connect, name string, fn func(context.Context, *client.Client, client.Volume) error) error {
	c, ctx, cancel, err := connect(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	v, err := findVolume(ctx, c, name)
	if err != nil {
		return err
	}
	return fn(ctx, c, v)
}

func findVolume(ctx context.Context, c *client.Client, name string) (client.Volume, error) {
	if uuid.Validate(name) == nil {
		return c.Volume(ctx, name)
	}
	var found []client.Volume
	for v, err := range c.Volumes(ctx) {
		if err != nil {
			return client.Volume{}, err
		}
		if v.Name == name {
			found = append(found, v)
		}
	}
	switch len(found) {
	case 0:
		return client.Volume{}, &exitError{code: ExitRefused, err: fmt.Errorf("no volume has the id or name %q: 'lockstep volume list' shows all", name)}
	case 1:
		return found[0], nil
	}
	ids := make([]string, len(found))
	for i, v := range found {
		ids[i] = v.ID
	}
	return client.Volume{}, usage("%d volumes have the name %q: use an id: %s", len(found), name, strings.Join(ids, ", "))
}

// lookEvery is the interval at which awaitStatus polls.
const lookEvery = 100 * time.Millisecond

// awaitVolume waits until a volume leaves a transitional status such as creating.
func awaitVolume(ctx context.Context, c *client.Client, v client.Volume, passing string) (client.Volume, error) {
	err := awaitStatus(ctx, "volume "+v.ID, passing, func() (string, error) {
		next, err := c.Volume(ctx, v.ID)
		if err == nil {
			v = next
			err = checkEnd(ctx, c, v.ID, "", v.Status)
		}
		return v.Status, err
	})
	return v, err
}

// awaitStatus polls a status until it differs from passing. A node has answered this
// command before, so it retries while no node answers.
func awaitStatus(ctx context.Context, what, passing string, look func() (string, error)) error {
	ticker := time.NewTicker(lookEvery)
	defer ticker.Stop()
	for {
		status, err := look()
		switch {
		case err != nil && ctx.Err() == nil && !client.Passing(err): //mutant:waiting-ends-with-the-node
			return err
		case err == nil && status != passing:
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return &exitError{code: ExitRunning, err: fmt.Errorf("%s was %s when this command ended; the operation continues", what, passing)}
		}
	}
}

// volumeSnapshots returns the commands for snapshots of volumes.
func (a *app) volumeSnapshots() []*cobra.Command {
	return []*cobra.Command{
		a.snapshotCreate(),
		a.mayBeStale(&cobra.Command{
			Use: "list", Short: "List the snapshots, newest first", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return a.snapshotList(cmd) },
		}),
		a.takesReason(&cobra.Command{
			Use: "delete ID", Short: "Delete a snapshot", Args: arguments("ID"),
			RunE: func(cmd *cobra.Command, args []string) error {
				return a.change(cmd, "deleting "+args[0], func(c *client.Client) error {
					return c.DeleteSnapshot(cmd.Context(), args[0])
				})
			},
		}),
	}
}

func (a *app) snapshotCreate() *cobra.Command {
	var name string
	var wait bool
	cmd := &cobra.Command{
		Use: "create VOLUME", Short: "Take a snapshot of a volume, by id or name", Args: arguments("VOLUME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return onVolume(cmd, a.client, args[0], func(ctx context.Context, c *client.Client, v client.Volume) error {
				s, err := c.CreateSnapshot(ctx, v.ID, name)
				if err == nil && wait {
					err = awaitStatus(ctx, "snapshot "+s.ID, "creating", func() (string, error) {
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
				return a.show(s, func(w io.Writer) error { return printSnapshots(w, []client.Snapshot{s}) })
			})
		},
	}
	cmd.Flags().StringVar(&name, "name", "", "display name")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the snapshot is available")
	return a.takesReason(cmd)
}

func (a *app) snapshotList(cmd *cobra.Command) error {
	c, ctx, cancel, err := a.reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	list := []client.Snapshot{}
	for s, err := range c.Snapshots(ctx) {
		if err != nil {
			return err
		}
		list = append(list, s)
	}
	return a.show(list, func(w io.Writer) error { return printSnapshots(w, list) })
}

func printSnapshots(w io.Writer, list []client.Snapshot) error {
	t := table{header: []string{"ID", "NAME", "STATUS", "GIB", "VOLUME", "CREATED"}}
	for _, s := range list {
		t.add(s.ID, s.Name, s.Status, strconv.FormatInt(s.Size, 10), s.VolumeID, s.CreatedAt)
	}
	return t.print(w)
}
