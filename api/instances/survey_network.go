package instances

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// timePerPort is what Neutron may need to list a port.
	timePerPort = 10 * time.Millisecond
	// segmentPrefix begins the name of the aggregate in which Neutron lists the hosts of a routed segment.
	segmentPrefix = "Neutron segment id "
	// defaultL3Zone is the zone of an L3 agent that sets none. A site's zone in Nova often has the same name.
	defaultL3Zone = "nova"
)

// errPortsHidden describes how Neutron refuses a list: it omits what the account may not see.
var errPortsHidden = errors.New("no port of the instances is shown: check that the account of auth.keystone has the role admin")

// NetworkChecker is a [Compute] that can ask Neutron. Its methods return [errors.ErrUnsupported] if
// the cloud has no Neutron.
type NetworkChecker interface {
	// Agents lists the agents that may connect ports or run routers.
	Agents(ctx context.Context) ([]Agent, error)
	// Ports lists the ports of some servers.
	Ports(ctx context.Context, servers []string) ([]Port, error)
	// Segments returns the segment of each of these subnets that belongs to a routed network.
	Segments(ctx context.Context, subnets []string) (map[string]string, error)
	// PhysicalNetworks returns the physical network of each of these networks, or "" for one that uses tunnels.
	// It omits a network with several segments.
	PhysicalNetworks(ctx context.Context, networks []string) (map[string]string, error)
	// Gateways lists the enabled gateways of the routers that have an interface in one of these networks.
	Gateways(ctx context.Context, networks []string) ([]Gateway, error)
	// RouterHosts returns the hosts to which a router is assigned. With OVN, Neutron before 29 does not
	// tell, and the error is [errors.ErrUnsupported].
	RouterHosts(ctx context.Context, router string) ([]string, error)
}

// AgentKind says what an agent of Neutron does.
type AgentKind int

// The kinds of agents.
const (
	SwitchAgent    AgentKind = iota // connects the ports of its host, with Open vSwitch or Linux bridges
	Chassis                         // does that with OVN
	GatewayChassis                  // also runs gateways
	L3Agent                         // runs routers, without OVN
	DeviceAgent                     // connects only ports that are devices of the host, as with SR-IOV
	OtherAgent                      // of an unknown driver, so it may connect ports
)

// Agent is an agent of Neutron.
type Agent struct {
	ID, Host string
	Kind     AgentKind
	Alive    bool
	Silent   time.Duration // since its last heartbeat; 0 if Neutron does not tell
	Zones    []string      // Neutron's availability zones, which need not be those of Nova
	Physnets []string      // the physical networks that it reaches; nil if it does not tell
}

func (a *Agent) connectsPorts() bool { return a.Kind == SwitchAgent || a.isChassis() }

func (a *Agent) isChassis() bool { return a.Kind == Chassis || a.Kind == GatewayChassis }

func (a *Agent) runsGateways() bool { return a.Kind == GatewayChassis || a.Kind == L3Agent }

// reaches reports whether the agent may be connected to a physical network. All reach the tunnels, named "".
func (a *Agent) reaches(physnet string) bool {
	return physnet == "" || a.Physnets == nil || slices.Contains(a.Physnets, physnet)
}

// Port is a port of Neutron.
type Port struct {
	ID, Server  string
	Network     string
	Subnets     []string
	Host        string // to which it is bound
	Status      string // ACTIVE once that host has connected it
	Enabled     bool   // by its owner
	Passthrough bool   // it is a device of the host
	NeedsAgent  bool   // the driver that has bound it has an agent on each host
}

// portActive is the status of a port that its host has connected.
const portActive = "ACTIVE"

// network is what Neutron has said. It is empty if the cloud has no Neutron.
type network struct {
	checker NetworkChecker // nil unless Neutron has answered
	err     error

	agents        []Agent
	switches      map[string]*Agent // by host: the agent that connects its ports, a live one if there is any
	deviceHosts   hostSet           // these have a live [DeviceAgent]
	unjudgedHosts hostSet           // these have a live [OtherAgent]
	usesOVN       bool              // OVN runs the routers, and no live [L3Agent]
	hasL3Zones    bool              // an [L3Agent] has another zone than [defaultL3Zone]
	passthrough   bool              // the cloud may have ports that are devices

	// See [Survey.readPorts].
	ports    map[string][]Port // by server
	segments map[string]string // by subnet
	physnets map[string]string // by network

	extraTime time.Duration // for each request, in a periodic check

	routing routing // see [network.readGateways]
}

func readNetwork(ctx context.Context, nova Compute) network { return noReuse().readNetwork(ctx, nova) }

