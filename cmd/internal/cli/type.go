package cli

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
)

func (a *app) volumeType() *cobra.Command {
	return parent("type", "List and create volume types",
		a.mayBeStale(&cobra.Command{
			Use: "list", Short: "List the volume types, newest first", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return a.typeList(cmd) },
		}),
		a.typeCreate(),
	)
}

func (a *app) typeCreate() *cobra.Command {
	var r client.VolumeTypeRequest
	var replicated bool
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a volume type", Args: arguments("NAME"),
		Example: "  lockstep type create replicated --replicated",
		RunE: func(cmd *cobra.Command, args []string) error {
			r.Name = args[0]
			if replicated {
				r.ExtraSpecs = map[string]string{client.SpecReplicated: client.SpecYes}
			}
			c, ctx, cancel, err := a.client(cmd)
			if err != nil {
				return err
			}
			defer cancel()
			t, err := c.CreateVolumeType(ctx, r)
			if err != nil {
				return err
			}
			return a.show(t, func(w io.Writer) error { return printTypes(w, []client.VolumeType{t}) })
		},
	}
	cmd.Flags().BoolVar(&replicated, "replicated", false, "replicate volumes of this type: "+client.SpecReplicated+"='"+client.SpecYes+"'")
	cmd.Flags().StringVar(&r.Description, "description", "", "free text")
	return a.takesReason(cmd)
}

func (a *app) typeList(cmd *cobra.Command) error {
	c, ctx, cancel, err := a.reader(cmd)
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
	return a.show(list, func(w io.Writer) error { return printTypes(w, list) })
}

func printTypes(w io.Writer, list []client.VolumeType) error {
	t := table{header: []string{"NAME", "REPLICATED", "EXTRA SPECS", "ID"}}
	for _, vt := range list {
		var specs []string
		for _, key := range slices.Sorted(maps.Keys(vt.ExtraSpecs)) {
			specs = append(specs, key+"="+vt.ExtraSpecs[key])
		}
		t.add(vt.Name, yesNo(vt.ExtraSpecs[client.SpecReplicated] == client.SpecYes), cmp.Or(strings.Join(specs, ", "), "-"), vt.ID)
	}
	return t.print(w)
}
