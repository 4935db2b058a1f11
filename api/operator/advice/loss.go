package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Loss is what the loss of one site would leave of the deployment. Its JSON is the output of
// lockstep node quorum, so its keys never change.
type Loss struct {
	client.Naming

	Site     string        `json:"site"`
	Nodes    []string      `json:"nodes"`  // the nodes at that site
	Voters   int           `json:"voters"` // of the whole deployment
	Left     int           `json:"left"`   // voters elsewhere that can vote
	Majority bool          `json:"majority"`
	Clusters []ClusterLoss `json:"clusters"`
	Survives bool          `json:"survives"` // there is a majority, and every cluster can work

	needed int  // votes that elect a leader
	up     bool // a node at that site answers
}

// ClusterLoss is what the loss of a site would leave of a cluster.
type ClusterLoss struct {
	client.Naming

	Name    string   `json:"name"`
	Members []string `json:"members"` // members that are up and elsewhere
	Storage []string `json:"storage"` // where the cluster can work
	Problem string   `json:"problem"` // empty if the cluster can work
}

// SiteOf returns the site of a node. A node without one is a site of its own.
func SiteOf(p client.Peer) string { return cmp.Or(p.Site, p.ID) }

// Sites returns the sites of the nodes, sorted.
func (q Quorum) Sites() (sites []string) {
	for _, p := range q.peers {
		sites = append(sites, SiteOf(p))
	}
	slices.Sort(sites)
	return slices.Compact(sites)
}

// Losses returns the result of [Quorum.Lose] for each site of the nodes.
func (q Quorum) Losses(clusters []client.Cluster) []Loss {
	all := []Loss{}
	for _, site := range q.Sites() {
		all = append(all, q.Lose(site, clusters))
	}
	return all
}

// Lose returns what would remain without the nodes at a site.
func (q Quorum) Lose(site string, clusters []client.Cluster) Loss {
	votes := q.votes.Without(site)
	l := Loss{
		Naming:   q.Naming(),
		Site:     site,
		Voters:   q.Voters,
		Left:     votes.Able(),
		Majority: votes.Quorum(),
		Clusters: []ClusterLoss{},
		needed:   q.Needed,
	}

	named := false // a node without a site is lost alone, and no storage with it
	for _, p := range q.peers {
		if SiteOf(p) == site {
			l.Nodes = append(l.Nodes, p.ID)
			l.up = l.up || p.Alive
			named = named || p.Site == site
		}
	}
	for _, cl := range clusters {
		left := ClusterLoss{Naming: cl.Naming, Name: cl.Name, Members: membersWithout(l.Nodes, cl)}
		left.Storage = slices.DeleteFunc(storageOf(cl), func(place string) bool { return named && q.isLostWith(site, place, cl) })
		left.Problem = left.problem(cl)
		l.Clusters = append(l.Clusters, left)
	}
	l.Survives = l.Problems() == ""
	return l
}

func (l ClusterLoss) problem(cl client.Cluster) string {
	switch {
	case cl.Held:
		return "is held to prevent split brain, so no member serves"
	case cl.Error != "":
		return cl.Error
	case len(l.Members) == 0:
		return "no member is left"
	case cl.Down():
		return "is down already"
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

// storageOf returns the sites at which a cluster can work, sorted. A target that is not ready is no
// protection, even if a forced failover could go there.
func storageOf(cl client.Cluster) []string {
	names := []string{}
	for _, s := range Sites(cl) {
		if !s.Lost && (s.InUse || s.canTakeOver(cl)) {
			names = append(names, s.Name)
		}
	}
	slices.Sort(names)
	return names
}

// isLostWith reports whether a storage counts as lost with a site. If it is unknown where the active storage
// is, it may be at any site that has a member and no other storage. So a witness takes no storage with it.
func (q Quorum) isLostWith(site, storage string, cl client.Cluster) bool {
	if location := q.locationOf(storage, cl); location != "" {
		return location == site
	}
	hasStorage := slices.ContainsFunc(SiteNames(cl), func(other string) bool { return q.locationOf(other, cl) == site })
	hasMember := slices.ContainsFunc(q.peers, func(p client.Peer) bool {
		return p.Site == site && slices.ContainsFunc(cl.Members, func(m client.ClusterMember) bool { return m.Node == p.ID })
	})
	return storage == cl.ActiveBackendID && len(cl.Targets) > 0 && hasMember && !hasStorage
}

// locationOf returns the site of the nodes at which a storage is, or "" if that is unknown.
func (q Quorum) locationOf(storage string, cl client.Cluster) string {
	namesake, _ := find(q.peers, func(p client.Peer) bool { return p.Site != "" && cl.SiteID(p.Site) == storage })
	return cmp.Or(OutlookOf(cl, storage).Location, namesake.Site)
}

// Problems says what the loss would stop, or returns "".
func (l Loss) Problems() string {
	var all []string
	if !l.Majority {
		all = append(all, fmt.Sprintf("no leader: %d of %s left, %d needed", l.Left, explain.Count(l.Voters, "voter"), l.needed))
	}
	for _, cl := range l.Clusters {
		if cl.Problem != "" {
			all = append(all, cl.Name+": "+cl.Problem)
		}
	}
	return strings.Join(all, "; ")
}

// Verdict says what would happen after the loss.
func (l Loss) Verdict() Sentence {
	switch {
	case !l.Survives:
		return Sentence{Level: Bad, Text: l.Problems()}
	case !l.up:
		return say(Warn, "the site is already down, and the others continue")
	}
	return say(Good, "all continues")
}
