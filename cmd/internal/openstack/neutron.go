package openstack

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// idsPerQuery keeps a query below the 8 KiB that Neutron and most proxies allow for a request line.
const idsPerQuery = 100

var _ instances.NetworkChecker = (*Nova)(nil)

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

// listByIDs reads the resources that match a query, and in which a field has one of some ids.
func listByIDs[T any](ctx context.Context, n *Nova, resources, field string, ids []string, query url.Values) (all []T, err error) {
	for some := range slices.Chunk(ids, idsPerQuery) {
		query[field] = some
		rows, err := listPages[T](ctx, n, resources, query)
		if err != nil {
			return nil, classify(err)
		}
		all = append(all, rows...)
	}
	return all, nil
}

// listPages reads a whole list, which has pages if Neutron sets pagination_max_limit.
func listPages[T any](ctx context.Context, n *Nova, resources string, query url.Values) (all []T, err error) {
	for range maxPages {
		var page map[string]json.RawMessage
		if err := n.listInNeutron(ctx, resources, query, &page); err != nil {
			return nil, err
		}
		var rows []T
		var links []struct{ Rel, Href string }
		if err := errors.Join(decodeIfPresent(page[resources], &rows), decodeIfPresent(page[resources+"_links"], &links)); err != nil {
			return nil, fmt.Errorf("read the answer of Neutron: %w: check %s", err, n.neutron.key())
		}
		all = append(all, rows...)

		// Only the query of the link is used, because its address may not be the configured one.
		next := slices.IndexFunc(links, func(link struct{ Rel, Href string }) bool { return link.Rel == "next" })
		if next < 0 || len(rows) == 0 {
			return all, nil
		}
		link, err := url.Parse(links[next].Href)
		if err != nil {
			return nil, fmt.Errorf("read the answer of Neutron: %w", err)
		}
		query = link.Query()
	}
	return nil, fmt.Errorf("the list has more than %d pages: check %s", maxPages, n.neutron.key())
}

func decodeIfPresent(raw json.RawMessage, into any) error {
	if raw == nil {
		return nil
	}
	return json.Unmarshal(raw, into)
}

// neutronPort is a port in Neutron's JSON.
type neutronPort struct {
	ID, Status string
	Server     string `json:"device_id"`
	Network    string `json:"network_id"`
	Host       string `json:"binding:host_id"`
	Kind       string `json:"binding:vnic_type"`
	Enabled    bool   `json:"admin_state_up"`
	Addresses  []struct {
		Subnet string `json:"subnet_id"`
	} `json:"fixed_ips"`
	Binding struct {
		Drivers map[string]string `json:"bound_drivers"` // by level
	} `json:"binding:vif_details"`
}

func portFields() []string {
	return []string{
		"id", "status", "device_id", "network_id", "admin_state_up", "fixed_ips",
		"binding:host_id", "binding:vnic_type", "binding:vif_details",
	}
}

func (p *neutronPort) port() instances.Port {
	port := instances.Port{
		ID: p.ID, Server: p.Server, Network: p.Network, Host: p.Host, Status: p.Status, Enabled: p.Enabled,
		Passthrough: slices.Contains([]string{"direct", "direct-physical", "macvtap", "vdpa"}, p.Kind),
	}
	for _, address := range p.Addresses {
		port.Subnets = append(port.Subnets, address.Subnet)
	}
	for _, driver := range p.Binding.Drivers {
		port.NeedsAgent = port.NeedsAgent || driver == "ovn" || driver == "openvswitch"
	}
	return port
}

// Ports implements [instances.NetworkChecker].
func (n *Nova) Ports(ctx context.Context, serverIDs []string) ([]instances.Port, error) {
	found, err := listByIDs[neutronPort](ctx, n, "ports", "device_id", serverIDs, url.Values{"fields": portFields()})
	var ports []instances.Port
	for i := range found {
		ports = append(ports, found[i].port())
	}
	return ports, err
}

// Segments implements [instances.NetworkChecker].
func (n *Nova) Segments(ctx context.Context, subnets []string) (map[string]string, error) {
	type subnet struct {
		ID      string
		Segment string `json:"segment_id"`
	}
	found, err := listByIDs[subnet](ctx, n, "subnets", "id", subnets, url.Values{"fields": {"id", "segment_id"}})
	segments := map[string]string{}
	for _, each := range found {
		if each.Segment != "" {
			segments[each.ID] = each.Segment
		}
	}
	return segments, err
}

// PhysicalNetworks implements [instances.NetworkChecker].
func (n *Nova) PhysicalNetworks(ctx context.Context, networks []string) (map[string]string, error) {
	type network struct {
		ID      string
		Kind    string `json:"provider:network_type"`
		Physnet string `json:"provider:physical_network"`
	}
	fields := []string{"id", "provider:network_type", "provider:physical_network"}
	found, err := listByIDs[network](ctx, n, "networks", "id", networks, url.Values{"fields": fields})
	physnets := map[string]string{}
	for _, each := range found {
		if each.Kind != "" {
			physnets[each.ID] = each.Physnet
		}
	}
	return physnets, err
}
