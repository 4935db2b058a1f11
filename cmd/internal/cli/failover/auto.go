package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func autoCommand(a *term.App) *cobra.Command {
	change := func(use, short string, run func(*cobra.Command, []string) error) *cobra.Command {
		return a.TakesReason(&cobra.Command{Use: use, Short: short, Args: term.Arguments(strings.Fields(use)[1:]...), RunE: run})
	}
	pause := func(ctx context.Context, c *client.Client, args []string) error {
		if err := c.PauseAuto(ctx, args[0], args[1]); err != nil {
			return err
		}
		return a.Done("policy %s is paused for %s", args[0], args[1])
	}
	return term.Parent("auto", "Configure automatic failover", autoSetCommand(a), autoShowCommand(a),
		change("pause NAME DURATION", "Pause an auto-failover policy during maintenance", a.Asking(pause)),
		change("arm NAME", "Resume a paused policy, or re-arm one that has triggered", a.Changing("policy %s is armed now; 'lockstep auto show' has its checks within 10 s", (*client.Client).ArmAuto)),
		change("remove NAME", "Remove an auto-failover policy", a.Changing("policy %s is removed", (*client.Client).RemoveAuto)),
	)
}

func autoSetCommand(a *term.App) *cobra.Command {
	var asked client.AutoTerms
	var acceptNoDrill bool
	cmd := &cobra.Command{
		Use: "set NAME", Short: "Create or change an auto-failover policy", Args: term.Arguments("NAME"),
		Long: `Create or change an auto-failover policy. Settings without a flag keep their values.

With --mode advise, the policy only reports what it would do. With --mode on, the policy
fences an unreachable site with your hook or guards, forces one failover, and disarms
itself. The RPO target ('lockstep rpo set') limits the data loss it accepts,
except for the few volumes of --tolerate.

If the fence would stop clusters or instances that the policy does not recover, --mode on
is refused with their names. Repeat the command with --accept-downtime to consent.

--mode on also needs a passed drill. If a driver cannot run drills, --accept-no-drill
consents to a failover to untested replicas.`,
		Example: "  lockstep auto set berlin --clusters db@ceph,prod@ceph --to site-b --mode advise --instances --enable",
	}
	cmd.RunE = a.Asking(func(ctx context.Context, c *client.Client, args []string) error {
		if !slices.Contains([]string{"", "off", "advise", "on"}, asked.Mode) {
			return term.Usage("--mode %q: must be off, advise or on", asked.Mode)
		}

		all, err := c.AutoPolicies(ctx)
		if err != nil {
			return err
		}
		if found := policiesNamed(all, args[0]); len(found) > 0 {
			asked = keepingTerms(cmd, asked, found[0].AutoTerms)
		}
		if len(asked.Clusters) == 0 || asked.Target == "" {
			return term.Usage("a new policy needs --clusters and --to; 'lockstep auto show' lists those that exist")
		}
		if cmd.Flags().Changed("accept-no-drill") {
			asked.AcceptNoDrill = &acceptNoDrill
		}

		if err := c.SetAuto(ctx, args[0], asked); err != nil {
			return err
		}
		return a.Done("policy %s has the mode %s; 'lockstep auto show' has its checks within 10 s", args[0], cmp.Or(asked.Mode, "off"))
	})

	cmd.Flags().StringSliceVar(&asked.Clusters, "clusters", nil, "the clusters of one site, the most urgent first")
	cmd.Flags().StringVar(&asked.Target, "to", "", "the site to fail over to")
	cmd.Flags().StringVar(&asked.Mode, "mode", "", "off, advise or on; a new policy is off")
	cmd.Flags().StringVar(&asked.After, "after", "", "detection timeout: how long the site must be unreachable (1m for a new policy)")
	cmd.Flags().BoolVar(&asked.Servers, "instances", false, "also recover Nova instances")
	cmd.Flags().BoolVar(&asked.Enable, "enable", false, "let the clusters take new volumes at the target")
	cmd.Flags().StringVar(&asked.Site, "site", "", "the physical site to fence, as its nodes name it (default: inferred)")
	cmd.Flags().StringVar(&asked.Tolerate, "tolerate", "", "late or faulty replicas to accept per cluster, such as 3 (5% for a new policy)")
	cmd.Flags().BoolVar(&asked.AcceptDowntime, "accept-downtime", false, "accept that the fence stops what the policy does not recover")
	cmd.Flags().BoolVar(&acceptNoDrill, "accept-no-drill", false, "accept untested replicas if a driver cannot run drills; =false withdraws that")
	return a.TakesReason(cmd)
}

