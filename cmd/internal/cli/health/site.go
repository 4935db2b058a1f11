package health

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func siteCommand(a *term.App) *cobra.Command {
	return term.Parent("site", "Name the primary site, and list or forget the storage of each site",
		a.MayBeStale(&cobra.Command{
			Use: "list", Short: "List the storage bound to each site", Args: cobra.NoArgs,
			RunE: a.Reading(func(ctx context.Context, c *client.Client, _ []string) error { return siteList(ctx, a, c) }),
		}),
		siteNameCommand(a),
		siteForgetCommand(a),
	)
}

func siteForgetCommand(a *term.App) *cobra.Command {
	var ok term.Consent
	cmd := &cobra.Command{
		Use: "forget CLUSTER SITE", Short: "Unbind a site, so that new storage can take its place", Args: term.Arguments("CLUSTER", "SITE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			warning := fmt.Sprintf("This forgets which storage is site %s of %s. The next storage that a member finds there takes its place.", args[1], args[0])
			if err := a.Confirm(ok, args[1], "forgetting a site", warning); err != nil {
				return err
			}
			done := "forgot site " + args[1] + " of %s: restart the agent of each member with the new storage; the first one binds the site again"
			return a.Changing(done, func(c *client.Client, ctx context.Context, cluster string) error {
				return c.ForgetSite(ctx, cluster, args[1])
			})(cmd, args)
		},
	}
	ok.Register(cmd)
	return a.TakesReason(cmd)
}

func siteList(ctx context.Context, a *term.App, c *client.Client) error {
	clusters, err := c.AllClusters(ctx, client.Linearizable)
	if err != nil {
		return err
	}

	sites := map[string][]client.StorageSite{}
	for _, cl := range clusters {
		sites[cl.Name] = term.NotNil(cl.Sites)
	}

	return a.Show(sites, func(w *term.Screen) {
		t := term.Table{Header: []string{"CLUSTER", "SITE", "IN USE", "STORAGE", "BOUND BY", "STATE", "FAILOVER"}}
		for _, cl := range clusters {
			byName := map[string]advice.Site{}
			for _, s := range advice.Sites(cl) {
				byName[s.Name] = s
			}
			for _, s := range cl.Sites {
				t.Add(cl.Name, cl.SiteLabel(s.BackendID), term.YesNo(s.InUse), s.Identity, s.BoundBy, byName[s.BackendID].State, byName[s.BackendID].Ready.Text)
			}
		}
		w.Table(t)
	})
}

// printSites prints the state of each site of a cluster, and whether a failover to it can work.
func printSites(w *term.Screen, cl client.Cluster) {
	if len(cl.Targets) == 0 || cl.Move != "" {
		return
	}
	t := term.Table{Header: []string{"SITE", "READY", "STATE", "LAG", "MEASURED"}}
	for _, s := range advice.Sites(cl) {
		var lag, measured string
		if r := s.Measured; r != nil {
			lag = s.Lag
			measured = r.Age + " ago by " + r.SeenBy
		} else if !s.InUse {
			measured = "not yet, or no member is reachable from this node"
		}
		t.Add(s.Label(), advice.ReadyWord(cl, s), s.State, lag, measured)
	}
	w.Blank()
	w.Table(t)
	printSiteNotes(w, cl)
}

// printSiteNotes prints what is wrong with the sites of a cluster, and what a forced failover would lose.
func printSiteNotes(w *term.Screen, cl client.Cluster) {
	type note struct{ site, text string }
	var notes []note
	for _, s := range advice.Sites(cl) {
		notes = append(notes, note{s.Label(), cmp.Or(s.Error, s.WhyNot)}, note{s.Label(), s.Replicas()})
		if s.Mode == client.Forced || s.State == client.SiteBehind {
			notes = append(notes, note{s.Label(), s.Ready.More})
		}
	}
	term.PrintErrors(w, notes, func(n note) (string, string) { return n.site, n.text })
	for _, j := range cl.Journals {
		w.Say("At " + cl.SitePhrase(j.BackendID) + ", " + advice.Journals(j) + ".")
	}
	for _, r := range cl.GroupReplication {
		sentence := advice.Group(r)
		w.Say(term.WithReason(sentence.Text, sentence.More))
	}
}
