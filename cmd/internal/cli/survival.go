package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-storage/lockstep/api/client"
)

// loss is what the loss of one site would leave of the deployment.
type loss struct {
	Site     string        `json:"site"`
	Nodes    []string      `json:"nodes"`  // the nodes at that site
	Voters   int           `json:"voters"` // of the whole deployment
	Left     int           `json:"left"`   // voters that are up and elsewhere
	Majority bool          `json:"majority"`
	Clusters []clusterLoss `json:"clusters"`
	Survives bool          `json:"survives"` // there is a majority, and every cluster can work
}

// clusterLoss is what the loss of a site would leave of a cluster.
type clusterLoss struct {
	Name    string   `json:"name"`
	Members []string `json:"members"` // members that are up and elsewhere
	Storage []string `json:"storage"` // where the cluster can work
	Problem string   `json:"problem"` // empty if the cluster can work
}

// siteOf returns the site of a node. A node without one is a site of its own.
func siteOf(p client.Peer) string { return or(p.Site, p.ID) }

// lose returns what remains of the deployment without a site.
func lose(site string, peers []client.Peer, clusters []client.Cluster) loss {
	l := loss{Site: site, Nodes: []string{}, Clusters: []clusterLoss{}}
	named := false // a node without a site is lost alone, and no storage with it
	for _, p := range peers {
		named = named || p.Site == site
		at := siteOf(p) == site
		if at {
			l.Nodes = append(l.Nodes, p.ID)
		}
		if p.Suffrage == voter {
			l.Voters++
			if p.Alive && !at {
				l.Left++
			}
		}
	}
	l.Majority = 2*l.Left > l.Voters
	l.Survives = l.Majority
	for _, cl := range clusters {
		left := clusterLoss{Name: cl.Name, Members: membersWithout(l.Nodes, cl)}
		left.Storage = slices.DeleteFunc(storageOf(cl), func(place string) bool { return named && lostWith(site, place, cl) })
		left.Problem = left.problem(cl)
		l.Clusters = append(l.Clusters, left)
		l.Survives = l.Survives && left.Problem == ""
	}
	return l
}

func (l clusterLoss) problem(cl client.Cluster) string {
	switch {
	case cl.Held:
		return "is held, so no member serves"
	case cl.Error != "":
		return cl.Error
	case len(l.Members) == 0:
		return "no member is left"
	case len(l.Storage) == 0:
		return "no storage is left to which it could fail over now"
	}
	return ""
}

// membersWithout returns the members of a cluster that are not on the nodes, and not known to be
// down.
func membersWithout(nodes []string, cl client.Cluster) []string {
	members := []string{}
	for _, m := range cl.Members {
		if (m.Up == nil || *m.Up) && !slices.Contains(nodes, m.Node) {
			members = append(members, m.Host)
		}
	}
	return members
}

// places returns the backend ids of all storage of a cluster.
func places(cl client.Cluster) []string {
	all := append([]string{"default", cl.ActiveBackendID}, cl.Targets...)
	slices.Sort(all)
	return slices.Compact(all)
}

// storageOf returns the backend ids at which a cluster can work, as far as the answering
// node knows.
func storageOf(cl client.Cluster) []string {
	return slices.DeleteFunc(places(cl), func(place string) bool {
		return place != cl.ActiveBackendID && (slices.Contains(cl.NotReady, place) || slices.ContainsFunc(cl.Replication, func(r client.Replication) bool {
			return r.BackendID == place && !r.Reachable
		}))
	})
}

// lostWith reports whether a storage counts as lost with a site. That is the storage
// whose backend id is the name of the site. If no storage has that name, the site
// may be where the storage in use stands.
func lostWith(site, place string, cl client.Cluster) bool {
	if slices.Contains(places(cl), site) {
		return place == site
	}
	return place == cl.ActiveBackendID && len(cl.Targets) > 0
}

// problems says what a loss would stop.
func (l loss) problems() string {
	var all []string
	if !l.Majority {
		all = append(all, fmt.Sprintf("no leader: %d of %s left, %d needed", l.Left, count(l.Voters, "voter"), l.Voters/2+1))
	}
	for _, cl := range l.Clusters {
		if cl.Problem != "" {
			all = append(all, cl.Name+": "+cl.Problem)
		}
	}
	return strings.Join(all, "; ")
}