func (r reuse) readNetwork(ctx context.Context, nova Compute) network {
	checker, ok := nova.(NetworkChecker)
	if !ok {
		return network{}
	}

	ctx, cancel := context.WithTimeout(ctx, r.timeout())
	defer cancel()
	agents, err := checker.Agents(ctx)
	if errors.Is(err, errors.ErrUnsupported) {
		return network{}
	}
	if err != nil {
		return network{err: fmt.Errorf("list agents: %w", err)}
	}

	n := network{
		checker: checker, agents: agents, switches: map[string]*Agent{}, deviceHosts: hostSet{}, unjudgedHosts: hostSet{},
		ports: map[string][]Port{}, segments: map[string]string{}, physnets: map[string]string{},
		extraTime: r.timeout() - checkTimeout,
	}

	hasChassis := slices.ContainsFunc(agents, func(a Agent) bool { return a.isChassis() })
	n.usesOVN = hasChassis && !slices.ContainsFunc(agents, func(a Agent) bool { return a.Kind == L3Agent && a.Alive })
	for i, agent := range agents {
		switch {
		case agent.connectsPorts() && (agent.Alive || n.switches[agent.Host] == nil):
			n.switches[agent.Host] = &agents[i]
		case agent.Kind == L3Agent && !slices.Contains(agent.Zones, defaultL3Zone):
			n.hasL3Zones = true
		case agent.Kind == DeviceAgent:
			n.passthrough = true
			n.deviceHosts[agent.Host] = n.deviceHosts[agent.Host] || agent.Alive
		case agent.Kind == OtherAgent && agent.Alive:
			n.unjudgedHosts[agent.Host] = true
		}
	}
	return n
}

// isDisconnected reports whether a host lacks the live agent that Neutron needs to bind a port there. A clean stop
// of ovn-controller removes the agent from Neutron's list, so a missing one counts, unless the cloud uses no agents.
func (n *network) isDisconnected(host string) bool {
	if agent, listed := n.switches[host]; listed {
		return !agent.Alive
	}
	return len(n.switches) > 0 && !n.unjudgedHosts[host]
}

// portsTieServers reports whether a port can keep its server from some of the hosts that have an agent.
func (v *Survey) portsTieServers() bool {
	reached := map[string]bool{} // the distinct lists of physical networks
	for host := range v.hosts.byName {
		if agent := v.network.switches[host]; agent != nil && agent.Physnets != nil {
			reached[fmt.Sprint(slices.Sorted(slices.Values(agent.Physnets)))] = true
		}
	}
	return len(reached) > 1 || v.network.passthrough || len(v.segmentHosts()) > 0
}

// readPorts reads the ports of those servers that it has not read before.
func (v *Survey) readPorts(ctx context.Context, all []*Server) {
	n := &v.network
	if n.checker == nil || n.err != nil {
		return
	}

	var unread []string
	for _, s := range all {
		if _, read := n.ports[s.ID]; !read && s.State != Deleted && s.HasPorts {
			unread = append(unread, s.ID)
		}
	}
	if len(unread) == 0 {
		return
	}

	ctx, cancel := n.withTimeout(ctx, len(unread))
	defer cancel()
	ports, err := n.addPorts(ctx, unread)
	if err == nil && v.portsTieServers() {
		err = n.addTies(ctx, ports)
	}
	n.err = err
}

// withTimeout is like [withPortTimeout], and adds the extra time.
func (n *network) withTimeout(ctx context.Context, servers int) (context.Context, context.CancelFunc) {
	return withPortTimeout(ctx, servers+int(n.extraTime/timePerPort))
}

// withPortTimeout bounds the requests about the ports of some servers.
func withPortTimeout(ctx context.Context, servers int) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, checkTimeout+time.Duration(servers)*timePerPort)
}

// addPorts reads and returns the ports of servers for which Nova shows addresses.
func (n *network) addPorts(ctx context.Context, servers []string) ([]Port, error) {
	ports, err := n.checker.Ports(ctx, servers)
	switch {
	case err != nil:
		return nil, fmt.Errorf("list ports: %w", err)
	case len(ports) == 0 && len(n.ports) == 0:
		return nil, errPortsHidden
	case len(n.agents) == 0 && slices.ContainsFunc(ports, func(port Port) bool { return port.NeedsAgent }):
		return nil, errors.New("no agent is shown: start them, or check that the account of auth.keystone has the role admin")
	}
	for _, id := range servers {
		n.ports[id] = nil
	}
	for _, port := range ports {
		n.ports[port.Server] = append(n.ports[port.Server], port)
	}
	return ports, nil
}

// addTies reads the segments and the physical networks of some ports.
func (n *network) addTies(ctx context.Context, ports []Port) error {
	var subnets, networks []string
	for _, port := range ports {
		subnets = append(subnets, port.Subnets...)
		networks = append(networks, port.Network)
	}
	segments, err := n.checker.Segments(ctx, distinct(subnets))
	if err != nil {
		return fmt.Errorf("list subnets: %w", err)
	}
	physnets, err := n.checker.PhysicalNetworks(ctx, distinct(networks))
	if err != nil {
		return fmt.Errorf("list networks: %w", err)
	}
	maps.Copy(n.segments, segments)
	maps.Copy(n.physnets, physnets)
	return nil
}

// distinct sorts names in place, and returns each once.
func distinct(names []string) []string {
	slices.Sort(names)
	return slices.Compact(names)
}

// segmentHosts returns the hosts of each routed segment, by its id.
func (v *Survey) segmentHosts() map[string][]string {
	if v.cloud == nil {
		return nil
	}
	all := map[string][]string{}
	for _, a := range v.cloud.Aggregates {
		if id, ok := strings.CutPrefix(a.Name, segmentPrefix); ok {
			all[id] = a.Hosts
		}
	}
	return all
}
