package instances

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances/room"
)

// The ranks of a host for a server, from the best.
const (
	rankExcluded = iota - 1
	rankAlreadyChosen
	rankCurrentHost
	rankOriginalHost
	rankSameZone
	rankVolumeZone
	rankOther
	rankLastChoice
)

// chooseDestination reserves a host for a server without blockers. That may change the server's method,
// or add a blocker.
func (p *planner) chooseDestination(c *candidate) {
	if host := p.guestHost(c); host != "" { //mutant:second-guest-on-another-host
		p.keepOnGuestHost(c, host)
		return
	}

	request, blocker := p.placementRequest(c)
	if blocker != nil {
		c.Obstacles = append(c.Obstacles, *blocker)
		return
	}

	// If the sites share their hosts, try the server's own zone first, and then any zone.
	name, lack := p.reserveHost(c, request)
	if lack != room.Nothing && !c.route.changesHosts() {
		c.anyZone = true
		name, lack = p.reserveHost(c, request)
	}
	if lack != room.Nothing {
		c.Obstacles = append(c.Obstacles, p.placementBlocker(c, lack))
		return
	}

	// Name the host only where Nova's scheduler would not find a right one by itself.
	host := p.hosts.byName[name]
	c.reservedHost = name
	c.changesZone = host.Zone != p.zoneOf(c)
	movesWithGroup := request.Server != c.ID
	switch {
	case c.anyZone && c.method != Evacuate: // a lack of capacity does not justify changing the server's pin
		c.changesZone = false
		c.Doubts = append(c.Doubts, Note{"pin", "only another zone has capacity, which Nova refuses " +
			"if the instance is pinned to " + p.zoneOf(c) + ": free capacity there"})
	case c.changesZone || c.route.changesHosts() || movesWithGroup || p.mustAvoidHosts(c):
		c.NewHost = host.Name
		c.NewZone = host.Zone
	}
	if name != c.Host {
		c.Doubts = append(c.Doubts, p.placementDoubts(c, name)...)
	}
}

// reserveHost reserves capacity in the ledger. If a migration finds no host, it falls back to shelving,
// which may reuse the server's current host.
func (p *planner) reserveHost(c *candidate, request room.Wish) (string, room.Lack) {
	name, lack := p.ledger.Give(request)
	if lack != room.Nothing && c.method == Migrate && c.canShelve() {
		c.method = Shelve
		return p.ledger.Give(request)
	}
	return name, lack
}

// originHost returns the host on which a server is, or last was.
func (c *candidate) originHost() string { return cmp.Or(c.Host, c.record.Host) }

func (p *planner) zoneOf(c *candidate) string { return p.hosts.byName[c.originHost()].Zone }

// flavor returns what the server needs of a host, including the image properties of its root volume.
func (c *candidate) flavor() room.Flavor {
	f := c.server.Flavor
	if !c.localRoot {
		f.RootGB = 0
	}
	if len(c.image) > 0 {
		f.Specs = map[string]string{}
		for _, property := range c.image {
			f.Specs[property.Key] = property.Value
		}
		maps.Copy(f.Specs, c.server.Flavor.Specs)
	}
	return f
}

// inTransit reports whether Nova is taking a server to its new host, where Placement counts it already.
func (c *candidate) inTransit() bool {
	sent := Action(c.record.Sent)
	return sent == Reset || (c.server.Task != "" && sent.choosesHost())
}

// placementRequest returns the server's request to the ledger, or a blocker.
func (p *planner) placementRequest(c *candidate) (room.Wish, *Note) {
	if blocker := p.segmentBlocker(c); blocker != nil && c.route.changesHosts() {
		return room.Wish{}, blocker
	}
	w := room.Wish{
		Server: c.ID, Project: c.Project, Flavor: c.flavor(), From: c.originHost(), Holds: c.Host, Rank: p.hostRanking(c),
		Frees: !c.route.changesHosts(), // Nova's scheduler then reuses capacity as it becomes free
	}
	if c.inTransit() {
		w.Holds = c.record.NewHost
	}
	if g := p.ledger.Group(c.ID); g.Policy == room.Affinity {
		return p.applyAffinity(c, g, w)
	}
	return w, nil
}

