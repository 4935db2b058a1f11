package storage

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// errNotInProject is the part of a not-found error that says where [find] has searched.
var errNotInProject = errors.New("in your project")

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

func findVolume(ctx context.Context, c *client.Client, name string, minIDLength int) (client.Volume, error) {
	return find(ctx, "volume", name, minIDLength, c.Volume, c.Volumes(ctx), volumeIDAndName)
}

func volumeIDAndName(v client.Volume) (id, name string) { return v.ID, v.Name }

func findBackup(ctx context.Context, c *client.Client, name string, minIDLength int) (client.VolumeBackup, error) {
	all := c.VolumeBackups(ctx, client.VolumeBackupFilter{})
	return find(ctx, "volume backup", name, minIDLength, c.VolumeBackup, all, func(b client.VolumeBackup) (string, string) { return b.ID, b.Name })
}

// find finds a record by its id, or else by its name, or else by the start of its id, which must have
// minIDLength characters.
func find[T any](ctx context.Context, noun, typed string, minIDLength int,
	get func(context.Context, string) (T, error), all iter.Seq2[T, error], idAndName func(T) (id, name string),
) (T, error) {
	if uuid.Validate(typed) == nil {
		return get(ctx, typed)
	}

	var found, none T
	var ids, named []string
	for record, err := range all {
		if err != nil {
			return none, err
		}
		id, name := idAndName(record)
		ids = append(ids, id)
		if name == typed {
			found = record
			named = append(named, id)
		}
	}

	switch {
	case len(named) == 1:
		return found, nil
	case len(named) > 1:
		return none, term.Usage("%d %ss have the name %q: use an id: %s", len(named), noun, typed, strings.Join(named, ", "))
	}

	id, err := term.FullID(noun, typed, minIDLength, ids)
	if err != nil {
		return none, err
	}
	if !slices.Contains(ids, id) {
		const unknown = "no %[1]s has the id or name %[2]q %[3]w: see 'lockstep %[1]s list', or give the full id for another project"
		return none, term.Exit(term.ExitRefused, fmt.Errorf(unknown, noun, typed, errNotInProject))
	}
	return get(ctx, id)
}
