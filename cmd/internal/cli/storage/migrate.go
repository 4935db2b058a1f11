package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func volumeRetypeCommand(a *term.App) *cobra.Command {
	var migrate bool
	cmd := jobCommand(a, &cobra.Command{
		Use: "retype VOLUME TYPE", Short: "Change a volume's type, for example to a replicated one", Args: term.Arguments("VOLUME", "TYPE"),
		Example: "  lockstep volume retype db replicated --migrate --wait",
	}, func(ctx context.Context, w *jobWatch, args []string) error {
		return w.move(ctx, args[0], func(v client.Volume) error {
			if v.VolumeType == args[1] {
				return term.Usage("the volume has that type already")
			}
			err := w.RetypeVolume(ctx, v.ID, client.Retype{Type: args[1], Migrate: migrate})
			if refused, ok := errors.AsType[*client.Error](err); ok && refused.Cause == client.CodeNeedsMigration {
				return fmt.Errorf("%w For that, add --migrate", err)
			}
			return err
		})
	})
	cmd.Flags().BoolVar(&migrate, "migrate", false, "copy the volume if the type needs that: the migration policy on-demand")
	return cmd
}

func volumeMigrateCommand(a *term.App) *cobra.Command {
	return jobCommand(a, &cobra.Command{
		Use: "migrate VOLUME CLUSTER[#POOL]", Short: "Move a volume to another backend or pool", Args: term.Arguments("VOLUME", "CLUSTER"),
		Long: "Move a volume to another backend or pool that serves its type. It keeps its id.\n" +
			"The source is deleted once the copy is checked, and has reached its replica.",
	}, func(ctx context.Context, w *jobWatch, args []string) error {
		return w.move(ctx, args[0], func(v client.Volume) error {
			name, pool, _ := strings.Cut(args[1], "#")
			if _, err := w.Cluster(ctx, name); err != nil {
				return err
			}

			location := cmp.Or(v.ClusterName, v.Host) // as in CLUSTER#POOL
			isInAnyPool := pool == "" && strings.HasPrefix(location, name+"#")
			if location == args[1] || isInAnyPool {
				return term.Usage("the volume is there already")
			}
			return w.MigrateVolume(ctx, v.ID, args[1])
		})
	})
}

// move begins a retype or a migration, and shows the volume. A failure does not change the volume's status, so
// after a wait it is detected by the unchanged type and host.
func (w *jobWatch) move(ctx context.Context, name string, begin func(client.Volume) error) error {
	before, err := findVolume(ctx, w.Client, name, term.ToChange)
	if err != nil {
		return err
	}
	if err := begin(before); err != nil {
		return err
	}

	var v client.Volume
	readStatus := func() (_ string, err error) {
		v, err = w.Volume(ctx, before.ID)
		if v.Status == "retyping" || v.Status == "maintenance" {
			return "migrating", err
		}
		return v.MigrationStatus, err
	}
	if err := w.await(ctx, "volume", before.ID, "migrating", readStatus); err != nil {
		return err
	}

	p, _ := problemOf(ctx, w.Client, v.ID) // after an error, the volume is shown without a reason
	if w.wait && v.VolumeType == before.VolumeType && v.Host == before.Host {
		return fmt.Errorf("volume %s: %s", v.ID, cmp.Or(p.Reason, "it is unchanged: see 'openstack volume message list'"))
	}
	return w.app.Show(v, func(screen *term.Screen) { printVolume(screen, v, p.Reason) })
}
