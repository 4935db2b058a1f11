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
	return term.Parent("type", "List and create volume types",
		a.MayBeStale(&cobra.Command{
			Use: "list", Short: "List the volume types, newest first", Args: cobra.NoArgs,
			RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error { return typeList(ctx, a, c) }),
		}),
		typeCreateCommand(a),
	)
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
