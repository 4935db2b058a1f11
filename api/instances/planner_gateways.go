package instances

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
)

const (
	// codeGateway is the doubt or the loss of a server whose router depends on the site that it leaves.
	codeGateway = "gateway"
	// maxGatewayChassis is how many chassis Neutron assigns to a gateway of OVN.
	maxGatewayChassis = 5
)

// whereabouts says where a host of gateways is.
type whereabouts int

const (
	siteUnknown whereabouts = iota
	atSource                // the site that the servers leave
	elsewhere               // the target, or a third site
)

// locate returns where an agent is. Nova tells that for a compute host. A network node has only its
// availability zones in Neutron, which must be named like a site, or like its zone or aggregate in Nova.
func (p *planner) locate(agent *Agent) whereabouts {
	r := p.routes[p.Cluster]
	if r.sourceHosts[agent.Host] {
		return atSource
	}
	if _, isComputeHost := p.hosts.byName[agent.Host]; isComputeHost {
		return elsewhere
	}
	if agent.Kind == L3Agent && !p.network.hasL3Zones {
		return siteUnknown
	}

	// Collect the sites that the agent's zones name. Only a single one is an answer.
	var sites []string
	for _, id := range p.state.BackendIDs(p.Cluster) {
		names := append([]string{id, p.state.Zone(p.Cluster, id)}, p.state.ComputeHosts(p.Cluster, id)...)
		if slices.ContainsFunc(agent.Zones, func(zone string) bool { return slices.Contains(names, zone) && !p.spansSites(zone) }) {
			sites = append(sites, id)
		}
	}

	for node := range p.state.Nodes() { // only a node names the witness site
		if slices.Contains(agent.Zones, node.Site) {
			sites = append(sites, node.Site)
		}
	}

	switch sites = distinct(sites); {
	case len(sites) != 1:
		return siteUnknown
	case sites[0] == r.from:
		return atSource
	}
	return elsewhere
}

// spansSites reports whether a name of a zone stands for both ends of the route.
func (p *planner) spansSites(zone string) bool {
	r := p.routes[p.Cluster]
	isShared := p.state.Zone(p.Cluster, r.from) == zone && p.state.Zone(p.Cluster, r.to) == zone
	return isShared || (p.zonesOf(r.sourceHosts)[zone] && p.zonesOf(r.targetHosts)[zone])
}

// gatewayFinding is what becomes of a gateway without the site that the servers leave. It is zero if all is well.
type gatewayFinding struct {
	lost    string // why the gateway would have no host, and the remedy
	warning Note   // why that is not known
}

// checkGateways adds to a dry run what the servers' routers would do without the site that is left. It returns the
// warnings for the plan. A real run recovers the servers anyway, and checks their routers afterwards.
func (p *planner) checkGateways(ctx context.Context, candidates []*candidate) (warnings []Note) {
	if !p.checksGateways() {
		return nil
	}
	moving := slices.DeleteFunc(slices.Clone(candidates), func(c *candidate) bool {
		return !c.server.HasPorts || (c.Outlook != Follows && c.Outlook != Unknown)
	})

	// Read the gateways of the moving servers, where their hosts are, and which other hosts may take them over.
	n := &p.network
	n.readGateways(ctx)
	places := map[string]whereabouts{} // by host
	for i := range n.agents {
		if agent := &n.agents[i]; agent.runsGateways() {
			places[agent.Host] = p.locate(agent)
		}
	}
	n.readAssignments(ctx, p.routersAtRisk(moving, places))

	// Judge each gateway once. Servers share routers.
	findings := map[string]gatewayFinding{} // by port
	for _, c := range moving {
		if n.routing.err != nil {
			c.addDoubt(networkDoubt(n.routing.err))
			continue
		}
		lost := ""
		for _, g := range n.gatewaysOf(c.ID) {
			found, judged := findings[g.Port]
			if !judged {
				found = p.judgeGateway(g, places)
				findings[g.Port] = found
			}
			lost = cmp.Or(lost, found.lost)
			if found.warning.Code != "" && !hasNote(warnings, found.warning.Code) {
				warnings = append(warnings, found.warning)
			}
		}

		// A lost gateway makes the server unreachable only if the site goes down. Otherwise it keeps the
		// server dependent on that site.
		switch {
		case lost == "":
		case p.assumesSiteLost() || p.HostsOff:
			c.addDoubt(Note{codeGateway, "the instance would run, but may be unreachable, because " + lost})
		default:
			c.Losses = append(c.Losses, Note{codeGateway, "the instance still needs " + c.route.fromName() + ", because " + lost})
		}
	}
	return warnings
}

// checksGateways reports whether the plan is a dry run in which servers leave the hosts of a site.
func (p *planner) checksGateways() bool {
	return p.dryRun && p.routes[p.Cluster].changesHosts() && p.network.checker != nil && p.network.err == nil
}

