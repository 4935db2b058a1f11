package storage

import (
	"context"
	"path"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func volumeSetKeyCommand(a *term.App) *cobra.Command {
	return a.TakesReason(&cobra.Command{
		Use: "set-key VOLUME KEY", Short: "Correct which key an encrypted volume names", Args: term.Arguments("VOLUME", "KEY"),
		Long: `Make an encrypted volume name another key in Barbican, by id or URL. Use this if a restored
state backup names an earlier key. No data change, and the previous key stays in Barbican.`,
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			key, err := uuid.Parse(path.Base(args[1]))
			if err != nil {
				return term.Usage("KEY must be the id or URL of a secret; to find it, type: openstack secret list --name volume-VOLUME_ID")
			}
			v, err := findVolume(ctx, c, args[0], term.ToChange)
			if err != nil {
				return err
			}
			if err := c.SetVolumeKey(ctx, v.ID, key.String()); err != nil {
				return err
			}
			return a.Done("volume %s has the key %s", v.ID, key)
		}),
	})
}
