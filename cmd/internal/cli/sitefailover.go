package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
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

// arguments checks the arguments of a failover. Without --site they name the cluster.
func (*siteFlags) arguments(cmd *cobra.Command, args []string) error {
	flags := cmd.Flags()
	if !flags.Changed("site") {
		if flags.Changed("priority") || flags.Changed("except") {
			return errors.New("--priority and --except need --site")
		}
		return arguments("CLUSTER|HOST", "[BACKEND_ID]")(cmd, args)
	}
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
func (a *app) failoverSite(cmd *cobra.Command, s siteFlags, f failoverFlags) error {
	if err := f.validate(); err != nil {
		return err
	}
	moves, err := a.movesFrom(cmd, s, f)
	if err != nil {
		return err
	}
	report := siteReport{Site: s.site, Clusters: moves}
	switch {
	case len(moves) == 0:
		return a.show(report, func(w io.Writer) error {
			_, err := fmt.Fprintf(w, "no cluster works at %s: there is nothing to fail over\n", s.site)
			return err
		})
	case f.plan:
		for _, m := range moves {
			m.foresee()
		}
		if err := a.show(report, func(w io.Writer) error { return printMoves(w, moves) }); err != nil {
			return err
		}
		return verdictOf(moves)
	}
	if err := printMoves(a.Err, moves); err != nil {
		return err
	}
	fmt.Fprintln(a.Err)
	if err := a.confirmMoves(s.site, moves, f); err != nil {
		return err
	}
	if err := a.carryOut(cmd, moves, f); err != nil {
		return err
	}
	if err := a.show(report, func(w io.Writer) error { return printResults(w, moves) }); err != nil {
		return err
	}
	return verdictOf(moves)
}

// movesFrom returns the failovers that would empty a site, in the order of their requests.
func (a *app) movesFrom(cmd *cobra.Command, s siteFlags, f failoverFlags) ([]*move, error) {
	c, ctx, cancel, err := a.client(cmd)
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
		names, known = append(names, cl.Name), append(known, places(cl)...)
		if (cl.ActiveBackendID == s.site || cl.Failover != "") && !slices.Contains(s.except, cl.Name) {
			moves = append(moves, &move{Cluster: cl.Name, From: s.site, Mode: f.mode, reason: f.reason, before: cl})
		}
	}
	if err := s.validate(names, known); err != nil {
		return nil, err
	}
	inParallel(looksAtOnce, moves, func(m *move) { m.look(ctx, c, f.target) })
	moves = slices.DeleteFunc(moves, func(m *move) bool { return m.begun.ID == "" && m.before.ActiveBackendID != s.site })
	moves = append(moves, groupMoves(ctx, c, clusters, moves, s, f)...)
	slices.SortStableFunc(moves, func(x, y *move) int { return rank(s.priority, x.Cluster) - rank(s.priority, y.Cluster) })
	return moves, nil
}

// groupMoves returns the failovers of the groups that work at a site without their cluster. They
// join the cluster, unless the user names a target.
func groupMoves(ctx context.Context, c *client.Client, clusters []client.Cluster, whole []*move, s siteFlags, f failoverFlags) (moves []*move) {
	for _, cl := range clusters {
		if slices.Contains(s.except, cl.Name) || slices.ContainsFunc(whole, func(m *move) bool { return m.Cluster == cl.Name }) {
			continue
		}
		for _, g := range cl.Groups {
			if g.Site == s.site { //mutant:site-failover-overlooks-groups
				moves = append(moves, &move{Cluster: cl.Name, Group: g.ID, From: s.site, To: or(f.target, cl.ActiveBackendID), Mode: f.mode, reason: f.reason, before: cl})
			}
		}
	}
	inParallel(looksAtOnce, moves, func(m *move) { m.plan(ctx, c) })
	return moves
}

// validate rejects names that the deployment does not have.
func (s *siteFlags) validate(clusters, sites []string) error {
	slices.Sort(sites)
	if sites = slices.Compact(sites); !slices.Contains(sites, s.site) {
		return usage("--site %q: must be the site of a cluster, one of %s", s.site, strings.Join(sites, ", "))
	}
	for flag, names := range map[string][]string{"priority": s.priority, "except": s.except} {
		for _, name := range names {
			if !slices.Contains(clusters, name) {
				return usage("--%s %q: must be a cluster, one of %s", flag, name, strings.Join(clusters, ", "))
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

// confirmMoves asks once for all forced failovers that are not under way yet.
func (a *app) confirmMoves(site string, moves []*move, f failoverFlags) error {
	due := 0
	for _, m := range moves {
		if m.due() {
			due++
		}
	}
	if f.consent == (consent{}) && (f.mode != client.Forced || due == 0) {
		return nil
	}
	return a.confirm(f.consent, site, "a forced failover", fmt.Sprintf("A forced failover of %s presumes site %s lost:\n"+
		"what has not been replicated yet stays behind.", count(due, "cluster"), site))
}

// carryOut requests the failovers and, with --wait, follows them to their end. All are
// requested before it follows any, so that they end without this command. Only the groups of
// one cluster must wait for each other.
func (a *app) carryOut(cmd *cobra.Command, moves []*move, f failoverFlags) error {
	c, ctx, cancel, err := a.clientToWait(cmd, f.wait || slices.ContainsFunc(moves, func(m *move) bool { return m.Group != "" }))
	if err != nil {
		return err
	}
	defer cancel()
	first, later := turns(moves)
	inParallel(requestsAtOnce, first, func(m *move) { m.request(ctx, c) })
	for _, m := range later {
		m.after.watch(ctx, c, &phases{lines{w: a.Err}, time.Now()})
		m.request(ctx, c)
	}
	if f.wait {
		begin, out := time.Now(), &sharedWriter{w: a.Err}
		all := &phases{lines{w: out}, begin}
		watchingLeader(ctx, c, func(reason []string) { all.warn(reason, time.Since(begin)) }, func() {
			inParallel(watchesAtOnce, moves, func(m *move) { m.watch(ctx, c, &phases{lines{w: out}, begin}) })
		})
		a.showAlarms(ctx, c, moves)
	}
	for _, m := range moves {
		m.settle()
		if m.Result == resultRunning && !f.wait {
			m.code = ExitDone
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

// showAlarms names the clusters whose old site is still writable.
func (a *app) showAlarms(ctx context.Context, c *client.Client, moves []*move) {
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if err != nil {
		fmt.Fprintf(a.Err, "the state of the old sites is unknown (%s); to see it, type: lockstep status\n", err)
	}
	for _, cl := range clusters {
		cl.OldSites = slices.DeleteFunc(cl.OldSites, func(old client.OldSite) bool { return old.State != client.OldSiteOpen })
		if slices.ContainsFunc(moves, func(m *move) bool { return m.Cluster == cl.Name }) {
			printOldSites(a.Err, cl)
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

// sharedWriter lets several goroutines write whole lines.
type sharedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

// Write implements [io.Writer].
func (s *sharedWriter) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.w.Write(p)
}
