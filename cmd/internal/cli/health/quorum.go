package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/nodes"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func quorumCommand(a *term.App) *cobra.Command {
	var site string
	simulate := &cobra.Command{
		Use: "simulate --lose SITE", Short: "Tell whether the loss of a site would stop anything", Args: cobra.NoArgs,
		Long: `Tell whether a leader, and for each cluster a member and its storage, would remain
without a site. The site is the name in the nodes' configuration, or the name of a
node. Nothing is changed. If something would stop, the exit code is 9.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return simulateLoss(a, cmd, site) },
	}
	simulate.Flags().StringVar(&site, "lose", "", "site or node to lose (required)")
	_ = simulate.MarkFlagRequired("lose") // the flag exists
	return term.Parent("quorum", "Show what the loss of each site would stop",
		a.MayBeStale(&cobra.Command{
			Use: "show", Short: "Show what the loss of each site would stop", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return quorumShow(a, cmd) },
		}),
		simulate,
	)
}

// deployment returns the nodes and clusters as the leader sees them.
func deployment(a *term.App, cmd *cobra.Command) (peers []client.Peer, clusters []client.Cluster, err error) {
	c, ctx, cancel, err := a.Reader(cmd)
	if err != nil {
		return nil, nil, err
	}
	defer cancel()
	if clusters, err = c.AllClusters(ctx, client.Linearizable); err != nil {
		return nil, nil, err
	}
	peers, err = c.Peers(ctx)
	return peers, clusters, err
}

// askRules returns how the leader changes the votes and members by itself.
func askRules(a *term.App, cmd *cobra.Command) (client.AutopilotRules, error) {
	c, ctx, cancel, err := a.Reader(cmd)
	if err != nil {
		return client.AutopilotRules{}, err
	}
	defer cancel()
	autopilot, err := c.Autopilot(ctx)
	return autopilot.AutopilotRules, err
}

func printRules(w *term.Screen, r client.AutopilotRules) {
	when := nodes.Removal(r)
	if when == r.RemoveNodeAfter {
		when = "after " + when
	}
	w.Printf("\nvoters                  at most %d\nspares take over votes  after %s\ndead nodes are removed  %s\n", r.Voters, r.ReplaceVoterAfter, when)
}

func quorumShow(a *term.App, cmd *cobra.Command) error {
	peers, clusters, err := deployment(a, cmd)
	if err != nil {
		return err
	}
	rules, err := askRules(a, cmd)
	if err != nil {
		return err
	}
	all := []loss{}
	for _, site := range siteNames(peers) {
		all = append(all, lose(site, peers, clusters))
	}
	return a.Show(all, func(w *term.Screen) {
		t := term.Table{Header: []string{"SITE", "NODES", "VOTERS LEFT", "IF IT IS LOST"}}
		for _, l := range all {
			t.Add(l.Site, strings.Join(l.Nodes, ","), fmt.Sprintf("%d of %d", l.Left, l.Voters), cmp.Or(l.problems(), "all continues"))
		}
		w.Table(t)
		printRules(w, rules)
	})
}

func simulateLoss(a *term.App, cmd *cobra.Command, site string) error {
	peers, clusters, err := deployment(a, cmd)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(peers, func(p client.Peer) bool { return p.ID == site }); i >= 0 {
		peers[i].Site = "" // only this node is lost, and not its site
	}
	if known := siteNames(peers); !slices.Contains(known, site) {
		return term.Usage("--lose %q: must be a node, or the key site of one: %s", site, strings.Join(known, ", "))
	}
	l := lose(site, peers, clusters)
	err = a.Show(l, func(w *term.Screen) {
		t := term.Table{Header: []string{"CLUSTER", "MEMBERS LEFT", "STORAGE LEFT", "PROBLEM"}}
		for _, cl := range l.Clusters {
			t.Add(cl.Name, strings.Join(cl.Members, ","), strings.Join(cl.Storage, ","), cl.Problem)
		}
		w.Printf("%d of %s left without %s, and a leader needs %d.\n\n", l.Left, term.Count(l.Voters, "voter"), site, l.Voters/2+1)
		w.Table(t)
	})
	if err != nil || l.Survives {
		return err
	}
	return term.Exit(term.ExitFragile, fmt.Errorf("the loss of %s would stop something: %s", site, l.problems()))
}

// siteNames returns the names of all sites, sorted.
func siteNames(peers []client.Peer) (names []string) {
	for _, p := range peers {
		names = append(names, SiteOf(p))
	}
	slices.Sort(names)
	return slices.Compact(names)
}
