package guards

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

const pausedGuestsHint = "Without a majority of the voters, enforcing guards pause their guests. See docs/guards.md#guests-are-paused."

func listCommand(a *term.App) *cobra.Command {
	return a.MayBeStale(&cobra.Command{
		Use: "list", Short: "List the guards, and the hosts that lack one", Args: cobra.NoArgs,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error {
			list, err := c.Guards(ctx)
			if err != nil {
				return err
			}
			return a.Show(list, func(w *term.Screen) { printGuards(w, list, summary(a, list)) })
		}),
	})
}

// summary says what the guards achieve now.
func summary(a *term.App, list client.Guards) string {
	switch {
	case a.Outdated != nil && slices.ContainsFunc(list.Guards, func(g client.Guard) bool { return g.Enforcing }):
		return pausedGuestsHint
	case len(list.Covered) == 0 && len(list.Unguarded) == 0:
		return "Guards cannot fence the active site of any cluster, because no guard enforces there."
	case len(list.Covered) == 0:
		return "Guards cannot fence the active site of any cluster."
	}
	return "Guards can fence the active site of " + strings.Join(list.Covered, ", ") + "."
}

func printGuards(w *term.Screen, list client.Guards, summary string) {
	if len(list.Guards) == 0 {
		w.Say("No compute host has a guard. See 'lockstep guard add --help'.")
		return
	}
	w.Say(summary)
	guards := term.Table{Header: []string{"HOST", "SITE", "MODE", "CONFIRMED", "ENFORCING", "PROBLEM"}}
	for _, g := range list.Guards {
		guards.Add(g.Host, g.SiteLabel(g.Site), g.Mode, term.YesNo(g.Confirmed), term.YesNo(g.Enforcing), problemOf(g))
	}
	w.Blank()
	w.Table(guards)
	printUnguarded(w, list)
}

// problemOf returns what a guard needs from an operator, or "".
func problemOf(g client.Guard) string {
	switch {
	case g.Problem != "":
		return g.Problem
	case fsm.GuardMode(g.Mode) == fsm.GuardFenced:
		return "once its instances are recovered, run 'lockstep guard readmit " + g.Host + "'"
	case !g.Confirmed:
		return "has not confirmed its mode yet: check that the guard runs"
	}
	return ""
}

// printUnguarded lists the hosts that the built-in fence would miss, each with its fix.
func printUnguarded(w *term.Screen, list client.Guards) {
	if len(list.Unguarded) == 0 {
		return
	}

	advice := map[fsm.GuardGap]string{
		fsm.GapNoGuard: "no guard has this name: install one, and register it under Nova's name for the host",
		fsm.GapOtherSite: "its guard's site is not the cluster's active site: if the guard's site is wrong, " +
			"release the guard and add it again; otherwise move the instances, or check 'lockstep auto set --site'",
		fsm.GapNotEnforcing: "not enforcing: fix the guard's problem if it has one, and run 'lockstep guard enforce --all'",
		fsm.GapExemptVolume: "has not heard yet that a volume is replicated: check that its guard runs",
		fsm.GapIgnoresDisks: "has not confirmed that it stops instances with replicated disks: " +
			"upgrade and restart its guard, and libvirt's container if it has one",
	}

	gaps := term.Table{Header: []string{"UNGUARDED HOST", "CLUSTER", "WHY"}}
	toldToEnforce := map[string]bool{}
	for _, g := range list.Guards {
		toldToEnforce[g.Host] = fsm.GuardMode(g.Mode) == fsm.GuardEnforce
	}

	for _, h := range list.Unguarded {
		gap := fsm.GuardGap(h.Reason)
		why := cmp.Or(advice[gap], h.Reason)
		if gap == fsm.GapNotEnforcing && toldToEnforce[h.Host] {
			why = "not enforcing: fix its guard's problem"
		}
		gaps.Add(h.Host, h.Cluster, why)
	}

	w.Blank()
	w.Table(gaps)
}