func (a *app) quorum() *cobra.Command {
	var site string
	simulate := &cobra.Command{
		Use: "simulate --lose SITE", Short: "Tell whether the loss of a site would stop anything", Args: cobra.NoArgs,
		Long: `Tell whether a leader, and for each cluster a member and its storage, would remain
without a site. The site is the name in the nodes' configuration, or the name of a
node. Nothing is changed. If something would stop, the exit code is 9.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.simulate(cmd, site) },
	}
	simulate.Flags().StringVar(&site, "lose", "", "site or node to lose (required)")
	_ = simulate.MarkFlagRequired("lose") // the flag exists
	return parent("quorum", "Show what the loss of each site would stop",
		a.mayBeStale(&cobra.Command{
			Use: "show", Short: "Show what the loss of each site would stop", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return a.quorumShow(cmd) },
		}),
		simulate,
	)
}

// deployment returns the nodes and clusters as the leader sees them.
func (a *app) deployment(cmd *cobra.Command) (peers []client.Peer, clusters []client.Cluster, err error) {
	c, ctx, cancel, err := a.reader(cmd)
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

// rules returns how the leader changes the votes and members by itself.
func (a *app) rules(cmd *cobra.Command) (client.AutopilotRules, error) {
	c, ctx, cancel, err := a.reader(cmd)
	if err != nil {
		return client.AutopilotRules{}, err
	}
	defer cancel()
	autopilot, err := c.Autopilot(ctx)
	return autopilot.AutopilotRules, err
}

func printRules(w io.Writer, r client.AutopilotRules) error {
	when := removal(r)
	if when == r.RemoveNodeAfter {
		when = "after " + when
	}
	_, err := fmt.Fprintf(w, "\nvoters                  at most %d\nspares take over votes  after %s\ndead nodes are removed  %s\n", r.Voters, r.ReplaceVoterAfter, when)
	return err
}

func (a *app) quorumShow(cmd *cobra.Command) error {
	peers, clusters, err := a.deployment(cmd)
	if err != nil {
		return err
	}
	rules, err := a.rules(cmd)
	if err != nil {
		return err
	}
	all := []loss{}
	for _, site := range sites(peers) {
		all = append(all, lose(site, peers, clusters))
	}
	return a.show(all, func(w io.Writer) error {
		t := table{header: []string{"SITE", "NODES", "VOTERS LEFT", "IF IT IS LOST"}}
		for _, l := range all {
			t.add(l.Site, strings.Join(l.Nodes, ","), fmt.Sprintf("%d of %d", l.Left, l.Voters), or(l.problems(), "all continues"))
		}
		return errors.Join(t.print(w), printRules(w, rules))
	})
}

func (a *app) simulate(cmd *cobra.Command, site string) error {
	peers, clusters, err := a.deployment(cmd)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(peers, func(p client.Peer) bool { return p.ID == site }); i >= 0 {
		peers[i].Site = "" // only this node is lost, and not its site
	}
	if known := sites(peers); !slices.Contains(known, site) {
		return usage("--lose %q: must be a node, or the key site of one: %s", site, strings.Join(known, ", "))
	}
	l := lose(site, peers, clusters)
	err = a.show(l, func(w io.Writer) error {
		t := table{header: []string{"CLUSTER", "MEMBERS LEFT", "STORAGE LEFT", "PROBLEM"}}
		for _, cl := range l.Clusters {
			t.add(cl.Name, strings.Join(cl.Members, ","), strings.Join(cl.Storage, ","), cl.Problem)
		}
		fmt.Fprintf(w, "%d of %s left without %s, and a leader needs %d.\n\n", l.Left, count(l.Voters, "voter"), site, l.Voters/2+1)
		return t.print(w)
	})
	if err != nil || l.Survives {
		return err
	}
	return &exitError{code: ExitFragile, err: fmt.Errorf("the loss of %s would stop something: %s", site, l.problems())}
}

// sites returns the names of all sites, sorted.
func sites(peers []client.Peer) (names []string) {
	for _, p := range peers {
		names = append(names, siteOf(p))
	}
	slices.Sort(names)
	return slices.Compact(names)
}
