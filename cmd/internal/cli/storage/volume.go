package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func volumeCommand(a *term.App) *cobra.Command {
	return term.Parent("volume", "Create, list, snapshot, back up, move, delete and undelete volumes",
		volumeCreateCommand(a),
		volumeListCommand(a),
		a.MayBeStale(&cobra.Command{
			Use: "show VOLUME", Short: "Show a volume, and why it cannot be used", Args: term.Arguments("VOLUME"),
			RunE: a.Reading(func(ctx context.Context, c *client.Client, args []string) error {
				return volumeShow(ctx, a, c, args[0])
			}),
		}),
		volumeDeleteCommand(a),
		volumeForgetCommand(a),
		volumeAcceptCommand(a),
		manageableCommand(a), manageCommand(a),
		deletedCommand(a), retentionCommand(a),
		volumeExtendCommand(a),
		volumeRenameCommand(a),
		volumeSetKeyCommand(a),
		volumeRetypeCommand(a), volumeMigrateCommand(a),
		backupCommand(a), jobsCommand(a), cacheCommand(a),
		term.Parent("snapshot", "Create, list and delete volume snapshots", snapshotCommands(a)...),
	)
}

func volumeCreateCommand(a *term.App) *cobra.Command {
	var r client.VolumeRequest
	var wait bool
	cmd := &cobra.Command{
		Use: "create --size GIB", Short: "Create a volume", Args: term.Arguments(),
		Example: "  lockstep volume create --size 1 --name db --wait",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if r.Size < 1 {
				return term.Usage("--size %d: must be at least 1 GiB", r.Size)
			}

			c, ctx, cancel, err := a.Client(cmd)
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

			warnUnreplicated(ctx, a, c, v)
			return a.Show(v, func(w *term.Screen) { printVolume(w, v, "") })
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&r.Name, "name", "", "display name")
	flags.Int64Var(&r.Size, "size", 0, "size in GiB (required)")
	flags.StringVar(&r.VolumeType, "type", "", "volume type; replication_enabled='<is> True' in the type replicates the volume")
	flags.StringVar(&r.Image, "image", "", "id or name of an image in Glance to fill the volume with")
	flags.StringToStringVar(&r.Metadata, "metadata", nil, "metadata as key=value; repeatable")
	flags.BoolVar(&wait, "wait", false, "wait until the volume is available")
	term.MustHave(cmd, "size")
	return a.TakesReason(cmd)
}

func volumeDeleteCommand(a *term.App) *cobra.Command {
	var wait bool
	cmd := &cobra.Command{
		Use: "delete VOLUME", Short: "Delete a volume, by id or name", Args: term.Arguments("VOLUME"),
		RunE: onVolume(a, func(ctx context.Context, c *client.Client, v client.Volume) error {
			if err := c.DeleteVolume(ctx, v.ID); err != nil {
				return err
			}

			if retained, ok := findRetained(ctx, a, c, v.Project, v.ID); ok {
				err := a.Done("deleted %s", v.ID) // no driver is called, so there is nothing to wait for
				sayHowToUndelete(a, retained)
				return err
			}

			if wait {
				_, err := awaitVolume(ctx, c, v, "deleting")
				if refused, ok := errors.AsType[*client.Error](err); !ok || refused.Code != client.CodeNotFound {
					return err
				}
				return a.Done("deleted %s", v.ID)
			}
			return a.Done("deleting %s", v.ID)
		}),
	}

	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the volume is deleted")
	return a.TakesReason(cmd)
}

func volumeForgetCommand(a *term.App) *cobra.Command {
	var ok term.Consent
	cmd := &cobra.Command{
		Use: "forget VOLUME SITE", Short: "Forget a volume left at a site that will not come back", Args: cobra.ExactArgs(2),
		Long: "Forget a volume, and its snapshots, that a failover left at a site that will not come back.\n" +
			"Their data stays there, but Lockstep no longer lists it. To reach the volume, fail back instead.",
		RunE: func(cmd *cobra.Command, args []string) error {
			warning := fmt.Sprintf("This forgets the volume %s and its snapshots. Their data at %s stays there, but Lockstep no longer lists it.", args[0], args[1])
			if err := a.Confirm(ok, args[0], "forgetting a volume", warning); err != nil {
				return err
			}

			return a.Asking(func(ctx context.Context, c *client.Client, _ []string) error {
				id, err := findLiveOrDeleted(ctx, c, args[0])
				if err != nil {
					return err
				}
				if err := c.ForgetVolume(ctx, id, args[1]); err != nil {
					return err
				}
				return a.Done("forgot %s, which is left at %s", id, args[1])
			})(cmd, args)
		},
	}

	ok.Register(cmd)
	return a.TakesReason(cmd)
}

