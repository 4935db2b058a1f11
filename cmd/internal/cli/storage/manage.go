package storage

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func manageableCommand(a *term.App) *cobra.Command {
	return a.DefaultToOnlyCluster(&cobra.Command{
		Use: "manageable [CLUSTER]", Short: "List the volumes on the storage that Lockstep does not know", Args: term.Arguments("[CLUSTER]"),
		RunE: a.ReadingLong(func(ctx context.Context, c *client.Client, args []string) error {
			all, err := term.Collect(c.ManageableVolumes(ctx, args[0]))
			if err != nil {
				return err
			}
			unknown := slices.DeleteFunc(all, func(v client.ManageableVolume) bool { return v.ID != "" })
			return a.Show(unknown, func(w *term.Screen) { printManageable(w, args[0], unknown) })
		}),
	})
}

func printManageable(w *term.Screen, cluster string, volumes []client.ManageableVolume) {
	if len(volumes) == 0 {
		w.Say("The storage has no unknown volume.")
		return
	}
	t := term.Table{Header: []string{"REFERENCE", "SIZE", "SAFE", "WHY NOT"}}
	for _, v := range volumes {
		t.Add(v.Reference.Name, fmt.Sprintf("%d GiB", v.Size), term.YesNo(v.Safe), v.Reason)
	}
	w.Table(t)
	w.Blank()
	w.Printf("next: lockstep volume manage %s REFERENCE --type TYPE --wait\n", cluster)
}

func manageCommand(a *term.App) *cobra.Command {
	var r client.ManageRequest
	var wait bool
	cmd := &cobra.Command{
		Use: "manage CLUSTER REFERENCE --type TYPE", Short: "Register a volume that is on the storage already", Args: term.Arguments("CLUSTER", "REFERENCE"),
		Long: "Register a volume that 'lockstep volume manageable' lists. The volume gets a new id, and belongs to\n" +
			"the project with which you are logged in. The driver may rename it on the storage.",
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			r.Cluster = args[0]
			r.Reference.Name = args[1]
			v, err := c.ManageVolume(ctx, r)
			if err == nil && wait {
				v, err = awaitVolume(ctx, c, v, "creating")
			}
			if err != nil {
				return err
			}

			warnUnreplicated(ctx, a, c, v)
			return a.Show(v, func(w *term.Screen) { printVolume(w, v, "") })
		}),
	}

	flags := cmd.Flags()
	flags.StringVar(&r.Name, "name", "", "display name")
	flags.StringVar(&r.VolumeType, "type", "", "volume type, which decides whether the volume is replicated (required)")
	flags.BoolVar(&r.Bootable, "bootable", false, "mark the volume as bootable")
	flags.BoolVar(&wait, "wait", false, "wait until the volume is available")
	term.MustHave(cmd, "type")
	return a.TakesReason(cmd)
}
