package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/health"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const (
	requestsAtOnce = 8  // a few milliseconds each
	looksAtOnce    = 32 // a plan takes seconds if the nodes at the site are lost
	watchesAtOnce  = 64 // a node answers at most 128 blocking reads of one address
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

func (s *siteFlags) exceptFlag() string {
	if len(s.except) == 0 {
		return ""
	}
	return " --except " + strings.Join(s.except, ",")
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
	for _, other := range []string{"group", "allow-attached", "idempotency-key", "plan-version"} {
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

// failoverSite fails over every cluster that works at a site.
func failoverSite(a *term.App, cmd *cobra.Command, s siteFlags, f failoverFlags) error {
	if err := f.validate(); err != nil {
		return err
	}
	moves, err := movesFrom(a, cmd, s, f)
	if err != nil {
		return err
	}
	report := siteReport{Site: s.site, Clusters: moves}
	switch {
	case len(moves) == 0:
		return a.Show(report, func(w *term.Screen) {
			w.Printf("no cluster works at %s: there is nothing to fail over\n", s.site)
			if f.run.Enable {
				w.Line("--enable has had no effect; to see which clusters need it, type: lockstep status")
			}
		})
	case f.plan:
		for _, m := range moves {
			m.foresee()
		}
		if err := a.Show(report, func(w *term.Screen) { printMoves(w, moves) }); err != nil {
			return err
		}
		return verdictOf(moves)
	}
	printMoves(a.Err, moves)
	a.Err.Blank()
	if err := vetoMoves(moves); err != nil {
		return err
	}
	if err := confirmMoves(a, s.site, moves, f); err != nil {
		return err
	}
	if err := carryOut(a, cmd, moves, f); err != nil {
		return err
	}
	if err := a.Show(report, func(w *term.Screen) { printResults(w, moves) }); err != nil {
		return err
	}
	return verdictOf(moves)
}

// movesFrom returns the failovers that would empty a site, in the order of their requests.
func movesFrom(a *term.App, cmd *cobra.Command, s siteFlags, f failoverFlags) ([]*move, error) {
	c, ctx, cancel, err := a.ClientFor(cmd, f.callLimit())
	if err != nil {
		return nil, err
	}
	defer cancel()
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if err != nil {
		return nil, err
	}
	var names, known []string
	moves := []*move{}
	for _, cl := range clusters {
		names, known = append(names, cl.Name), append(known, advice.SiteNames(cl)...)
		if (cl.ActiveBackendID == s.site || underWay(cl) != "" || f.run.Servers && advice.ServersWait(cl)) && !slices.Contains(s.except, cl.Name) {
			moves = append(moves, &move{Cluster: cl.Name, From: s.site, Mode: f.mode, reason: f.reason, options: f.run, except: s.exceptFlag(), before: cl})
		}
	}
	if err := s.validate(names, known); err != nil {
		return nil, err
	}
	inParallel(looksAtOnce, moves, func(m *move) { m.look(ctx, c, f.target) })
	moves = slices.DeleteFunc(moves, func(m *move) bool { return m.begun.ID == "" && !m.resumes && m.before.ActiveBackendID != s.site })
	joinMoves(moves)
	moves = append(moves, groupMoves(clusters, moves, s, f)...)
	inParallel(looksAtOnce, moves, func(m *move) { m.plan(ctx, c) })
	slices.SortStableFunc(moves, func(x, y *move) int { return rank(s.priority, x.Cluster) - rank(s.priority, y.Cluster) })
	return moves, nil
}

// groupMoves returns the failovers of the groups that work at a site without their cluster. They
// join the cluster, unless the user names a target.
func groupMoves(clusters []client.Cluster, whole []*move, s siteFlags, f failoverFlags) (moves []*move) {
	for _, cl := range clusters {
		if slices.Contains(s.except, cl.Name) || slices.ContainsFunc(whole, func(m *move) bool { return m.Cluster == cl.Name }) {
			continue
		}
		for _, g := range cl.Groups {
			if g.Site == s.site { //mutant:site-failover-overlooks-groups
				moves = append(moves, &move{
					Cluster: cl.Name, Group: g.ID, From: s.site, To: cmp.Or(f.target, cl.ActiveBackendID), Mode: f.mode,
					reason: f.reason, except: s.exceptFlag(), before: cl,
				})
			}
		}
	}
	return moves
}

// validate rejects names that the deployment does not have.
func (s *siteFlags) validate(clusters, sites []string) error {
	slices.Sort(sites)
	if sites = slices.Compact(sites); !slices.Contains(sites, s.site) {
		return term.Usage("--site %q: must be the site of a cluster, one of %s", s.site, strings.Join(sites, ", "))
	}
	for flag, names := range map[string][]string{"priority": s.priority, "except": s.except} {
		for _, name := range names {
			if !slices.Contains(clusters, name) {
				return term.Usage("--%s %q: must be a cluster, one of %s", flag, name, strings.Join(clusters, ", "))
			}
		}
	}
	return nil
}

// rank returns the place of a name in a list. The names that it lacks come last.
func rank(list []string, name string) int {
	if i := slices.Index(list, name); i >= 0 {
		return i
	}
	return len(list)
}

// confirmMoves asks once for all failovers that are not under way yet, if they are forced or stop servers.
func confirmMoves(a *term.App, site string, moves []*move, f failoverFlags) error {
	due, switching := slices.ContainsFunc(moves, (*move).due), 0
	for _, m := range moves {
		if m.due() && !m.resumes {
			switching++
		}
	}
	warning, needed := advice.ServerStakes(f.run), f.run.Servers && a.CanAsk() || f.run.HostsOff || f.mode == client.Forced
	if f.mode == client.Forced && switching > 0 {
		warning = append(warning, fmt.Sprintf("A forced failover of %s presumes site %s lost:", explain.Count(switching, "cluster"), site),
			"what has not been replicated yet stays behind.")
	}
	if f.consent == (term.Consent{}) && (!needed || !due) {
		return nil
	}
	return a.Confirm(f.consent, site, "a "+f.mode+" failover", warning...)
}

// carryOut requests the failovers and, with --wait, follows them to their end. All are
// requested before it follows any, so that they end without this command. Only the groups of
// one cluster must wait for each other.
func carryOut(a *term.App, cmd *cobra.Command, moves []*move, f failoverFlags) error {
	limit := f.limit()
	if slices.ContainsFunc(moves, func(m *move) bool { return m.Group != "" }) {
		limit = term.WaitTimeout
	}
	c, ctx, cancel, err := a.ClientFor(cmd, limit)
	if err != nil {
		return err
	}
	defer cancel()
	first, later := turns(moves)
	_ = asking(ctx, a, c, f.wait, func() error { // each move keeps its own error
		inParallel(requestsAtOnce, first, func(m *move) { m.request(ctx, c) })
		if i := slices.IndexFunc(first, func(m *move) bool { return client.Passing(m.err) }); i >= 0 {
			return first[i].err
		}
		return nil
	})
	for _, m := range later {
		m.after.watch(ctx, c, newJournal(a.Err, time.Now()))
		m.request(ctx, c)
	}
	if f.wait {
		begin := time.Now()
		all := &phases{lines{w: a.Err}, begin}
		watchingLeader(ctx, c, func(reason []string) { all.warn(reason, time.Since(begin)) }, func() {
			inParallel(watchesAtOnce, moves, func(m *move) { m.watch(ctx, c, newJournal(a.Err, begin)) })
		})
		showAlarms(ctx, a, c, moves)
	}
	for _, m := range moves {
		m.settle()
		if m.Result == resultRunning && !f.wait {
			m.code = term.ExitDone
		}
	}
	return nil
}

// turns returns the first move of each cluster, and the others, which each come after another.
func turns(moves []*move) (first, later []*move) {
	last := map[string]*move{}
	for _, m := range moves {
		if m.after, last[m.Cluster] = last[m.Cluster], m; m.after == nil {
			first = append(first, m)
		} else {
			later = append(later, m)
		}
	}
	return first, later
}

// showAlarms names the clusters whose old site is still writable, or whose servers have not followed.
func showAlarms(ctx context.Context, a *term.App, c *client.Client, moves []*move) {
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if err != nil {
		a.Err.Printf("the state of the old sites is unknown (%s); to see it, type: lockstep status\n", err)
	}
	for _, cl := range clusters {
		cl.OldSites = slices.DeleteFunc(cl.OldSites, func(old client.OldSite) bool { return old.State != client.OldSiteOpen })
		if slices.ContainsFunc(moves, func(m *move) bool { return m.Cluster == cl.Name }) {
			health.PrintOldSites(a.Err, cl)
			health.PrintSteps(a.Err, advice.Following(cl))
		}
	}
}

// inParallel calls do for each move, for at most limit of them at once and in their order.
func inParallel(limit int, moves []*move, do func(*move)) {
	queue := make(chan *move)
	var wg sync.WaitGroup
	for range min(limit, len(moves)) {
		wg.Go(func() {
			for m := range queue {
				do(m)
			}
		})
	}
	for _, m := range moves {
		queue <- m
	}
	close(queue)
	wg.Wait()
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