func volumeExtendCommand(a *term.App) *cobra.Command {
	var wait bool
	cmd := &cobra.Command{
		Use: "extend VOLUME GIB", Short: "Extend a volume, by id or name", Args: term.Arguments("VOLUME", "GIB"),
		RunE: func(cmd *cobra.Command, args []string) error {
			size, err := strconv.ParseInt(args[1], 10, 64)
			if err != nil || size < 1 {
				return term.Usage("size %q: must be a whole number of GiB", args[1])
			}

			return onVolume(a, func(ctx context.Context, c *client.Client, v client.Volume) error {
				if err := c.ExtendVolume(ctx, v.ID, size); err != nil {
					return err
				}
				if wait {
					if v, err = awaitVolume(ctx, c, v, "extending"); err != nil {
						return err
					}
					return a.Done("extended %s to %d GiB", v.ID, v.Size)
				}
				return a.Done("extending %s to %d GiB", v.ID, size)
			})(cmd, args)
		},
	}

	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the volume has the new size")
	return a.TakesReason(cmd)
}

func volumeRenameCommand(a *term.App) *cobra.Command {
	return a.TakesReason(&cobra.Command{
		Use: "rename VOLUME NAME", Short: "Rename a volume", Args: term.Arguments("VOLUME", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return onVolume(a, func(ctx context.Context, c *client.Client, v client.Volume) error {
				if err := c.RenameVolume(ctx, v.ID, args[1]); err != nil {
					return err
				}
				return a.Done("renamed %s to %s", v.ID, args[1])
			})(cmd, args)
		},
	})
}

func volumeListCommand(a *term.App) *cobra.Command {
	var filter client.VolumeFilter
	var allProjects bool
	cmd := &cobra.Command{
		Use: "list", Short: "List the volumes, newest first", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			if allProjects {
				return volumeList(ctx, a, c, filter, c.VolumesOfAllProjects(ctx, filter))
			}
			return volumeList(ctx, a, c, filter, c.VolumesWith(ctx, filter))
		}),
	}
	cmd.Flags().StringVar(&filter.Name, "name", "", "list only the volumes with this name")
	cmd.Flags().StringVar(&filter.Status, "status", "", "list only the volumes in this status, such as error or in-use")
	cmd.Flags().BoolVar(&allProjects, "all-projects", false, "list those of all projects, as an administrator")
	return a.MayBeStale(cmd)
}

func volumeList(ctx context.Context, a *term.App, c *client.Client, filter client.VolumeFilter, volumes iter.Seq2[client.Volume, error]) error {
	list, err := term.Collect(volumes)
	if err != nil {
		return err
	}
	return a.Show(list, func(w *term.Screen) {
		t := term.Table{Header: []string{"ID", "NAME", "STATUS", "GIB", "TYPE", "REPLICATION", "CLUSTER", "HOST"}}
		for _, v := range list {
			t.Add(v.ID, v.Name, v.Status, strconv.FormatInt(v.Size, 10), v.VolumeType, v.ReplicationStatus, v.ClusterName, v.Host)
		}
		w.Table(t)
		if len(list) == 0 && filter.Status != "" { // no error, because an import may bring any status
			w.Say(fmt.Sprintf("No volume matches. Check the spelling of %q: statuses read like in-use or error_deleting.", filter.Status))
		}
		if i := slices.IndexFunc(list, func(v client.Volume) bool { return inError(v.Status) }); i >= 0 {
			w.Say(fmt.Sprintf("To see why a volume is in error: lockstep volume show %s", list[i].ID))
		}
		printClusterProblems(ctx, w, c, list)
	})
}

