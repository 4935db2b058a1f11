package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// planFailover shows what a failover would do. It fails if the failover would be refused.
func planFailover(a *term.App, cmd *cobra.Command, name string, f failoverFlags) error {
	c, ctx, cancel, err := a.ClientFor(cmd, f.callLimit())
	if err != nil {
		return err
	}
	defer cancel()
	p, err := planOf(ctx, c, name, f)
	if err != nil {
		return f.explainRefusal(a, cmd, err, name)
	}
	if err := a.Show(p, func(w *term.Screen) { printPlan(w, p) }); err != nil {
		return err
	}
	if !p.Possible {
		refusal := fmt.Errorf("this failover of %s would be refused", cmp.Or(p.Group, p.Cluster))
		return f.explainRefusal(a, cmd, term.Exit(term.ExitRefused, refusal), name)
	}
	return nil
}

// planOf shows attached clients as a warning, and not as a refusal, because the user can consent to them.
func planOf(ctx context.Context, c *client.Client, name string, f failoverFlags) (p client.Plan, err error) {
	f.attached = f.attached || (f.group == "" && f.mode == client.Planned)
	err = clusterOrHost(name, func(cluster, host string) error {
		p, err = c.PlanRun(ctx, f.request(cluster, host))
		return err
	})
	return p, err
}

// confirmForced shows what is at stake, and asks the user to confirm a forced failover.
func confirmForced(a *term.App, cmd *cobra.Command, name string, f failoverFlags, p client.Plan) error {
	subject := cmp.Or(f.group, name)
	warning := []string{
		fmt.Sprintf("A forced failover of %s to %s presumes the active site lost:", subject, p.SiteName(cmp.Or(f.target, "its replication target"))),
		"what has not been replicated yet stays behind.",
	}
	showStakes(a, p)
	switch {
	case p.Completes:
		warning = []string{fmt.Sprintf("This promotes the pending volumes of %s at %s:", subject, p.SiteName(p.Target)), warning[1]}
	case switchesNothing(p):
		warning = []string{fmt.Sprintf("%s is already active at %s, so no volume changes its site.", subject, p.SiteName(p.Target))}
	case p.Version != "" && p.From == p.Target: // the cluster is held
		warning = []string{fmt.Sprintf("This lets %s serve from %s again.", subject, p.SiteName(p.Target)), "What only another site has stays behind."}
	}
	warning = slices.Concat(switchoverOffer(a, cmd, p), advice.ServerStakes(f.run, sourceOf(p)), advice.PointStakes(f.recovery, f.point), warning)
	return a.Confirm(f.consent, subject, "a forced failover", warning...)
}

// switchesNothing reports whether a plan starts no failover. Only such a plan omits the check of the quorum.
func switchesNothing(p client.Plan) bool {
	checksQuorum := slices.ContainsFunc(p.Checks, func(c client.Check) bool { return c.Name == "quorum" })
	return p.Possible && p.From == p.Target && !checksQuorum
}

// switchoverOffer is empty unless a switchover could replace the forced failover of a plan.
func switchoverOffer(a *term.App, cmd *cobra.Command, p client.Plan) []string {
	if p.Version == "" || p.Completes || p.Group != "" {
		return nil
	}
	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return nil
	}
	defer cancel()
	ctx, stop := context.WithTimeout(ctx, term.Probe) // advice must not delay an emergency
	defer stop()
	cl, err := c.Cluster(ctx, p.Cluster)
	if err != nil || !advice.CanSwitchOver(cl, p.Target) {
		return nil
	}
	return advice.SwitchoverOffer(p.SitePhrase(p.From), cl.Name+" "+p.SiteLabel(p.Target))
}

// confirmPlanned does the same for a planned failover, but only if volumes stay behind, servers stop, or
// clients keep running. It reports whether the user allows attached clients. Programs are not asked: the
// nodes refuse what would lose writes, unless a flag allows it.
func confirmPlanned(a *term.App, cmd *cobra.Command, name string, f failoverFlags, p client.Plan) (allowAttached bool, _ error) {
	if !f.asks(a) {
		warnOfStrandedVolumes(a, cmd, name, f)
	}

	warning := plannedWarning(p, name, f)
	hasPlan := p.Version != ""
	willBeRefused := hasPlan && !p.Possible // the request will say why
	isExemptProgram := !a.CanAsk() && !f.run.HostsOff
	needsConsent := len(warning) > 0 && !willBeRefused && !isExemptProgram
	hasConsentFlag := f.consent != (term.Consent{})
	if !needsConsent && !hasConsentFlag {
		return f.attached, nil
	}

	// A person consents only to the clients that the plan has shown. --yes shows no plan, so it allows none.
	showStakes(a, p)
	return f.attached || p.AttachedClients > 0, a.Confirm(f.consent, cmp.Or(f.group, name), "a planned failover", warning...)
}

