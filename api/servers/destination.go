package servers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/api/servers/room"
)

// The ranks of a host for a server, from the best.
const (
	barred = iota - 1
	sentThere
	itsOwn
	itsHome
	inItsZone
	withItsVolumes
	elsewhere
)

// direct chooses the host of a server that nothing else holds back. That may change its way.
func (j *judge) direct(c *candidate) {
	wish, obstacle := j.wish(c)
	if obstacle != nil {
		c.Obstacles = append(c.Obstacles, *obstacle)
		return
	}
	name, lack := j.give(c, wish)
	if lack != room.Nothing && !c.route.sited() {
		c.anyZone = true
		name, lack = j.give(c, wish)
	}
	if lack != room.Nothing {
		c.Obstacles = append(c.Obstacles, j.lacking(c, lack))
		return
	}
	host := j.hosts.byName[name]
	switch c.crosses = host.Zone != j.zoneOf(c); {
	case c.anyZone && c.way != Evacuate: // no site says that its pin may change
		c.crosses = false
		c.Doubts = append(c.Doubts, Note{"pin", "only another zone has room, which Nova refuses if it is pinned to " + j.zoneOf(c) + ": make room there"})
	case c.crosses || c.route.sited() || wish.Server != c.ID:
		c.NewHost, c.NewZone = host.Name, host.Zone
	}
	if name != c.Host {
		c.Doubts = append(c.Doubts, j.doubts(c, name)...)
	}
}

func (j *judge) give(c *candidate, wish room.Wish) (string, room.Lack) {
	name, lack := j.ledger.Give(wish)
	if lack != room.Nothing && c.way == Migrate && c.server.shelves() { // then it may keep its host
		c.way = Shelve
		return j.ledger.Give(wish)
	}
	return name, lack
}

// origin returns the host on which a server is, or last was.
func (c *candidate) origin() string { return cmp.Or(c.Host, c.record.Host) }

func (j *judge) zoneOf(c *candidate) string { return j.hosts.byName[c.origin()].Zone }

func (c *candidate) flavor() room.Flavor {
	f := c.server.Flavor
	if !c.localRoot {
		f.RootGB = 0
	}
	if len(c.image) > 0 {
		f.Specs = map[string]string{}
		for _, p := range c.image {
			f.Specs[p.Key] = p.Value
		}
		maps.Copy(f.Specs, c.server.Flavor.Specs)
	}
	return f
}

// underWay reports whether Nova is taking a server to its new host, where Placement counts it already.
func (c *candidate) underWay() bool { return c.server.Task != "" && Action(c.record.Sent).places() }

func (j *judge) wish(c *candidate) (room.Wish, *Note) {
	w := room.Wish{
		Server: c.ID, Project: c.Project, Flavor: c.flavor(), From: c.origin(), Holds: c.Host, Rank: j.ranking(c),
		Frees: !c.route.sited(), // Nova's scheduler then takes the room as it comes
	}
	if c.underWay() {
		w.Holds = c.record.NewHost
	}
	if g := j.ledger.Group(c.ID); g.Policy == room.Affinity {
		return j.together(c, g, w)
	}
	return w, nil
}

// ranking returns the order of the hosts for a server. It follows later changes of its way.
func (j *judge) ranking(c *candidate) func(string) int {
	allowed, zone, home := j.region(c), j.zoneOf(c), j.homes[c.ID]
	return func(name string) int {
		if !allowed(name) {
			return barred
		}
		switch h := j.hosts.byName[name]; {
		case !h.Up || h.Disabled || !j.takes(h, c):
			return barred
		case name == c.record.NewHost:
			return sentThere
		case name == c.Host:
			return itsOwn
		case name == home:
			return itsHome
		case h.Zone == zone:
			return inItsZone
		case h.Zone == c.route.zone:
			return withItsVolumes
		}
		return elsewhere
	}
}

// region returns the hosts to which a server may go.
func (j *judge) region(c *candidate) func(string) bool {
	r, origin := c.route, c.origin()
	in := func(name, zone string) bool { return j.hosts.byName[name].Zone == zone }
	switch home, known := j.hosts.byName[j.homes[c.ID]]; {
	case !r.sited():
		return func(name string) bool { return c.anyZone || in(name, j.zoneOf(c)) }
	case known && (!j.Forced || c.way != Evacuate && home.Up && !j.lost(home.Name)): // any other zone would change its pin
		return func(name string) bool {
			return r.away[name] == r.away[home.Name] && r.target[name] == r.target[home.Name] && in(name, home.Zone)
		}
	case origin != "" && !r.away[origin] && !r.target[origin]: // it has always reached its volumes from afar
		return func(name string) bool { return r.target[name] || !r.away[name] && in(name, j.zoneOf(c)) }
	}
	return func(name string) bool { return r.target[name] } //mutant:server-stays-at-the-old-site
}

// together returns the wish of a server that must share a host with its group. Nova lets it go
// only where another member is, or anywhere once none has a host.
func (j *judge) together(c *candidate, g room.Group, w room.Wish) (room.Wish, *Note) {
	peers := slices.DeleteFunc(slices.Clone(g.Members), func(id string) bool { return id == c.ID || j.hostOf(id) == "" && j.shelvable[id] == nil })
	if len(peers) == 0 {
		return w, nil
	}
	if c.way == Migrate && c.server.shelves() {
		c.way = Shelve
	}
	rank := w.Rank
	if i := slices.IndexFunc(peers, func(id string) bool { return rank(j.hostOf(id)) != barred }); i >= 0 {
		w.Rank = func(name string) int {
			if name != j.hostOf(peers[i]) {
				return barred
			}
			return rank(name)
		}
		return w, nil
	}
	if c.way != Shelve || slices.ContainsFunc(peers, func(id string) bool { return j.shelvable[id] == nil }) {
		return w, &Note{"affinity", fmt.Sprintf("Nova keeps it with the other servers of its affinity group %.64q, which cannot all be shelved: "+
			"give the group up with `openstack server group delete %s`", g.Name, g.ID)}
	}
	w.Server = g.ID
	for _, id := range peers {
		if peer := j.shelvable[id]; !peer.underWay() {
			w.Along = w.Along.Plus(peer.flavor().Need())
		}
	}
	return w, nil
}

func (j *judge) lacking(c *candidate, lack room.Lack) Note {
	hosts := "no other compute host"
	if c.route.sited() {
		hosts = "no compute host at " + c.route.to
	}
	switch lack {
	case room.NoRoom:
		f := c.flavor()
		return Note{"no_room", fmt.Sprintf("%s has room left for %d vCPU, %d MiB of memory and %d GiB of local disk: make room, or raise its %s",
			hosts, f.CPUs, f.MemoryMB, f.Need()[room.DiskGB], priorityKey)}
	case room.NoMatch:
		return Note{"no_match", hosts + " with room has the traits and aggregates that its flavor, image and project need: give them to one"}
	case room.NoPlace:
		g := j.ledger.Group(c.ID)
		return Note{"anti_affinity", fmt.Sprintf("%s with room is free of its anti-affinity group %.64q: add a host, or give the group up with "+
			"`openstack server group delete %s`", hosts, g.Name, g.ID)}
	case room.NoHost, room.Nothing:
	}
	return Note{"no_host", hosts + " is up and enabled: start one, and run `openstack compute service set --enable --up HOST nova-compute`"}
}
