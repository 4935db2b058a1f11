package servers

import (
	"fmt"
	"maps"
	"slices"
)

// segmentsOf returns the routed segments in which a server has an address, as far as Neutron has told.
func (p *planner) segmentsOf(c *candidate) []string {
	var ids []string
	for _, port := range p.network.ports[c.ID] {
		for _, subnet := range port.Subnets {
			id := p.network.segments[subnet]
			if _, hasHosts := p.segments[id]; hasHosts {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// missingSegment returns one of some segments to which a host is not connected, or "".
func (p *planner) missingSegment(segments []string, host string) string {
	for _, id := range segments {
		if !slices.Contains(p.segments[id], host) {
			return id
		}
	}
	return ""
}

// segmentBlocker returns a blocker if Neutron could bind the server's ports on none of the allowed hosts.
func (p *planner) segmentBlocker(c *candidate) *Note {
	segments := p.segmentsOf(c)
	if len(segments) == 0 {
		return nil
	}
	allowed := p.allowedHosts(c)
	missing := ""
	for _, host := range slices.Sorted(maps.Keys(p.hosts.byName)) {
		if !allowed(host) {
			continue
		}
		missing = p.missingSegment(segments, host)
		if missing == "" {
			return nil
		}
	}
	if missing == "" { // no host is allowed, for which the ledger has a better reason
		return nil
	}
	return &Note{"segment", "the instance has an address in network segment " + missing + ", which no compute host at " +
		c.route.to + " reaches: extend the segment to that site, or give the instance a port in a network that spans both"}
}

// lacksNetwork reports whether Neutron would now refuse to bind the server's ports on a host.
func (p *planner) lacksNetwork(c *candidate, host string) bool {
	return c.server.HasPorts && p.network.disconnected[host]
}

// networkDoubts returns what may keep Neutron from connecting a server on a host.
func (p *planner) networkDoubts(c *candidate, host string) []Note {
	var doubts []Note
	if p.network.err != nil && c.server.HasPorts {
		doubts = append(doubts, Note{"network", fmt.Sprintf("Neutron did not answer: %.400v", p.network.err)})
	}

	ports, known := p.network.ports[c.ID]
	if slices.ContainsFunc(ports, func(port Port) bool { return port.Passthrough }) {
		doubts = append(doubts, Note{"devices", "the instance has a port that is a device of its host, " +
			"and only Nova's scheduler can find another: try it with a planned failover"})
	}
	if known {
		return doubts
	}

	// Without its ports, the server may use any segment of its present host.
	for _, id := range slices.Sorted(maps.Keys(p.segments)) {
		hosts := p.segments[id]
		if slices.Contains(hosts, c.originHost()) && !slices.Contains(hosts, host) {
			return append(doubts, Note{"segment", "the instance may have an address in network segment " + id +
				", which compute host " + host + " does not reach: set openstack.neutron, so that its ports are checked"})
		}
	}
	return doubts
}