func (c *candidate) addDoubt(doubt Note) {
	c.Doubts = append(c.Doubts, doubt)
	c.Outlook = Unknown
}

// routersAtRisk returns the routers whose present host may be lost with the site.
func (p *planner) routersAtRisk(moving []*candidate, places map[string]whereabouts) (routers []string) {
	for _, c := range moving {
		for _, g := range p.network.gatewaysOf(c.ID) {
			if places[g.Host] != elsewhere || !p.network.gatewayAgentOn(g.Host).Alive {
				routers = append(routers, g.Router)
			}
		}
	}
	return routers
}

// gatewayHosts returns the agents that may take a gateway over. Unless isExact, only some of them can.
func (n *network) gatewayHosts(g *Gateway) (agents []*Agent, isExact bool) {
	hosts := n.routing.assigned[g.Router]
	if len(hosts) == 0 && n.usesOVN && !g.Tunnelled {
		agents = n.eligibleAgents(g)
		return agents, len(agents) <= maxGatewayChassis
	}
	for _, host := range distinct(append(slices.Clone(hosts), g.Host)) {
		if agent := n.gatewayAgentOn(host); agent != nil {
			agents = append(agents, agent)
		}
	}
	return agents, true
}

func (p *planner) judgeGateway(g *Gateway, places map[string]whereabouts) gatewayFinding {
	n := &p.network
	r := p.routes[p.Cluster]

	// Find the live hosts that may run the gateway, and are or may be outside the site.
	agents, isExact := n.gatewayHosts(g)
	var surviving, unplaced []string
	for _, agent := range agents {
		place, isGatewayHost := places[agent.Host]
		if !isGatewayHost {
			place = p.locate(agent)
		}
		switch {
		case !agent.Alive:
		case place == elsewhere:
			surviving = append(surviving, agent.Host)
		case place == siteUnknown:
			unplaced = append(unplaced, agent.Host)
		}
	}

	// Neutron assigns at most five chassis. If it does not show which, a surviving one is certain to be
	// among them only if there are fewer than five others.
	othersCanFillAllPlaces := len(agents)-len(surviving) >= maxGatewayChassis
	switch {
	case slices.Contains(surviving, g.Host), len(surviving) > 0 && (isExact || !othersCanFillAllPlaces):
		return gatewayFinding{}
	case len(unplaced) > 0:
		problem := fmt.Sprintf("the gateway of %s may be lost with %s, because the site of network node %s is unknown",
			g.router(), r.fromName(), unplaced[0])
		return gatewayFinding{warning: newWarning(warnGatewaySite, problem)}
	case len(surviving) > 0:
		problem := fmt.Sprintf("the gateway of %s, port %s, has %d chassis, which may all be at %s, and this Neutron does not show them",
			g.router(), g.Port, maxGatewayChassis, r.fromName())
		return gatewayFinding{warning: newWarning(warnGatewayChassis, problem)}
	}
	lost := fmt.Sprintf("router %s has no live host for its gateway outside %s: %s",
		g.Router, r.fromName(), p.gatewayRemedy(g, places))
	return gatewayFinding{lost: lost}
}

// gatewayRemedy says how a gateway gets a host at the target.
func (p *planner) gatewayRemedy(g *Gateway, places map[string]whereabouts) string {
	n := &p.network
	target := p.routes[p.Cluster].toName()
	eligible := n.eligibleAgents(g)
	spare := slices.IndexFunc(eligible, func(a *Agent) bool { return a.Alive && places[a.Host] == elsewhere })
	switch {
	case !n.usesOVN && spare >= 0:
		return "make it an HA router, and run `" + addRouterCommand(eligible[spare], g) + "`"
	case !n.usesOVN:
		return "start an L3 agent at " + target + inZones(g) + ", and make the router an HA router with that agent"
	case g.Tunnelled:
		return "give the router an external network with a physical network"
	case spare >= 0: // Neutron has told the chassis, so it can also change them
		return "run `" + addRouterCommand(eligible[spare], g) + "`, after removing another chassis if it has five"
	}
	return startChassisRemedy(g, target)
}

func addRouterCommand(agent *Agent, g *Gateway) string {
	return "openstack network agent add router --l3 " + agent.ID + " " + g.Router
}

// startChassisRemedy says how OVN gets a chassis for a gateway.
func startChassisRemedy(g *Gateway, site string) string {
	mapping := ""
	if g.Physnet != "" {
		mapping = fmt.Sprintf(", and %.64s in ovn-bridge-mappings", g.Physnet)
	}
	return "run ovn-controller on a host at " + site + inZones(g) + ", with enable-chassis-as-gw in ovn-cms-options" + mapping
}

func inZones(g *Gateway) string {
	if len(g.ZoneHints) == 0 {
		return ""
	}
	return fmt.Sprintf(" in Neutron's availability zone %.100s", strings.Join(g.ZoneHints, " or "))
}
