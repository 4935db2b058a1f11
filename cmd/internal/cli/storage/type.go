package storage

import (
	"cmp"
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
			RunE: func(cmd *cobra.Command, _ []string) error { return typeList(a, cmd) },
		}),
		typeCreateCommand(a),
	)
}

func typeCreateCommand(a *term.App) *cobra.Command {
	var r client.VolumeTypeRequest
	var replicated bool
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a volume type", Args: term.Arguments("NAME"),
		Example: "  lockstep type create replicated --replicated",
		RunE: func(cmd *cobra.Command, args []string) error {
			r.Name = args[0]
			if replicated {
				r.ExtraSpecs = map[string]string{client.SpecReplicated: client.SpecYes}
			}
			c, ctx, cancel, err := a.Client(cmd)
			if err != nil {
				return err
			}
			defer cancel()
			t, err := c.CreateVolumeType(ctx, r)
			if err != nil {
				return err
			}
			return a.Show(t, func(w *term.Screen) { printTypes(w, []client.VolumeType{t}) })
		},
	}
	cmd.Flags().BoolVar(&replicated, "replicated", false, "replicate volumes of this type: "+client.SpecReplicated+"='"+client.SpecYes+"'")
	cmd.Flags().StringVar(&r.Description, "description", "", "free text")
	return a.TakesReason(cmd)
}

func typeList(a *term.App, cmd *cobra.Command) error {
	c, ctx, cancel, err := a.Reader(cmd)
	if err != nil {
		return err
	}
	defer cancel()
	list := []client.VolumeType{}
	for t, err := range c.VolumeTypes(ctx) {
		if err != nil {
			return err
		}
		list = append(list, t)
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
