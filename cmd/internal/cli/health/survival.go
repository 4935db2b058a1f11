package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/nodes"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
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

// SiteOf returns the site of a node. A node without one is a site of its own.
func SiteOf(p client.Peer) string { return cmp.Or(p.Site, p.ID) }

// lose returns what remains of the deployment without a site.
func lose(site string, peers []client.Peer, clusters []client.Cluster) loss {
	l := loss{Site: site, Nodes: []string{}, Clusters: []clusterLoss{}}
	named := false // a node without a site is lost alone, and no storage with it
	for _, p := range peers {
		named = named || p.Site == site
		at := SiteOf(p) == site
		if at {
			l.Nodes = append(l.Nodes, p.ID)
		}
		if p.Suffrage == nodes.Voter {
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

// Places returns the backend ids of all storage of a cluster.
func Places(cl client.Cluster) []string {
	all := append([]string{"default", cl.ActiveBackendID}, cl.Targets...)
	slices.Sort(all)
	return slices.Compact(all)
}

// storageOf returns the backend ids at which a cluster can work, as far as the answering
// node knows.
func storageOf(cl client.Cluster) []string {
	return slices.DeleteFunc(Places(cl), func(place string) bool {
		return place != cl.ActiveBackendID && (slices.Contains(cl.NotReady, place) || slices.ContainsFunc(cl.Replication, func(r client.Replication) bool {
			return r.BackendID == place && !r.Reachable
		}))
	})
}

// lostWith reports whether a storage counts as lost with a site. That is the storage
// whose backend id is the name of the site. If no storage has that name, the site
// may be where the storage in use stands.
func lostWith(site, place string, cl client.Cluster) bool {
	if slices.Contains(Places(cl), site) {
		return place == site
	}
	return place == cl.ActiveBackendID && len(cl.Targets) > 0
}

// problems says what a loss would stop.
func (l loss) problems() string {
	var all []string
	if !l.Majority {
		all = append(all, fmt.Sprintf("no leader: %d of %s left, %d needed", l.Left, term.Count(l.Voters, "voter"), l.Voters/2+1))
	}
	for _, cl := range l.Clusters {
		if cl.Problem != "" {
			all = append(all, cl.Name+": "+cl.Problem)
		}
	}
	return strings.Join(all, "; ")
}