// hostRanking returns the order of the hosts for a server. The result reflects later changes of c.
func (p *planner) hostRanking(c *candidate) func(string) int {
	allowed := p.allowedHosts(c)
	zone := p.zoneOf(c)
	original := p.originalHosts[c.ID]
	segments := p.segmentsOf(c)

	return func(name string) int {
		if !allowed(name) || p.isolatedHosts[name] || p.missingSegment(segments, name) != "" {
			return rankExcluded
		}
		h := p.hosts.byName[name]
		switch {
		case !h.Up || h.Disabled || !p.canReceive(h, c) || p.isUnusable(c, name):
			return rankExcluded
		case p.isLastChoice(c, name):
			return rankLastChoice
		case name == c.record.NewHost:
			return rankAlreadyChosen
		case name == c.Host:
			return rankCurrentHost
		case name == original:
			return rankOriginalHost
		case h.Zone == zone:
			return rankSameZone
		case h.Zone == c.route.zone:
			return rankVolumeZone
		}
		return rankOther
	}
}

// allowedHosts returns a filter for the hosts to which a server may go.
func (p *planner) allowedHosts(c *candidate) func(string) bool {
	r := c.route
	inZone := func(name, zone string) bool { return p.hosts.byName[name].Zone == zone }

	// The sites share their hosts, so the server stays in its zone if it can.
	if !r.changesHosts() {
		return func(name string) bool { return c.anyZone || inZone(name, p.zoneOf(c)) }
	}

	// A failback returns the server to its original site and zone. Any other zone would change its pin.
	original, known := p.hosts.byName[p.originalHosts[c.ID]]
	canReturn := c.method != Evacuate && original.Up && !p.hostLost(original.Name)
	reachesDisks := len(c.replicas.records) == 0 || r.targetHosts[original.Name] //mutant:instance-returns-without-its-disks
	if known && reachesDisks && !p.isolatedHosts[original.Name] && (!p.Forced || canReturn) {
		return func(name string) bool { return r.sameSite(name, original.Name) && inZone(name, original.Zone) }
	}

	// A server at neither site has always used its volumes remotely, so it may also stay in its zone.
	origin := c.originHost()
	if origin != "" && !r.sourceHosts[origin] && !r.targetHosts[origin] {
		return func(name string) bool {
			return r.targetHosts[name] || (!r.sourceHosts[name] && inZone(name, p.zoneOf(c)))
		}
	}
	return func(name string) bool { return r.targetHosts[name] } //mutant:server-stays-at-the-old-site
}

// applyAffinity adapts the request of a server that must share a host with its group. Nova places it
// only where another member is, or anywhere once no member has a host.
func (p *planner) applyAffinity(c *candidate, g room.Group, request room.Wish) (room.Wish, *Note) {
	notShelvable := func(id string) bool { return p.shelvable[id] == nil }
	others := slices.DeleteFunc(slices.Clone(g.Members), func(id string) bool {
		return id == c.ID || (p.hostOf(id) == "" && notShelvable(id))
	})
	if len(others) == 0 {
		return request, nil
	}
	if c.method == Migrate && c.canShelve() {
		c.method = Shelve
	}

	// Join a member that is already on an acceptable host.
	rank := request.Rank
	if i := slices.IndexFunc(others, func(id string) bool { return rank(p.hostOf(id)) != rankExcluded }); i >= 0 {
		request.Rank = func(name string) int {
			if name != p.hostOf(others[i]) {
				return rankExcluded
			}
			return rank(name)
		}
		return request, nil
	}

	// Otherwise the whole group must be shelved, and needs one reservation under the group's id.
	if c.method != Shelve || slices.ContainsFunc(others, notShelvable) {
		return request, &Note{"affinity", fmt.Sprintf("Nova keeps the instances of affinity group %.64q on one host, "+
			"and they cannot all be shelved: delete the group with `openstack server group delete %s`", g.Name, g.ID)}
	}
	request.Server = g.ID
	for _, id := range others {
		if other := p.shelvable[id]; !other.inTransit() {
			request.Along = request.Along.Plus(other.flavor().Need())
		}
	}
	return request, nil
}

// canReceive reports whether the server's method can end on a host. Only an unshelve can reuse the current one.
func (p *planner) canReceive(h Host, c *candidate) bool {
	return !p.hostLost(h.Name) && (c.method == Shelve || h.Name != c.Host)
}
