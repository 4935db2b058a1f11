package instances

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// hostSet holds names of compute hosts.
type hostSet map[string]bool

func (a hostSet) sorted() []string { return slices.Sorted(maps.Keys(a)) }

func (a hostSet) intersects(b hostSet) bool {
	for name := range a {
		if b[name] {
			return true
		}
	}
	return false
}

// site names one site of one cluster.
type site struct{ cluster, id string }

// route says between which sites the volumes of one cluster fail over. They may have switched already.
type route struct {
	from, to string // backend ids
	zone     string // availability zone of the volumes at the target
	naming   explain.Naming

	// Both sets are empty unless the sites have compute hosts of their own.
	sourceHosts hostSet // at the source site, and not also at the target
	targetHosts hostSet
}

// fromName returns the source site for a sentence.
func (r *route) fromName() string { return r.naming.SiteName(r.from) }

// toName returns the target site for a sentence.
func (r *route) toName() string { return r.naming.SiteName(r.to) }

// changesHosts reports whether the sites have separate compute hosts, so that servers move with their volumes.
func (r *route) changesHosts() bool { return len(r.sourceHosts) > 0 }

// sameSite reports whether two hosts are both at the source, both at the target, or both at neither.
func (r *route) sameSite(a, b string) bool {
	return r.sourceHosts[a] == r.sourceHosts[b] && r.targetHosts[a] == r.targetHosts[b]
}

// leavesBehind reports whether the servers of a route leave the site with these hosts behind.
func (r *route) leavesBehind(at hostSet) bool {
	return at.intersects(r.sourceHosts) && !at.intersects(r.targetHosts)
}

// topology says where the clusters of a question go, and which compute hosts are there.
type topology struct {
	hostsAt          map[site]hostSet
	routes           map[string]*route // by cluster
	originalHosts    map[string]string // by server: its host before it left the primary site
	isolatedHosts    hostSet           // see findIsolatedHosts
	siteHostsUnknown bool              // a dry run cannot tell which hosts would be lost with the site
	multiZone        bool              // Nova has several zones
	mayStayOff       bool              // the switch is forced, so stayOffKey applies
	warnings         []Note
}

// buildTopology finds the route of each affected cluster, and the hosts that are lost.
func (p *planner) buildTopology() {
	p.topology = topology{hostsAt: map[site]hostSet{}, routes: map[string]*route{}, originalHosts: map[string]string{}}
	p.locateSites()

	from := p.activeSite(p.Cluster)
	to := cmp.Or(p.Target, from)
	if from == to { // the volumes have already switched
		from = FormerPrimary(p.state, p.Cluster)
	}
	own := p.addRoute(p.Cluster, from, to)
	p.mayStayOff = p.Forced && (p.Target != "" || p.state.LastSwitchWasForced(p.Cluster))

	// Add the other clusters that leave the same site.
	peersDecided := !p.peersPending && p.Target == ""
	for cl := range p.state.Clusters() {
		stayedBehind := peersDecided && cl.ActiveBackendID == from && !p.isFailingOver(cl.Name)
		switch {
		case cl.Name == p.Cluster, stayedBehind:
		case slices.Contains(p.With, cl.Name):
			p.addRoute(cl.Name, from, p.targetOf(cl.Name, from, own))
		case p.SiteLost && own.leavesBehind(p.hostsAt[site{cl.Name, cl.ActiveBackendID}]):
			p.addRoute(cl.Name, cl.ActiveBackendID, p.targetOf(cl.Name, cl.ActiveBackendID, own))
		}
	}

	// Sites without separate hosts are known to share them only if a valid compute_hosts says so.
	hostsConfigured := len(p.state.ComputeHosts(p.Cluster, from)) > 0 && len(p.warnings) == 0
	p.siteHostsUnknown = p.cloud != nil && p.assumesSiteLost() && !own.changesHosts() && !hostsConfigured
	p.multiZone = p.hosts.spansZones()
	p.isolatedHosts = p.findIsolatedHosts()
	p.collectLostHosts()
}

// collectLostHosts decides which hosts may be evacuated. Outside a dry run, only an operator or a
// successful fence can declare a host lost (G18).
func (p *planner) collectLostHosts() {
	p.lostHostSet = hostSet{}
	if p.assumesSiteLost() || p.HostsOff { //mutant:site-evacuated-without-a-word
		p.lostHostSet = p.vacatedHosts()
	}
	for _, name := range p.LostHosts {
		p.lostHostSet[name] = true
	}
	p.addFencedHosts()
}

