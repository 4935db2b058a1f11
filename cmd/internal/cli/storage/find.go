package storage

import (
	"context"
	"fmt"
	"strings"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// connect returns a client: [term.App.Client] or [term.App.Reader].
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
		return client.Volume{}, term.Exit(term.ExitRefused, fmt.Errorf("no volume has the id or name %q: 'lockstep volume list' shows all", name))
	case 1:
		return found[0], nil
	}
	ids := make([]string, len(found))
	for i, v := range found {
		ids[i] = v.ID
	}
	return client.Volume{}, term.Usage("%d volumes have the name %q: use an id: %s", len(found), name, strings.Join(ids, ", "))
}