// printClusterProblems says what the status of volumes does not show: their site is lost, or they have
// a condition.
func printClusterProblems(ctx context.Context, w *term.Screen, c *client.Client, list []client.Volume) {
	asked := map[string]bool{"": true}
	for _, v := range list {
		name, _, _ := strings.Cut(cmp.Or(v.ClusterName, v.Host), "#")
		if asked[name] {
			continue
		}
		asked[name] = true
		switch cl, err := c.Cluster(ctx, name); {
		case err == nil:
			health.PrintSteps(w, slices.Concat(lostSiteSteps(cl), advice.Strays(cl), advice.HiddenConditions(cl)))
		case !hidesClusters(err):
			w.Say(fmt.Sprintf("Cannot tell whether volumes of %[1]s were switched at the storage: %[2]v. To look again: lockstep cluster show %[1]s", name, err))
		}
	}
}

func lostSiteSteps(cl client.Cluster) []advice.Step {
	if !hasLostSite(cl) {
		return nil
	}
	return []advice.Step{{
		Summary: fmt.Sprintf("%s is lost, so the volumes of %s do not work, whatever their status", cl.SitePhrase(cl.ActiveBackendID), cl.Name),
		Action:  "see how to recover",
		Task:    advice.Task{Kind: advice.TaskShowStatus},
	}}
}

// hidesClusters reports whether the user may not see clusters, or the node lacks the route. The
// refusal of an unknown cluster names a field.
func hidesClusters(err error) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && (refused.Code == client.CodeForbidden || refused.Code == client.CodeNotFound && refused.Field == "")
}

// printVolume prints a volume, with the reason of its status if there is one.
func printVolume(w *term.Screen, v client.Volume, reason string) {
	var t term.Table
	t.Add("id", v.ID)
	t.Add("name", v.Name)
	t.Add("status", v.Status)
	if reason != "" {
		t.Add("reason", reason)
	}
	if v.Project != "" {
		t.Add("project", v.Project)
	}

	t.Add("size", fmt.Sprintf("%d GiB", v.Size))
	t.Add("type", v.VolumeType)
	if v.Encrypted {
		t.Add("encrypted", "yes")
	}

	t.Add("replication", v.ReplicationStatus)
	t.Add("cluster", v.ClusterName)
	t.Add("host", v.Host)
	t.Add("created", v.CreatedAt)
	t.Add("updated", v.UpdatedAt)
	w.Table(t)
}

// awaitVolume waits until a volume leaves a transitional status such as creating.
func awaitVolume(ctx context.Context, c *client.Client, v client.Volume, passing string) (client.Volume, error) {
	err := term.AwaitStatus(ctx, "volume "+v.ID, passing, "lockstep volume show "+v.ID, func() (string, error) {
		next, err := c.Volume(ctx, v.ID)
		if err == nil {
			v = next
			err = checkEnd(ctx, c, v.ID, "", v.Status)
		}
		return v.Status, err
	})
	return v, err
}

func volumeShow(ctx context.Context, a *term.App, c *client.Client, name string) error {
	v, err := findVolume(ctx, c, name, term.ToRead)
	if term.Missing(err) || term.ExitCode(err) == term.ExitRefused {
		noteRetained(ctx, a, c, "", name)
	}
	if err != nil {
		return err
	}
	p, err := problemOf(ctx, c, v.ID)
	if err != nil {
		return err
	}
	document := struct {
		client.Volume

		Reason    string                   `json:"reason"`
		Snapshots []client.SnapshotProblem `json:"snapshots_in_error"`
		Doubts    []string                 `json:"doubts,omitempty"`

		Conditions []client.Condition `json:"conditions,omitempty"`
	}{v, p.Reason, append([]client.SnapshotProblem{}, p.Snapshots...), p.Doubts, p.Conditions}
	return a.Show(document, func(w *term.Screen) {
		printVolume(w, v, p.Reason)
		if v.Status != "available" {
			printJobs(ctx, w, c, v.ID)
		}
		for _, doubt := range p.Doubts {
			w.Say("warning: " + doubt)
		}
		for _, s := range p.Snapshots {
			w.Say(fmt.Sprintf("snapshot %s is in status %s: %s", s.ID, s.Status, s.Reason))
		}
		w.Paragraph(func(w *term.Screen) { health.PrintSteps(w, conditionSteps(v.ID, p.Conditions)) })
	})
}

// conditionSteps leaves out the advice to type the command that has printed it.
func conditionSteps(volume string, all []client.Condition) []advice.Step {
	steps := advice.ConditionSteps(volume, all)
	for i, s := range steps {
		if s.Task.Kind == advice.TaskShowVolume {
			steps[i] = advice.Step{Finding: s.Finding}
		}
	}
	return steps
}
