package instances

import (
	"context"
	"errors"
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
		c.route.toName() + " reaches: extend the segment to that site, or give the instance a port in a network that spans both"}
}

// checkPorts reads the servers' ports if the plan depends on them. In most clouds, a real run needs no request.
func (p *planner) checkPorts(ctx context.Context, all []*Server) {
	if p.portsTieServers() || p.checksGateways() {
		p.readPorts(ctx, all)
	}
	p.segments = p.segmentHosts()
}

// lacksNetwork reports whether Neutron would now refuse to bind the server's ports on a host.
func (p *planner) lacksNetwork(c *candidate, host string) bool {
	return p.lacksAgent(c, host) || p.missingPhysnet(c, host) != ""
}

func (p *planner) lacksAgent(c *candidate, host string) bool {
	if !c.server.HasPorts || !p.network.isDisconnected(host) {
		return false
	}
	ports := p.network.ports[c.ID]
	onlyDevices := len(ports) > 0 && !slices.ContainsFunc(ports, func(port Port) bool { return !port.Passthrough })
	return !onlyDevices || !p.network.deviceHosts[host]
}

// missingPhysnet returns a physical network that the server needs, and that a host does not reach, or "".
func (p *planner) missingPhysnet(c *candidate, host string) string {
	agent := p.network.switches[host]
	for _, port := range p.network.ports[c.ID] {
		if physnet := p.network.physnets[port.Network]; agent != nil && !port.Passthrough && !agent.reaches(physnet) {
			return physnet
		}
	}
	return ""
}

// networkBlocker explains [planner.lacksNetwork].
func (p *planner) networkBlocker(c *candidate, host string) *Note {
	if !p.lacksAgent(c, host) {
		return &Note{"no_network", fmt.Sprintf("compute host %s does not reach the instance's physical network %.64q: "+
			"connect it, and add it to the host's bridge mappings", host, p.missingPhysnet(c, host))}
	}
	return &Note{"no_network", p.describeMissingAgent(host) + ": " + startAgentRemedy}
}

// startAgentRemedy is the remedy for [network.isDisconnected].
const startAgentRemedy = "start ovn-controller or Neutron's agent there, and check `openstack network agent list`"

func (p *planner) describeMissingAgent(host string) string {
	problem := "compute host " + host + " has no OVN chassis or other agent of Neutron"
	if p.network.switches[host] != nil {
		problem = "Neutron's agent on compute host " + host + " is dead"
	}
	return problem + ", so no port can be bound there"
}

// agentWarnings names a host at the target that could take no server with a port, even if others can.
func (p *planner) agentWarnings() []Note {
	for _, name := range p.routes[p.Cluster].targetHosts.sorted() {
		if host := p.hosts.byName[name]; host.Up && !host.Disabled && p.network.isDisconnected(name) {
			return []Note{newWarning(warnNoAgent, p.describeMissingAgent(name))}
		}
	}
	return nil
}

func networkDoubt(err error) Note {
	if errors.Is(err, ErrRefused) || errors.Is(err, errPortsHidden) {
		return Note{"network", fmt.Sprintf("Neutron has denied a request: %.400v", err)}
	}
	return Note{"network", fmt.Sprintf("Neutron did not answer: %.400v", err)}
}

// networkDoubts returns what may keep Neutron from connecting a server on a host.
func (p *planner) networkDoubts(c *candidate, host string) []Note {
	var doubts []Note
	if p.network.err != nil && c.server.HasPorts {
		doubts = append(doubts, networkDoubt(p.network.err))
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