// keepingTerms copies from the existing policy the settings that no flag has changed.
func keepingTerms(cmd *cobra.Command, t, was client.AutoTerms) client.AutoTerms {
	if !cmd.Flags().Changed("clusters") {
		t.Clusters = was.Clusters
	}
	t.Target = cmp.Or(t.Target, was.Target)
	t.Mode = cmp.Or(t.Mode, was.Mode)
	t.After = cmp.Or(t.After, was.After)
	t.Servers = t.Servers || (was.Servers && !cmd.Flags().Changed("instances"))
	t.Enable = t.Enable || (was.Enable && !cmd.Flags().Changed("enable"))
	return t
}

func policiesNamed(all []client.AutoPolicy, name string) []client.AutoPolicy {
	return slices.DeleteFunc(all, func(p client.AutoPolicy) bool { return p.Name != name })
}

func autoShowCommand(a *term.App) *cobra.Command {
	return a.MayBeStale(&cobra.Command{
		Use: "show [NAME]", Short: "Show the checks and decisions of auto-failover policies", Args: cobra.MaximumNArgs(1),
		RunE: a.Reading(func(ctx context.Context, c *client.Client, args []string) error {
			all, err := c.AutoPolicies(ctx)
			if err != nil {
				return err
			}
			if len(args) > 0 {
				all = policiesNamed(all, args[0])
			}
			switch {
			case len(args) == 0, len(all) > 0:
				return a.Show(all, func(w *term.Screen) { printPolicies(w, all) })
			case a.Outdated != nil:
				return fmt.Errorf("no policy %q is known: %w", args[0], a.Outdated.Exit())
			}
			return term.Exit(term.ExitRefused, fmt.Errorf("there is no policy %q: 'lockstep auto show' lists all", args[0]))
		}),
	})
}

func printPolicies(w *term.Screen, all []client.AutoPolicy) {
	if len(all) == 0 {
		w.Say("There is no auto-failover policy, so an operator starts each failover. See 'lockstep auto set --help'.")
	}
	for i, p := range all {
		if i > 0 {
			w.Blank()
		}
		printPolicy(w, p)
	}
}

func printPolicy(w *term.Screen, p client.AutoPolicy) {
	w.Say(advice.Auto(p).Text)
	if p.Failover != nil {
		w.Say(advice.Auto(p).More)
	}
	if p.WaitsFor != "" {
		w.Say("Its run is held up at " + p.WaitsFor)
	}
	w.Blank()

	hasFailedOver := p.Failover != nil || p.SiteLabel(p.Site) == p.SiteLabel(p.Target)
	fences := cmp.Or(p.SiteLabel(p.Site), "unknown")
	if hasFailedOver {
		fences = ""
	}
	terms := term.Table{Header: []string{"STATE", "MODE", "TO", "AFTER", "INSTANCES", "ENABLE", "CLUSTERS", "FENCES", "TOLERATE"}}
	terms.Add(p.State, p.Mode, p.SiteLabel(p.Target), p.After, term.YesNo(p.Servers), term.YesNo(p.Enable), strings.Join(p.Clusters, ", "),
		fences, cmp.Or(p.Tolerate, "0"))
	w.Table(terms)
	if len(p.AcceptedClusters) > 0 && !hasFailedOver {
		w.Blank()
		w.Say("Its fence also stops the instances of " + strings.Join(p.AcceptedClusters, ", ") + ", as an operator has accepted.")
	}

	printAutoChecks(w, "AS FOUND AT "+term.Clock(p.JudgedAt), p.Checks)
	if len(p.History) > 0 {
		past := term.Table{Header: []string{"SITE UNREACHABLE AT", "RESULT", "WHY"}}
		for _, v := range p.History {
			past.Add(term.Clock(v.JudgedAt), v.State, v.Why)
		}
		w.Blank()
		w.Table(past)
	}

	if p.Run != "" {
		w.Printf("\nIts last run: lockstep history runs show %s\n", p.Run)
	}
	if p.Fence != "" || p.Failover != nil {
		steps := advice.AutoSteps(p)
		steps[0].Finding = advice.Finding{} // already printed above
		health.PrintSteps(w, steps)
	} else if advice.Auto(p).Level == advice.Bad {
		w.Printf("\nIf you know that the site is lost: %s\n", p.Command)
	}
}

func printAutoChecks(w *term.Screen, title string, checks []client.AutoCheck) {
	if len(checks) == 0 {
		return
	}
	t := term.Table{Header: []string{"CHECK", "RESULT", title}}
	for _, c := range checks {
		t.Add(c.Name, advice.AutoCheck(c).Text, c.Message)
	}
	w.Blank()
	w.Table(t)
}
