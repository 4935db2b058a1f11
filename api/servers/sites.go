package servers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// hostSet holds names of compute hosts.
type hostSet map[string]bool

func (a hostSet) sorted() []string { return slices.Sorted(maps.Keys(a)) }

func (a hostSet) meets(b hostSet) bool {
	for name := range a {
		if b[name] {
			return true
		}
	}
	return false
}

// site names one site of one cluster.
type site struct{ cluster, id string }

// route is the way of one cluster's volumes, which may have switched already.
type route struct {
	from, to string
	zone     string // of the volumes at to
	// The hosts at to, and those that are only at from. Both are empty unless the sites have hosts of their own.
	target, away hostSet
}

func (r *route) sited() bool { return len(r.away) > 0 }

// leaves reports whether the servers of a route leave the site with these hosts behind.
func (r *route) leaves(at hostSet) bool { return at.meets(r.away) && !at.meets(r.target) }

// atlas says where the clusters of a question go, and which compute hosts are there.
type atlas struct {
	hostsAt  map[site]hostSet
	routes   map[string]*route // by cluster
	homes    map[string]string // by server: its host before it left the primary site
	blind    bool              // a forecast lacks the hosts of the site, and compute_hosts does not say that the sites share theirs
	zoned    bool              // Nova has several zones
	warnings []Note
}

// chart draws the atlas, and decides which hosts are lost.
func (j *judge) chart() {
	j.atlas = atlas{hostsAt: map[site]hostSet{}, routes: map[string]*route{}, homes: map[string]string{}}
	j.locateSites()
	from := j.active(j.Cluster)
	to := cmp.Or(j.Target, from)
	if from == to {
		from = j.state.PreviousSite(j.Cluster)
	}
	own := j.addRoute(j.Cluster, from, to)
	for cl := range j.state.Clusters() {
		switch {
		case cl.Name == j.Cluster:
		case !j.early && j.Target == "" && cl.ActiveBackendID == from && !j.switching(cl.Name): // it was to come along, and did not
		case slices.Contains(j.With, cl.Name):
			j.addRoute(cl.Name, from, j.targetOf(cl.Name, from, own))
		case j.SiteLost && own.leaves(j.hostsAt[site{cl.Name, cl.ActiveBackendID}]):
			j.addRoute(cl.Name, cl.ActiveBackendID, j.targetOf(cl.Name, cl.ActiveBackendID, own))
		}
	}
	j.blind = j.cloud != nil && j.assumes() && !own.sited() && (len(j.state.ComputeHosts(j.Cluster, from)) == 0 || len(j.warnings) > 0)
	j.zoned = j.hosts.zoned()
	j.countLost()
}

func (j *judge) countLost() {
	j.dead = hostSet{}
	if j.assumes() || j.HostsOff { //mutant:site-evacuated-without-a-word
		j.dead = j.awayHosts()
	}
	for _, name := range j.LostHosts {
		j.dead[name] = true
	}
}

// assumes reports whether the question takes the hosts of a site for lost, although no operator has said so.
func (j *judge) assumes() bool {
	return j.forecast && j.Forced && j.Target != "" && !j.HostsOff && len(j.LostHosts) == 0
}

func (j *judge) active(cluster string) string {
	cl, _ := j.state.Cluster(cluster)
	return cl.ActiveBackendID
}

// locateSites finds the hosts of each site. A zone of volumes need not be one of Nova, so only a
// name in compute_hosts must match.
func (j *judge) locateSites() {
	if j.cloud == nil {
		return
	}
	for cl := range j.state.Clusters() {
		for _, id := range j.state.BackendIDs(cl.Name) {
			j.locate(site{cl.Name, id})
		}
	}
}

func (j *judge) locate(at site) {
	names := j.state.ComputeHosts(at.cluster, at.id)
	if len(names) == 0 {
		if all, _ := j.hostsIn([]string{j.state.Zone(at.cluster, at.id)}); len(all) > 0 {
			j.hostsAt[at] = all
		}
		return
	}
	var empty []string
	if j.hostsAt[at], empty = j.hostsIn(names); len(empty) > 0 && at.cluster == j.Cluster {
		j.warnings = append(j.warnings, Note{"compute_hosts", fmt.Sprintf(
			"compute_hosts.%s names %q, but no such zone or aggregate has a compute host: take the name from `openstack aggregate list`", at.id, empty[0])})
	}
}

// HasHostAt reports whether a compute host takes servers at a site. If the site has no hosts of its own, any counts.
func (v *Survey) HasHostAt(state *fsm.State, cluster, id string) bool {
	j := judge{Survey: v, state: state, atlas: atlas{hostsAt: map[site]hostSet{}}}
	if v.cloud != nil {
		j.locate(site{cluster, id})
	}
	there, known := j.hostsAt[site{cluster, id}]
	for name, h := range v.hosts.byName {
		if h.Up && !h.Disabled && !h.ForcedDown && (there[name] || !known) {
			return true
		}
	}
	return false
}

// addRoute ignores a cluster that has no site to go to.
func (j *judge) addRoute(cluster, from, to string) *route {
	r := &route{from: from, to: to, zone: j.state.Zone(cluster, to)}
	if target, known := j.hostsAt[site{cluster, to}]; known {
		r.away = maps.Clone(j.hostsAt[site{cluster, from}])
		if maps.DeleteFunc(r.away, func(name string, _ bool) bool { return target[name] }); r.sited() {
			r.target = target
		}
	}
	if to == fsm.DefaultBackendID {
		maps.Copy(j.homes, j.state.Homes(cluster))
	}
	if to != "" || cluster == j.Cluster {
		j.routes[cluster] = r
	}
	return r
}

// targetOf returns where another cluster goes when it leaves a site together with own.
func (j *judge) targetOf(cluster, from string, own *route) string {
	if now := j.active(cluster); now != from {
		return now
	}
	others := slices.DeleteFunc(j.state.BackendIDs(cluster), func(id string) bool { return id == from })
	switch near := slices.IndexFunc(others, func(id string) bool { return j.hostsAt[site{cluster, id}].meets(own.target) }); {
	case len(others) == 1:
		return others[0]
	case slices.Contains(others, own.to):
		return own.to
	case near >= 0:
		return others[near]
	}
	return ""
}

// awayHosts returns the hosts that the clusters leave.
func (j *judge) awayHosts() hostSet {
	all := hostSet{}
	for _, r := range j.routes {
		maps.Copy(all, r.away)
	}
	for _, r := range j.routes { // one cluster may go where another comes from
		maps.DeleteFunc(all, func(name string, _ bool) bool { return r.target[name] })
	}
	return all
}

// unsited says that a forecast does not know which hosts would be lost.
func unsited() Note {
	return Note{"no_sites", "the sites have no compute hosts of their own, so the plan assumes that none is lost: " +
		"set compute_hosts or target_zones of the backend, or give --lost-host"}
}
