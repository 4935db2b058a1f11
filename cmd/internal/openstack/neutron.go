package openstack

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"

	"github.com/lockstep-storage/lockstep/api/servers"
)

// idsPerQuery keeps a query below the 8 KiB that Neutron and most proxies allow for a request line.
const idsPerQuery = 100

var _ servers.NetworkChecker = (*Nova)(nil)

// askNeutron returns [errors.ErrUnsupported] if neither the configuration nor the catalog has a Neutron.
func (n *Nova) askNeutron(ctx context.Context, r request, into any) error {
	if !n.neutron.isKnown(ctx) {
		return errors.ErrUnsupported
	}
	r.limit = maxCandidates
	return n.neutron.ask(ctx, r, into)
}

// listInNeutron reads some fields of the resources that match a query.
func (n *Nova) listInNeutron(ctx context.Context, resources string, query url.Values, into any) error {
	return n.askNeutron(ctx, request{method: http.MethodGet, path: "/" + resources + "?" + query.Encode()}, into)
}

// Agents implements [servers.NetworkChecker].
func (n *Nova) Agents(ctx context.Context) ([]servers.Agent, error) {
	var found struct {
		Agents []struct {
			Host  string
			Type  string `json:"agent_type"`
			Alive bool
		}
	}
	err := n.listInNeutron(ctx, "agents", url.Values{"fields": {"host", "agent_type", "alive"}}, &found)
	if Status(err) == http.StatusNotFound { // some of Neutron's plugins have no agents
		return nil, nil
	}
	var agents []servers.Agent
	for _, agent := range found.Agents {
		switch agent.Type {
		case "Open vSwitch agent", "Linux bridge agent", "OVN Controller agent", "OVN Controller Gateway agent":
			agents = append(agents, servers.Agent{Host: agent.Host, Alive: agent.Alive})
		case "NIC Switch agent":
			agents = append(agents, servers.Agent{Host: agent.Host, Alive: agent.Alive, Passthrough: true})
		}
	}
	return agents, err
}

// neutronPort is a port in Neutron's JSON.
type neutronPort struct {
	ID, Status string
	Server     string `json:"device_id"`
	Host       string `json:"binding:host_id"`
	Kind       string `json:"binding:vnic_type"`
	Enabled    bool   `json:"admin_state_up"`
	Addresses  []struct {
		Subnet string `json:"subnet_id"`
	} `json:"fixed_ips"`
}

func (p *neutronPort) port() servers.Port {
	port := servers.Port{
		ID: p.ID, Server: p.Server, Host: p.Host, Status: p.Status, Enabled: p.Enabled,
		Passthrough: slices.Contains([]string{"direct", "direct-physical", "macvtap", "vdpa"}, p.Kind),
	}
	for _, address := range p.Addresses {
		port.Subnets = append(port.Subnets, address.Subnet)
	}
	return port
}

// Ports implements [servers.NetworkChecker].
func (n *Nova) Ports(ctx context.Context, serverIDs []string) ([]servers.Port, error) {
	fields := []string{"id", "status", "device_id", "binding:host_id", "binding:vnic_type", "admin_state_up", "fixed_ips"}
	var ports []servers.Port
	for ids := range slices.Chunk(serverIDs, idsPerQuery) {
		var found struct{ Ports []neutronPort }
		if err := n.listInNeutron(ctx, "ports", url.Values{"device_id": ids, "fields": fields}, &found); err != nil {
			return nil, err
		}
		for i := range found.Ports {
			ports = append(ports, found.Ports[i].port())
		}
	}
	return ports, nil
}

// Segments implements [servers.NetworkChecker].
func (n *Nova) Segments(ctx context.Context, subnets []string) (map[string]string, error) {
	segments := map[string]string{}
	for ids := range slices.Chunk(subnets, idsPerQuery) {
		var found struct {
			Subnets []struct {
				ID      string
				Segment string `json:"segment_id"`
			}
		}
		if err := n.listInNeutron(ctx, "subnets", url.Values{"id": ids, "fields": {"id", "segment_id"}}, &found); err != nil {
			return nil, err
		}
		for _, subnet := range found.Subnets {
			if subnet.Segment != "" {
				segments[subnet.ID] = subnet.Segment
			}
		}
	}
	return segments, nil
}