// plannedWarning returns the lines that precede the confirmation of a planned failover.
func plannedWarning(p client.Plan, name string, f failoverFlags) []string {
	warning := append(advice.ServerStakes(f.run, sourceOf(p)), advice.AttachedStakes(p.AttachedClients)...)
	if slices.ContainsFunc(p.Checks, client.Check.Strands) {
		warning = append(warning, "The volumes that stay lose no data, but cannot be used until a failover back.")
	}
	if !f.alwaysAsk {
		return warning
	}
	action := fmt.Sprintf("This switches %s to %s", cmp.Or(f.group, name), p.SiteName(cmp.Or(p.Target, f.target, "its replication target")))
	if p.AttachedClients > 0 || f.attached {
		return append(warning, action+".")
	}
	return append(warning, action+", and loses no data.")
}

// warnOfStrandedVolumes names what a planned failover leaves behind, for a user who will see no plan.
func warnOfStrandedVolumes(a *term.App, cmd *cobra.Command, name string, f failoverFlags) {
	f.run = client.RunOptions{} // or the plan would wait for Nova
	c, ctx, cancel, err := a.Client(cmd)
	if err != nil {
		return
	}
	defer cancel()
	p, _ := planOf(ctx, c, name, f) // the request reports any error
	if i := slices.IndexFunc(p.Checks, client.Check.Strands); i >= 0 && p.Possible {
		a.Err.Say("warning: of the volumes, " + p.Checks[i].Message)
	}
}

// stakes returns the plan of a failover for a user who will be asked. If the nodes do not
// answer, the plan is empty, and the request will say so. An unknown name or a missing site is an
// error, so that the user need not confirm it.
func stakes(a *term.App, cmd *cobra.Command, name string, f failoverFlags) (client.Plan, error) {
	if !f.asks(a) {
		return client.Plan{}, nil
	}
	c, ctx, cancel, err := a.ClientFor(cmd, f.callLimit())
	if err != nil {
		return client.Plan{}, err
	}
	defer cancel()
	p, err := planOf(ctx, c, name, f)
	if term.Missing(err) {
		return client.Plan{}, f.explainRefusal(a, cmd, err, name)
	}
	if p.Version != "" && !p.Possible && f.group == "" {
		return p, checkTargetSite(a, cmd, p.Cluster, p.Target)
	}
	return p, nil
}

func showStakes(a *term.App, p client.Plan) {
	if p.Version == "" {
		return
	}
	printPlan(a.Err, p)
	a.Err.Blank()
}

func printPlan(w *term.Screen, p client.Plan) {
	w.Printf("%s: %s -> %s, %s\n", cmp.Or(p.Group, p.Cluster), p.SiteLabel(p.From), cmp.Or(p.SiteLabel(p.Target), "?"), p.Mode)
	if p.Expected != "" {
		w.Printf("the volumes usually switch in %s; instances and hooks take extra time\n", p.Expected)
	}
	w.Blank()
	t := term.Table{Header: []string{"CHECK", "RESULT", "FOUND"}}
	for _, c := range p.Checks {
		found := c.Message
		if !c.MeasuredAt.IsZero() {
			found += " (measured " + since(p.MadeAt.Sub(c.MeasuredAt)) + ")"
		}
		t.Add(c.Label(), c.Result, found)
	}
	w.Table(t)
	if p.Servers != nil {
		w.Blank()
		printServerPlan(w, *p.Servers)
	}
	w.Printf("\nplan version: %s\n", p.Version)
}

// since says how old a measurement is.
func since(age time.Duration) string {
	if age < time.Second {
		return "just now"
	}
	return age.Round(time.Second).String() + " ago"
}

// sourceOf names the site that a failover leaves. It is empty if the plan switches no site, or is missing.
func sourceOf(p client.Plan) string {
	if p.From == p.Target {
		return ""
	}
	return p.SiteName(p.From)
}
