package servers

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// losses names what a server pays for following.
func (j *judge) losses(c *candidate) (all []Note) {
	if c.Running {
		all = append(all, Note{"memory", "it boots again, and loses its memory"})
	} else if c.way != Migrate {
		all = append(all, Note{"boots", "Nova boots it for a moment, and then stops it"})
	}
	if j.Forced {
		all = append(all, Note{"writes", "it loses the writes that were not replicated"})
	}
	if j.Forced && c.local(c.server) {
		all = append(all, Note{"local_disk", "its local disk may be newer than its volumes, and it cannot follow if its host is lost"})
	}
	if c.way == Shelve && c.localRoot {
		all = append(all, Note{"image", "its root disk travels through Glance"})
	}
	return slices.Concat(all, j.crossing(c), j.cautions(c))
}

// crossing names what the way to another zone means for a pinned server. Nova's lists do not show pins.
func (j *judge) crossing(c *candidate) []Note {
	pinned := "if it is pinned to zone " + j.zoneOf(c)
	switch {
	case !c.crosses, !c.server.shelves():
	case c.way == Evacuate:
		return []Note{{"scheduler", "its evacuation may bypass Nova's scheduler, so no filter judges its networks or its cell; " + pinned + ", that pin stays"}}
	case c.way == Migrate && !c.Running:
		return []Note{{"boots", pinned + ", it is shelved instead, and boots for a moment"}}
	case c.way == Migrate:
		return []Note{{"image", pinned + ", it is shelved instead, and its root disk travels through Glance"}}
	}
	return nil
}

// onTheShelf warns about a server that needs no move now, but may wake up at the wrong site.
func (j *judge) onTheShelf(c *candidate) []Note {
	if !c.route.sited() || j.Target == "" {
		return nil
	}
	return []Note{{"shelved", "it stays shelved: name a zone or a host at " + c.route.to + " when you unshelve it"}}
}

// cautions names what may keep a server from following as planned.
func (j *judge) cautions(c *candidate) (all []Note) {
	s := c.server
	if j.doubted(s.Host) {
		all = append(all, Note{"host_heard", "its host " + s.Host + " has not missed a heartbeat yet: check the name, and that it is powered off"})
	}
	if _, ok := s.priority(); !ok {
		all = append(all, Note{"priority", "its " + priorityKey + " is not a whole number, and counts as 0"})
	}
	if j.ledger != nil {
		return all
	}
	zone := j.state.Zone(j.Cluster, j.Target)
	differs := zone != fsm.DefaultZone && zone != s.Zone
	if s.Zone != "" && (differs || !j.hosts.offers(func(h Host) bool { return h.Zone == s.Zone && j.takes(h, c) })) {
		all = append(all, Note{"zone", "if it was created in zone " + s.Zone + ", it needs a host there that reaches the volumes"})
	}
	return all
}