// assumesSiteLost reports whether a dry run treats the site's hosts as lost, although no operator said so.
func (p *planner) assumesSiteLost() bool {
	return p.dryRun && p.Forced && p.Target != "" && !p.HostsOff && len(p.LostHosts) == 0
}

func (p *planner) activeSite(cluster string) string {
	cl, _ := p.state.Cluster(cluster)
	return cl.ActiveBackendID
}

// locateSites finds the hosts of each site. A zone of volumes need not be one of Nova, so only a
// name in compute_hosts must match.
func (p *planner) locateSites() {
	if p.cloud == nil {
		return
	}
	for cl := range p.state.Clusters() {
		for _, id := range p.state.BackendIDs(cl.Name) {
			p.locateSite(site{cl.Name, id})
		}
	}
}

func (p *planner) locateSite(at site) {
	names := p.state.ComputeHosts(at.cluster, at.id)
	if len(names) == 0 {
		if all, _ := p.hostsIn([]string{p.state.Zone(at.cluster, at.id)}); len(all) > 0 {
			p.hostsAt[at] = all
		}
		return
	}
	hosts, empty := p.hostsIn(names)
	p.hostsAt[at] = hosts
	if len(empty) > 0 && at.cluster == p.Cluster {
		problem := fmt.Sprintf("compute_hosts.%s names %q, but no such zone or aggregate has a compute host", at.id, empty[0])
		p.warnings = append(p.warnings, newWarning(warnEmptyAggregate, problem))
	}
}

// HasHostAt reports whether a compute host takes servers at a site. If the site has no hosts of its own, any counts.
func (v *Survey) HasHostAt(state *fsm.State, cluster, id string) bool {
	p := planner{Survey: v, state: state, hostsAt: map[site]hostSet{}}
	if v.cloud != nil {
		p.locateSite(site{cluster, id})
	}
	there, known := p.hostsAt[site{cluster, id}]
	for name, h := range v.hosts.byName {
		if h.Up && !h.Disabled && !h.ForcedDown && (there[name] || !known) {
			return true
		}
	}
	return false
}

// addRoute records and returns the route of a cluster. It does not record another cluster that has no site to go to.
func (p *planner) addRoute(cluster, from, to string) *route {
	r := &route{from: from, to: to, zone: p.state.Zone(cluster, to), naming: explain.NamingOf(p.state, cluster)}
	if target, known := p.hostsAt[site{cluster, to}]; known {
		r.sourceHosts = maps.Clone(p.hostsAt[site{cluster, from}])
		maps.DeleteFunc(r.sourceHosts, func(name string, _ bool) bool { return target[name] })
		if r.changesHosts() {
			r.targetHosts = target
		}
	}
	if to == fsm.DefaultBackendID {
		maps.Copy(p.originalHosts, p.state.Homes(cluster))
	}
	if to != "" || cluster == p.Cluster {
		p.routes[cluster] = r
	}
	return r
}

// targetOf returns where another cluster goes when it leaves a site together with own.
func (p *planner) targetOf(cluster, from string, own *route) string {
	if now := p.activeSite(cluster); now != from {
		return now
	}
	others := slices.DeleteFunc(p.state.BackendIDs(cluster), func(id string) bool { return id == from })
	near := slices.IndexFunc(others, func(id string) bool {
		return p.hostsAt[site{cluster, id}].intersects(own.targetHosts)
	})
	switch {
	case len(others) == 1:
		return others[0]
	case slices.Contains(others, own.to):
		return own.to
	case near >= 0:
		return others[near]
	}
	return ""
}

// vacatedHosts returns the hosts that the clusters leave.
func (p *planner) vacatedHosts() hostSet {
	all := hostSet{}
	for _, r := range p.routes {
		maps.Copy(all, r.sourceHosts)
	}
	for _, r := range p.routes { // one cluster may go where another comes from
		maps.DeleteFunc(all, func(name string, _ bool) bool { return r.targetHosts[name] })
	}
	return all
}

// noSitesNote says that a dry run does not know which hosts would be lost.
func noSitesNote() Note {
	return newWarning(warnNoSites, "the sites have no compute hosts of their own, so the plan assumes that none is lost")
}
