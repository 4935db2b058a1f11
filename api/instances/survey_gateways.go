package instances

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// Gateway is the port by which a router reaches an external network. One host at a time runs it.
type Gateway struct {
	Port         string
	Router, Name string   // of the router
	Subnets      []string // in which the router has interfaces
	ZoneHints    []string // the router may use only the agents in these zones of Neutron; empty: any
	Host         string   // to which the port is bound; OVN keeps the last one if no other takes over
	Status       string
	Physnet      string // of the external network; empty if unknown
	Tunnelled    bool   // the external network has no physical one, so OVN assigns no chassis in advance
}

// router names the gateway's router in a plan's warning. A message about one instance has only the ID, because the
// instance's owner reads it, and the router may be of another project.
func (g *Gateway) router() string {
	if g.Name == "" {
		return "router " + g.Router
	}
	return fmt.Sprintf("router %.64q (%s)", g.Name, g.Router)
}

// routing is what Neutron has said about the routers of some servers.
type routing struct {
	err      error
	networks map[string]bool       // those that were read
	bySubnet map[string][]*Gateway // in the order of Neutron's answers

	assigned    map[string][]string // by router: its hosts, where Neutron was asked
	unsupported bool                // Neutron does not tell these
}

// readGateways reads the gateways behind the ports that are known. It asks about each network once.
func (n *network) readGateways(ctx context.Context) {
	r := &n.routing
	if r.networks == nil {
		*r = routing{networks: map[string]bool{}, bySubnet: map[string][]*Gateway{}, assigned: map[string][]string{}}
	}

	var unread []string
	for _, ports := range n.ports {
		for _, port := range ports {
			if !r.networks[port.Network] {
				r.networks[port.Network] = true
				unread = append(unread, port.Network)
			}
		}
	}

	// A driver without agents does not show where its routers run.
	if len(unread) == 0 || len(n.switches) == 0 || r.err != nil {
		return
	}
	const portsPerNetwork = 3 // an interface, a gateway, and as much work for the router
	ctx, cancel := n.withTimeout(ctx, portsPerNetwork*len(unread))
	defer cancel()
	gateways, err := n.checker.Gateways(ctx, distinct(unread))
	if err != nil {
		r.err = fmt.Errorf("list routers: %w", err)
		return
	}

	for i := range gateways {
		for _, subnet := range gateways[i].Subnets {
			r.bySubnet[subnet] = append(r.bySubnet[subnet], &gateways[i])
		}
	}
}

// gatewaysOf returns the gateways of the routers in a server's subnets.
func (n *network) gatewaysOf(server string) (all []*Gateway) {
	for _, port := range n.ports[server] {
		for _, subnet := range port.Subnets {
			if port.Enabled {
				all = append(all, n.routing.bySubnet[subnet]...)
			}
		}
	}
	return all
}

// readAssignments asks once for each of these routers to which hosts it is assigned.
func (n *network) readAssignments(ctx context.Context, routers []string) {
	r := &n.routing
	unread := slices.DeleteFunc(distinct(routers), func(id string) bool {
		_, read := r.assigned[id]
		return read
	})
	ctx, cancel := n.withTimeout(ctx, len(unread))
	defer cancel()

	var mu sync.Mutex
	isOver := func() bool {
		mu.Lock()
		defer mu.Unlock()
		return r.unsupported || r.err != nil
	}

	forEachParallel(unread, func(id string) {
		if isOver() {
			return
		}
		hosts, err := n.checker.RouterHosts(ctx, id)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case errors.Is(err, errors.ErrUnsupported):
			r.unsupported = true
		case err != nil:
			r.err = cmp.Or(r.err, fmt.Errorf("list the agents of router %s: %w", id, err))
		default:
			r.assigned[id] = hosts
		}
	})
}

// eligibleAgents returns the agents to which Neutron may assign a gateway, including dead ones.
func (n *network) eligibleAgents(g *Gateway) (all []*Agent) {
	for i := range n.agents {
		agent := &n.agents[i]
		inZone := len(g.ZoneHints) == 0 || slices.ContainsFunc(agent.Zones, func(zone string) bool { return slices.Contains(g.ZoneHints, zone) })
		if agent.runsGateways() && agent.reaches(g.Physnet) && inZone {
			all = append(all, agent)
		}
	}
	return all
}

// gatewayAgentOn returns the agent that runs the gateways on a host, a live one if there is any, or nil.
func (n *network) gatewayAgentOn(host string) *Agent {
	var found *Agent
	for i := range n.agents {
		if agent := &n.agents[i]; agent.Host == host && agent.runsGateways() && (found == nil || agent.Alive) {
			found = agent
		}
	}
	if found == nil && n.usesOVN { // OVN also runs a gateway on a plain chassis if it is told to
		return n.switches[host]
	}
	return found
}
