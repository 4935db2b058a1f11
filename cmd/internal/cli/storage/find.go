package storage

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// onVolume returns a command's RunE, which finds the volume of its first argument for fn to change.
func onVolume(a *term.App, fn func(context.Context, *client.Client, client.Volume) error) func(*cobra.Command, []string) error {
	return a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
		v, err := findVolume(ctx, c, args[0], term.ToChange)
		if err != nil {
			return err
		}
		return fn(ctx, c, v)
	})
}

// findVolume finds a volume by its id, or else by its name, or else by the start of its id.
func findVolume(ctx context.Context, c *client.Client, name string, least int) (found client.Volume, err error) {
	if uuid.Validate(name) == nil {
		return c.Volume(ctx, name)
	}
	var ids, named []string
	for v, err := range c.Volumes(ctx) {
		if err != nil {
			return client.Volume{}, err
		}
		if ids = append(ids, v.ID); v.Name == name {
			found, named = v, append(named, v.ID)
		}
	}
	switch {
	case len(named) == 1:
		return found, nil
	case len(named) > 1:
		return client.Volume{}, term.Usage("%d volumes have the name %q: use an id: %s", len(named), name, strings.Join(named, ", "))
	}
	id, err := term.FullID("volume", name, least, ids)
	if err != nil {
		return client.Volume{}, err
	}
	if !slices.Contains(ids, id) {
		return client.Volume{}, term.Exit(term.ExitRefused, fmt.Errorf("no volume has the id or name %q: 'lockstep volume list' shows all", name))
	}
	return c.Volume(ctx, id)
}
