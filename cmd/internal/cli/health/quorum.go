package health

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/nodes"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func quorumCommand(a *term.App) *cobra.Command {
	var site string
	simulate := &cobra.Command{
		Use: "simulate --lose SITE", Short: "Check whether the deployment survives the loss of a site", Args: cobra.NoArgs,
		Long: `Check whether the loss of a site would leave a quorum, and a member and storage for each
cluster. Name a site from the nodes' configuration, or a single node. Nothing is changed.
The exit code is 9 if something would stop.`,
		RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error { return simulateLoss(ctx, a, c, site) }),
	}
	simulate.Flags().StringVar(&site, "lose", "", "site or node to lose (required)")
	_ = simulate.MarkFlagRequired("lose") // the flag exists
	return term.Parent("quorum", "Show what the loss of each site would stop",
		a.MayBeStale(&cobra.Command{
			Use: "show", Short: "Show what the loss of each site would stop", Args: cobra.NoArgs,
			RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error { return quorumShow(ctx, a, c) }),
		}),
		simulate,
	)
}

func printRules(w *term.Screen, r client.AutopilotRules) {
	when := nodes.Removal(r)
	if when == r.RemoveNodeAfter {
		when = "after " + when
	}
	w.Printf("\nvoters                  at most %d\nspares take over votes  after %s\ndead nodes are removed  %s\n", r.Voters, r.ReplaceVoterAfter, when)
}

func quorumShow(ctx context.Context, a *term.App, c *client.Client) error {
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if err != nil {
		return err
	}
	q, err := askQuorum(ctx, c)
	if err != nil {
		return err
	}
	autopilot, err := c.Autopilot(ctx)
	if err != nil {
		return err
	}

	now, losses := q.NoLeader(), q.Losses(clusters)
	if a.Outdated == nil {
		now = advice.Sentence{Text: q.Count().Text + ", and " + q.Count().More + "."}
	}

	return a.Show(losses, func(w *term.Screen) {
		printVoters(w, now, q)
		PrintSteps(w, q.Next(clusters...))
		t := term.Table{Header: []string{"SITE", "NODES", "VOTERS LEFT", "IF IT IS LOST"}}
		for _, l := range losses {
			t.Add(l.SiteLabel(l.Site), strings.Join(l.Nodes, ","), fmt.Sprintf("%d of %d", l.Left, l.Voters), l.Verdict().Text)
		}
		w.Blank()
		w.Table(t)
		printRules(w, autopilot.AutopilotRules)
	})
}

func simulateLoss(ctx context.Context, a *term.App, c *client.Client, site string) error {
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if err != nil {
		return err
	}
	peers, err := c.Peers(ctx)
	if err != nil {
		return err
	}

	if i := slices.IndexFunc(peers, func(p client.Peer) bool { return p.ID == site }); i >= 0 {
		peers[i].Site = "" // only this node is lost, and not its site
	}
	q := advice.QuorumOf(client.Status{}, peers)
	naming := q.Naming()
	if known := q.Sites(); !slices.Contains(known, naming.SiteID(site)) {
		return term.Usage("--lose %q: must be a node, or the key site of one: %s", site, strings.Join(naming.SiteLabels(known), ", "))
	}

	l := q.Lose(naming.SiteID(site), clusters)
	err = a.Show(l, func(w *term.Screen) {
		t := term.Table{Header: []string{"CLUSTER", "MEMBERS LEFT", "STORAGE LEFT", "PROBLEM"}}
		for _, cl := range l.Clusters {
			t.Add(cl.Name, strings.Join(cl.Members, ","), strings.Join(cl.SiteLabels(cl.Storage), ","), cl.Problem)
		}
		w.Printf("%d of %s left without %s, and a leader needs %d.\n\n", l.Left, explain.Count(l.Voters, "voter"), site, q.Needed)
		w.Table(t)
	})
	if err != nil || l.Survives {
		return err
	}
	return term.Exit(term.ExitFragile, fmt.Errorf("the loss of %s would stop something: %s", site, l.Problems()))
}
