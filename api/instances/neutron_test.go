package instances_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/room"
)

// agentDownTime is how long Neutron calls a silent agent alive.
const agentDownTime = 75 * time.Second

// withNeutron adds a Neutron with OVN, and Placement's copy of the aggregates. Each server has one port. The words
// "routed", "sriov" and "provider" in its id say of which kind. Any other is in the network behind the router.
type withNeutron struct {
	*twoSites

	mu       sync.Mutex
	agents   []instances.Agent
	lostAt   map[string]time.Time // by host
	gateway  *instances.Gateway   // nil: the cloud has no router
	assigned []string             // the router's hosts; nil for a Neutron that does not tell
	inactive []string             // servers whose ports stay down
	requests int

	err, routerErr error
	hidesAll       bool                // as for an account without the role admin
	inPlacement    map[string][]string // by UUID of an aggregate: its hosts, where they differ from Nova's
}

func (s *twoSites) addNeutron() *withNeutron {
	n := &withNeutron{twoSites: s, lostAt: map[string]time.Time{}}
	for _, host := range []string{"a1", "a2", "b1", "b2"} {
		n.put(host, instances.Chassis)
	}
	s.compute = n
	return n
}

// put starts an agent. A chassis replaces the host's other one.
func (n *withNeutron) put(host string, kind instances.AgentKind, zones ...string) *instances.Agent {
	if kind != instances.DeviceAgent && kind != instances.L3Agent {
		n.remove(host)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.agents = append(n.agents, instances.Agent{ID: "agent-" + host, Host: host, Kind: kind, Zones: zones, Physnets: []string{"outside"}})
	delete(n.lostAt, host)
	return &n.agents[len(n.agents)-1]
}

// remove is a clean stop of ovn-controller.
func (n *withNeutron) remove(hosts ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.agents = slices.DeleteFunc(n.agents, func(a instances.Agent) bool { return slices.Contains(hosts, a.Host) })
}

// kill ends agents so long ago that Neutron has noticed.
func (n *withNeutron) kill(hosts ...string) {
	for _, host := range hosts {
		n.lostAt[host] = time.Now().Add(-agentDownTime)
	}
}

// route binds the router's gateway to a host. Its port stays there, and ACTIVE, when that host is lost.
func (n *withNeutron) route(host string) {
	n.gateway = &instances.Gateway{Port: "gw", Router: "r1", Name: "shop", Subnets: []string{"inside"}, Host: host, Status: "ACTIVE", Physnet: "outside"}
}

func (n *withNeutron) serve() (done func()) {
	n.mu.Lock()
	n.requests++
	return n.mu.Unlock
}

func (n *withNeutron) Agents(context.Context) ([]instances.Agent, error) {
	defer n.serve()()
	if n.hidesAll {
		return nil, nil
	}
	agents := slices.Clone(n.agents)
	for i := range agents {
		if at, isLost := n.lostAt[agents[i].Host]; isLost {
			agents[i].Silent = time.Since(at)
		}
		agents[i].Alive = agents[i].Silent < agentDownTime
	}
	return agents, n.err
}

func (n *withNeutron) Ports(ctx context.Context, ids []string) (ports []instances.Port, err error) {
	defer n.serve()()
	if n.hidesAll {
		return nil, nil
	}
	for _, id := range ids {
		s, _ := n.Server(ctx, id)
		network := "inside"
		if strings.Contains(id, "routed") || strings.Contains(id, "provider") {
			network = id
		}
		port := instances.Port{
			ID: "port-of-" + id, Server: id, Host: s.Host, Status: "ACTIVE", Enabled: true,
			Network: network, Subnets: []string{network}, Passthrough: strings.Contains(id, "sriov"),
		}
		if slices.Contains(n.inactive, id) {
			port.Status = "DOWN"
		}
		ports = append(ports, port)
	}
	return ports, n.err
}

func (n *withNeutron) Segments(_ context.Context, subnets []string) (map[string]string, error) {
	defer n.serve()()
	segments := map[string]string{}
	for _, subnet := range subnets {
		if segment, routed := strings.CutPrefix(subnet, "routed-"); routed {
			segments[subnet] = segment
		}
	}
	return segments, nil
}

func (n *withNeutron) PhysicalNetworks(context.Context, []string) (map[string]string, error) {
	defer n.serve()()
	return map[string]string{"inside": "", "provider": "outside"}, nil
}

func (n *withNeutron) Gateways(_ context.Context, networks []string) ([]instances.Gateway, error) {
	defer n.serve()()
	if n.gateway == nil || !slices.Contains(networks, "inside") {
		return nil, n.routerErr
	}
	return []instances.Gateway{*n.gateway}, n.routerErr
}

func (n *withNeutron) RouterHosts(context.Context, string) ([]string, error) {
	defer n.serve()()
	if n.assigned == nil {
		return nil, errors.ErrUnsupported
	}
	return n.assigned, nil
}

func (n *withNeutron) Capacity(ctx context.Context) (*room.Capacity, error) {
	c, err := n.twoSites.Capacity(ctx)
	if err != nil {
		return nil, err
	}
	c.Providers = map[string]string{}
	for host := range n.Zones {
		c.Providers[host] = "provider-" + host
	}
	c.Members = map[string]map[string]bool{}
	for id, hosts := range n.inPlacement {
		c.Members[id] = map[string]bool{}
		for _, host := range hosts {
			c.Members[id][host] = true
		}
	}
	return c, nil
}
