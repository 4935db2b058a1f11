package failover

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func unverifiedCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "unverified ID",
		Short: "List the volumes that a forced failover has promoted with unverified changes",
		Long: `List the volumes that a forced failover has promoted with unverified changes. With Ceph's
snapshot mirroring, ranges that were zeroed or discarded after the last comparison can have
their earlier data again. In either mode, the first copy of a volume with snapshots can lack
data until it is verified. The owner of each volume gets a message.`,
		Example: "  lockstep history failovers unverified latest",
		Args:    term.Arguments("ID"),
		RunE: a.Reading(func(ctx context.Context, c *client.Client, args []string) error {
			return listUnverified(ctx, a, c, args[0])
		}),
	}
}

func listUnverified(ctx context.Context, a *term.App, c *client.Client, id string) error {
	f, err := named(ctx, c, id)
	if err != nil {
		return err
	}
	volumes, err := term.Collect(c.UnverifiedVolumes(ctx, f.ID))
	if err != nil {
		return err
	}
	return a.Show(volumes, func(w *term.Screen) { printUnverified(w, f, volumes) })
}

func printUnverified(w *term.Screen, f client.Failover, volumes []client.UnverifiedVolume) {
	switch {
	case f.DamageRisk.Volumes == 0:
		w.Say("This failover has promoted no volume that replication can have damaged.")
		return
	case len(volumes) == 0:
		w.Say(whyUnlisted(int(f.DamageRisk.Volumes)))
		return
	}

	t := term.Table{Header: []string{"ID", "NAME", "INSTANCE", "PROJECT", "LAST COMPARED"}}
	for _, v := range volumes {
		compared := "never"
		if !v.ComparedAt.IsZero() {
			compared = term.Clock(v.ComparedAt)
		}
		t.Add(v.ID, v.Name, v.Instance, v.ProjectID, compared)
	}
	w.Table(t)
	if unlisted := int(f.DamageRisk.Volumes) - len(volumes); unlisted > 0 {
		w.Say(whyUnlisted(unlisted))
	}
	w.Blank()
	w.Printf("%s has their intact copies until you reprotect it; once it is back, type: lockstep lost-writes list %s\n", f.SiteName(f.From), f.ClusterName())
}

// whyUnlisted accounts for the volumes that a failover counts, and that its list lacks.
func whyUnlisted(volumes int) string {
	return "The list lacks " + explain.Count(volumes, "volume") + " with unverified changes. It omits projects that your role may not see, " +
		"volumes that were deleted, stayed behind or failed over again, and failovers during an upgrade."
}
