package guards

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

func listCommand(a *term.App) *cobra.Command {
	return a.MayBeStale(&cobra.Command{
		Use: "list", Short: "List the guards, and the hosts that lack one", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			list, err := c.Guards(ctx)
			if err != nil {
				return err
			}
			return a.Show(list, func(w *term.Screen) { printGuards(w, list) })
		}),
	})
}

func printGuards(w *term.Screen, list client.Guards) {
	if len(list.Guards) == 0 {
		w.Say("No compute host has a guard. See 'lockstep guard add --help'.")
		return
	}
	if len(list.Covered) == 0 {
		w.Say("Guards cannot fence the active site of any cluster.")
	} else {
		w.Say("Guards can fence the active site of " + strings.Join(list.Covered, ", ") + ".")
	}
	guards := term.Table{Header: []string{"HOST", "SITE", "MODE", "CONFIRMED", "ENFORCING", "PROBLEM"}}
	for _, g := range list.Guards {
		guards.Add(g.Host, g.Site, g.Mode, term.YesNo(g.Confirmed), term.YesNo(g.Enforcing), g.Problem)
	}
	w.Blank()
	w.Table(guards)
	if len(list.Unguarded) == 0 {
		return
	}

	advice := map[fsm.GuardGap]string{
		fsm.GapNoGuard:      "no guard: install one, and run 'lockstep guard add'",
		fsm.GapOtherSite:    "not at the cluster's active site: move its instances, or name that site with 'lockstep auto set --site'",
		fsm.GapNotEnforcing: "not enforcing: fix its problem above, or else run 'lockstep guard enforce'",
		fsm.GapExemptVolume: "has not heard yet that a volume is replicated: check that its guard runs",
	}
	gaps := term.Table{Header: []string{"UNGUARDED HOST", "CLUSTER", "WHY"}}
	for _, h := range list.Unguarded {
		gaps.Add(h.Host, h.Cluster, cmp.Or(advice[fsm.GuardGap(h.Reason)], h.Reason))
	}
	w.Blank()
	w.Table(gaps)
}
