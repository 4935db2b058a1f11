package storage

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func cacheCommand(a *term.App) *cobra.Command {
	list := a.MayBeStale(&cobra.Command{
		Use: "list", Short: "List the cached images", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			images, err := c.ImageCache(ctx)
			if err != nil {
				return err
			}
			return a.Show(images, func(w *term.Screen) {
				t := term.Table{Header: []string{"IMAGE", "CLUSTER", "SITE", "SIZE", "USABLE"}}
				for _, i := range images {
					t.Add(i.ImageID, i.Cluster, i.SiteLabel(i.Site), fmt.Sprintf("%d GiB", i.Size), term.YesNo(i.Usable))
				}
				w.Table(t)
			})
		}),
	})

	empty := a.TakesReason(&cobra.Command{
		Use: "clear", Short: "Delete all cached images", Args: cobra.NoArgs,
		RunE: a.Asking(func(ctx context.Context, c *client.Client, _ []string) error {
			if err := c.ClearImageCache(ctx); err != nil {
				return err
			}
			return a.Done("deleting the cached images; 'lockstep volume job list' shows what is left")
		}),
	})

	return term.Parent("cache", "List and clear the image cache", list, empty)
}
