package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/departure"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// siteFlags are the flags of a failover of all clusters of a site.
type siteFlags struct {
	site     string
	priority []string
	except   []string
}

func (s *siteFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.site, "site", "", "instead of CLUSTER: fail over every cluster and group that works at this site")
	cmd.Flags().StringSliceVar(&s.priority, "priority", nil, "with --site: clusters to fail over first, comma-separated")
	cmd.Flags().StringSliceVar(&s.except, "except", nil, "with --site: clusters to leave where they are, comma-separated")
}

// selects reports whether a cluster is active at the site, and is no exception.
func (s *siteFlags) selects(cl client.Cluster) bool {
	return cl.ActiveBackendID == cl.SiteID(s.site) && !slices.Contains(s.except, cl.Name)
}

// siteOr checks the arguments of a failover. Without --site they name the cluster.
func siteOr(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch flags := cmd.Flags(); {
		case flags.Changed("site"):
			return siteAlone(cmd, args)
		case flags.Changed("priority") || flags.Changed("except"):
			return errors.New("--priority and --except need --site")
		}
		return term.Arguments(names...)(cmd, args)
	}
}

func siteAlone(cmd *cobra.Command, args []string) error {
	flags := cmd.Flags()
	if len(args) > 0 {
		return fmt.Errorf("unexpected argument %q: --site selects the clusters, and --to their target", args[0])
	}
	for _, other := range []string{"group", "idempotency-key", "plan-version"} {
		if flags.Changed(other) {
			return fmt.Errorf("--site and --%s: must not be both", other)
		}
	}
	return nil
}

// siteReport is the output of a failover of all clusters of a site.
type siteReport struct {
	Site     string  `json:"site"`
	Clusters []*move `json:"clusters"`
}

// failoverSite fails over every cluster that is active at a site.
func failoverSite(a *term.App, cmd *cobra.Command, s siteFlags, f failoverFlags) error {
	if err := f.validate(); err != nil {
		return err
	}
	if err := f.awaitHistory(a, cmd, s.selects); err != nil {
		return err
	}
	return untilCurrent(a, f.consent, func() error { return confirmAndLeaveSite(a, cmd, s, f) })
}

// confirmAndLeaveSite is one attempt of [failoverSite].
func confirmAndLeaveSite(a *term.App, cmd *cobra.Command, s siteFlags, f failoverFlags) error {
	order := departure.Order{Site: s.site, Target: f.target, Mode: f.mode, Reason: f.reason, RunOptions: f.run, Priority: s.priority, Except: s.except}
	order.Recovery = f.recovery
	order.Point = f.point
	order.AllowGap = f.allowGap
	order.AllowWorkingSite = f.allowWorkingSite
	order.AllowAttached = f.mode == client.Planned // so the plan only warns of attached clients
	plan, err := planSite(a, cmd, order, f.callLimit())
	if err != nil {
		return err
	}

	moves := []*move{}
	for _, m := range plan {
		moves = append(moves, &move{Move: m, except: s.except})
	}
	report := siteReport{Site: s.site, Clusters: moves}

	switch {
	case len(moves) == 0:
		return a.Show(report, func(w *term.Screen) {
			w.Printf("no cluster has to leave %s: there is nothing to fail over\n", client.Naming{}.SiteName(s.site))
			if f.run.Enable {
				w.Line("--enable has had no effect; to see which clusters need it, type: lockstep status")
			}
		})
	case f.plan:
		for _, m := range moves {
			m.fillFromDryRun()
		}
		if err := a.Show(report, func(w *term.Screen) { printMoves(w, plan) }); err != nil {
			return err
		}
		return verdictOf(moves)
	}

	if err := confirmMoves(a, order, plan, f); err != nil {
		return err
	}
	if f.asks(a) {
		if err := consentToMoves(a, cmd, plan); err != nil {
			return err
		}
	}

	plan.AllowAttached(f.attached || (f.asks(a) && plan.AttachedClients() > 0))
	if err := carryOut(a, cmd, plan, moves, f); err != nil {
		return err
	}

	if err := a.Show(report, func(w *term.Screen) { printResults(w, moves) }); err != nil {
		return err
	}
	return verdictOf(moves)
}

// planSite returns the checked failovers that would move all clusters away from a site.
func planSite(a *term.App, cmd *cobra.Command, order departure.Order, limit time.Duration) (departure.Moves, error) {
	c, ctx, cancel, err := a.ClientFor(cmd, limit)
	if err != nil {
		return nil, err
	}
	defer cancel()
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if err != nil {
		return nil, err
	}
	moves, err := order.Moves(ctx, c, clusters)
	if err != nil {
		return nil, term.Usage("--%w", err)
	}
	moves.Check(ctx, c)
	if cmd.Context().Err() != nil {
		return nil, errors.New("interrupted before any failover was requested")
	}
	return moves, nil
}

