package storage

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func volumeTypeCommand(a *term.App) *cobra.Command {
	return term.Parent("type", "List and create volume types, and choose the default",
		a.MayBeStale(&cobra.Command{
			Use: "list", Short: "List the volume types, newest first", Args: cobra.NoArgs,
			RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error { return typeList(ctx, a, c) }),
		}),
		typeCreateCommand(a),
		typeDefaultCommand(a),
	)
}

func typeDefaultCommand(a *term.App) *cobra.Command {
	var r client.DefaultTypeRequest
	cmd := &cobra.Command{
		Use: "default [TYPE]", Short: "Show or choose the default volume type", Args: term.Arguments("[TYPE]"),
		Long: `Show the type of the volumes that are created without one, or make TYPE that type. Existing
volumes keep their type, and a project's own default type takes precedence.

With --replicated, a replicated copy of the default type becomes the default. The copy has
the same extra specs, encryption, QoS, projects, quota limits and backup schedules.`,
		Example: "  lockstep volume type default --replicated\n  lockstep volume type default gold",
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			if len(args) > 0 {
				r.VolumeType = args[0]
			}
			if r.Replicated && len(args) > 0 {
				return term.Usage("--replicated copies the present default type: leave out either TYPE or --replicated")
			}

			if r.Replicated || len(args) > 0 {
				if err := c.SetDefaultType(ctx, r); err != nil {
					return err
				}
			}

			t, err := c.DefaultType(ctx)
			if err != nil {
				return err
			}
			return a.Show(t, func(w *term.Screen) {
				printDefaultType(w, t)
				if r.Replicated {
					w.Say("Existing volumes keep their type. To list the unreplicated ones, type: lockstep protection")
				}
			})
		}),
	}

	cmd.Flags().BoolVar(&r.Replicated, "replicated", false, "make a replicated copy of the default type the default")
	return a.TakesReason(cmd)
}

func printDefaultType(w *term.Screen, t client.DefaultType) {
	table := term.Table{Header: []string{"DEFAULT TYPE", "REPLICATED", "ID"}}
	table.Add(t.Name, term.YesNo(t.Replicated), t.ID)
	w.Table(table)
}

func typeCreateCommand(a *term.App) *cobra.Command {
	var r client.VolumeTypeRequest
	var replicated, unprotected bool
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a volume type", Args: term.Arguments("NAME"),
		Example: "  lockstep volume type create replicated --replicated",
		RunE: a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
			if replicated && unprotected {
				return term.Usage("--unprotected is for a type without replication: leave out one of --replicated and --unprotected")
			}

			r.Name = args[0]
			if replicated {
				r.ExtraSpecs = map[string]string{client.SpecReplicated: client.SpecYes}
			}
			if unprotected {
				r.ExtraSpecs = map[string]string{client.SpecUnprotected: client.SpecYes}
			}

			t, err := c.CreateVolumeType(ctx, r)
			if err != nil {
				return err
			}
			return a.Show(t, func(w *term.Screen) { printTypes(w, []client.VolumeType{t}) })
		}),
	}

	cmd.Flags().BoolVar(&replicated, "replicated", false, "replicate volumes of this type: "+client.SpecReplicated+"='"+client.SpecYes+"'")
	cmd.Flags().BoolVar(&unprotected, "unprotected", false, "opt out of protection, so that no report warns of these volumes: "+client.SpecUnprotected+"='"+client.SpecYes+"'")
	cmd.Flags().StringVar(&r.Description, "description", "", "free text")
	return a.TakesReason(cmd)
}

func typeList(ctx context.Context, a *term.App, c *client.Client) error {
	list, err := term.Collect(c.VolumeTypes(ctx))
	if err != nil {
		return err
	}
	return a.Show(list, func(w *term.Screen) { printTypes(w, list) })
}

func printTypes(w *term.Screen, list []client.VolumeType) {
	t := term.Table{Header: []string{"NAME", "REPLICATED", "EXTRA SPECS", "ID"}}
	for _, vt := range list {
		var specs []string
		for _, key := range slices.Sorted(maps.Keys(vt.ExtraSpecs)) {
			specs = append(specs, key+"="+vt.ExtraSpecs[key])
		}
		t.Add(vt.Name, term.YesNo(vt.ExtraSpecs[client.SpecReplicated] == client.SpecYes), cmp.Or(strings.Join(specs, ", "), "-"), vt.ID)
	}
	w.Table(t)
}
