package servers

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
	// networkTimeout bounds each check of Neutron, so that a silent one does not delay a recovery for long.
	networkTimeout = 10 * time.Second
	// segmentPrefix begins the name of the aggregate in which Neutron lists the hosts of a routed segment.
	segmentPrefix = "Neutron segment id "
)

// NetworkChecker is a [Compute] that can ask Neutron. Its methods return [errors.ErrUnsupported] if
// the cloud has no Neutron.
type NetworkChecker interface {
	// Agents lists the agents that connect ports on compute hosts.
	Agents(ctx context.Context) ([]Agent, error)
	// Ports lists the ports of some servers.
	Ports(ctx context.Context, servers []string) ([]Port, error)
	// Segments returns the segment of each of these subnets that belongs to a routed network.
	Segments(ctx context.Context, subnets []string) (map[string]string, error)
}

// Agent is an agent of Neutron that connects ports.
type Agent struct {
	Host        string
	Alive       bool
	Passthrough bool // it connects only ports that are devices of the host, as with SR-IOV
}

// Port is a port of Neutron.
type Port struct {
	ID, Server  string
	Subnets     []string
	Host        string // to which it is bound
	Status      string // ACTIVE once that host has connected it
	Enabled     bool   // by its owner
	Passthrough bool   // it is a device of the host
}

// network is what Neutron has said. It is empty if the cloud has no Neutron.
type network struct {
	checker      NetworkChecker // nil unless Neutron has answered
	err          error
	disconnected hostSet // the hosts that have agents, of which none is alive
	passthrough  bool    // the cloud may have ports that are devices

	ports    map[string][]Port // by server; read only if the cloud has segments or such ports
	segments map[string]string // by subnet
}

func readNetwork(ctx context.Context, nova Compute) network {
	checker, ok := nova.(NetworkChecker)
	if !ok {
		return network{}
	}
	ctx, cancel := context.WithTimeout(ctx, networkTimeout)
	defer cancel()
	agents, err := checker.Agents(ctx)
	if errors.Is(err, errors.ErrUnsupported) {
		return network{}
	}
	if err != nil {
		return network{err: fmt.Errorf("list agents: %w", err)}
	}

	n := network{checker: checker, disconnected: hostSet{}, ports: map[string][]Port{}, segments: map[string]string{}}
	connected := hostSet{}
	for _, agent := range agents {
		if agent.Passthrough {
			n.passthrough = true
			continue
		}
		connected[agent.Host] = connected[agent.Host] || agent.Alive
	}
	for host, alive := range connected {
		if !alive {
			n.disconnected[host] = true
		}
	}
	return n
}

// readPorts reads the ports that could tie servers to some hosts. Most clouds lack such ports, and need no request.
func (v *Survey) readPorts(ctx context.Context, all []*Server) {
	n := &v.network
	hasSegments := len(v.segmentHosts()) > 0
	if n.checker == nil || n.err != nil || (!hasSegments && !n.passthrough) {
		return
	}
	var unread []string
	for _, s := range all {
		if _, read := n.ports[s.ID]; !read && s.State != Deleted {
			unread = append(unread, s.ID)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, networkTimeout+time.Duration(len(unread))*timePerPort)
	defer cancel()
	n.err = n.addPorts(ctx, unread)
}

// timePerPort is what Neutron may need to list a port.
const timePerPort = 10 * time.Millisecond

func (n *network) addPorts(ctx context.Context, servers []string) error {
	ports, err := n.checker.Ports(ctx, servers)
	if err != nil {
		return fmt.Errorf("list ports: %w", err)
	}
	var subnets []string
	for _, port := range ports {
		subnets = append(subnets, port.Subnets...)
	}
	slices.Sort(subnets)
	segments, err := n.checker.Segments(ctx, slices.Compact(subnets))
	if err != nil {
		return fmt.Errorf("list subnets: %w", err)
	}

	for _, id := range servers {
		n.ports[id] = nil
	}
	for _, port := range ports {
		n.ports[port.Server] = append(n.ports[port.Server], port)
	}
	maps.Copy(n.segments, segments)
	return nil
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