// confirmMoves shows the plan. It asks once for all failovers that are not under way yet, if they are forced,
// stop servers, or leave clients running.
func confirmMoves(a *term.App, o departure.Order, moves departure.Moves, f failoverFlags) error {
	printMoves(a.Err, moves)
	a.Err.Blank()
	if err := moves.Veto(); err != nil {
		return term.Exit(term.ExitRefused, err)
	}

	// A forced failover and --hosts-off always need consent. The other risks are only put to a person.
	affectsGuests := o.Servers || moves.AttachedClients() > 0
	asksPerson := (affectsGuests || f.alwaysAsk) && a.CanAsk()
	isRisky := asksPerson || o.HostsOff || o.Mode == client.Forced
	needsConsent := isRisky && slices.ContainsFunc(moves, (*departure.Move).Due)
	hasConsentFlag := f.consent != (term.Consent{})
	if !needsConsent && !hasConsentFlag {
		return nil
	}

	warning := append(siteSwitchoverOffer(o, moves), o.Stakes(moves)...)
	return a.Confirm(f.consent, o.Site, "a "+o.Mode+" failover", warning...)
}

// siteSwitchoverOffer is empty unless a switchover could replace every forced failover.
func siteSwitchoverOffer(o departure.Order, moves departure.Moves) []string {
	needsForce := func(m *departure.Move) bool { return m.Group != "" || !advice.CanSwitchOver(m.Before, m.To) }
	if o.Mode != client.Forced || slices.ContainsFunc(moves, needsForce) {
		return nil
	}
	arguments := "--site " + o.Site
	if o.Target != "" {
		arguments += " --to " + o.Target
	}
	if len(o.Except) > 0 {
		arguments += " --except " + strings.Join(o.Except, ",")
	}
	return advice.SwitchoverOffer(moves.CommonNaming().SitePhrase(o.Site), arguments)
}

// carryOut requests the failovers and, with --wait, follows them to their end. All are
// requested before it follows any, so that they end without this command. Only the groups of
// one cluster must wait for each other.
func carryOut(a *term.App, cmd *cobra.Command, plan departure.Moves, moves []*move, f failoverFlags) error {
	limit := f.limit()
	if slices.ContainsFunc(moves, func(m *move) bool { return m.Group != "" }) {
		limit = term.WaitTimeout
	}
	c, ctx, cancel, err := a.ClientFor(cmd, limit)
	if err != nil {
		return err
	}
	defer cancel()

	// watchSince returns a function that watches one failover to its end, and prints the times since begin.
	watchSince := func(begin time.Time) func(*departure.Move) {
		return func(planned *departure.Move) {
			m := moves[slices.Index(plan, planned)]
			m.watch(ctx, c, newJournal(a.Err, begin))
		}
	}
	_ = submit(ctx, a, c, f.wait, func() error { return plan.Request(ctx, c) }) // each move keeps its own error
	plan.RequestRest(ctx, c, watchSince(time.Now()))

	if f.wait {
		waiting := &lines{w: a.Err}
		watchingLeader(ctx, c, waiting.warn, func() { plan.Watch(watchSince(time.Now())) })
		showAlarms(ctx, a, c, moves)
	}

	for _, m := range moves {
		m.fillFromOutcome()
		if m.Result == resultUnknown && cmd.Context().Err() != nil {
			m.Why = "interrupted before a node answered"
		}
		if m.Result == resultRunning && !f.wait {
			m.code = term.ExitDone
		}
	}
	return nil
}

// showAlarms names the clusters whose former primary is still writable, or whose instances are not recovered. It
// also counts the stale attachments.
func showAlarms(ctx context.Context, a *term.App, c *client.Client, moves []*move) {
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if ctx.Err() != nil {
		a.Err.Line("this command has stopped waiting, and the accepted failovers continue; to see them, type: lockstep status")
		return
	}
	if err != nil {
		a.Err.Printf("the state of the former primaries is unknown (%s); to see it, type: lockstep status\n", err)
	}
	for _, cl := range clusters {
		cl.OldSites = slices.DeleteFunc(cl.OldSites, func(old client.OldSite) bool { return old.State != client.OldSiteOpen })
		if slices.ContainsFunc(moves, func(m *move) bool { return m.Cluster == cl.Name }) {
			health.PrintOldSites(a.Err, cl)
			health.PrintSteps(a.Err, advice.Following(cl))
		}
	}
	showStaleAttachments(ctx, a, c)
}

// phases prints a line for each phase of one failover among others, but none for its
// members.
type phases struct {
	lines

	begin time.Time // of all of them
}

func (p *phases) show(f client.Failover, _ time.Duration) {
	f.Members = nil
	p.lines.show(f, time.Since(p.begin))
}
