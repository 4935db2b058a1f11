package openstack

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// neutronRouter is a router in Neutron's JSON.
type neutronRouter struct {
	ID, Name  string
	Enabled   bool     `json:"admin_state_up"`
	ZoneHints []string `json:"availability_zone_hints"`
	Flavor    string   `json:"flavor_id"` // may name the driver of an appliance
}

// Gateways implements [instances.NetworkChecker].
func (n *Nova) Gateways(ctx context.Context, networks []string) ([]instances.Gateway, error) {
	// Find the routers by their interfaces.
	owners := []string{"network:ha_router_replicated_interface", "network:router_interface_distributed", "network:router_interface"}
	interfaces, err := listByIDs[neutronPort](ctx, n, "ports", "network_id", networks,
		url.Values{"device_owner": owners, "fields": {"device_id", "fixed_ips"}})
	if err != nil {
		return nil, err
	}
	subnets := map[string][]string{} // by router
	for i := range interfaces {
		port := interfaces[i].port()
		subnets[port.Server] = append(subnets[port.Server], port.Subnets...)
	}
	ids := slices.Sorted(maps.Keys(subnets))

	// Read them, their gateways, and the external networks.
	listed, err := listByIDs[neutronRouter](ctx, n, "routers", "id", ids,
		url.Values{"fields": {"id", "name", "admin_state_up", "availability_zone_hints", "flavor_id"}})
	if err != nil {
		return nil, err
	}
	if len(listed) == 0 && len(ids) > 0 { // Neutron omits what the account may not see
		return nil, classify(&Refusal{service: n.neutron.name, status: http.StatusForbidden, reason: "it shows no router"})
	}
	routers := map[string]neutronRouter{}
	for _, router := range listed {
		routers[router.ID] = router
	}

	ports, err := listByIDs[neutronPort](ctx, n, "ports", "device_id", ids,
		url.Values{"device_owner": {"network:router_gateway"}, "fields": portFields()})
	if err != nil {
		return nil, err
	}

	external := map[string]bool{}
	for i := range ports {
		external[ports[i].Network] = true
	}
	physnets, err := n.PhysicalNetworks(ctx, slices.Sorted(maps.Keys(external)))
	if err != nil {
		return nil, err
	}

	var gateways []instances.Gateway
	for i := range ports {
		port := &ports[i]
		router := routers[port.Server]
		runsElsewhere := router.Flavor != "" && port.Host == ""
		if !router.Enabled || !port.Enabled || runsElsewhere {
			continue
		}
		physnet, known := physnets[port.Network]
		gateways = append(gateways, instances.Gateway{
			Port: port.ID, Router: router.ID, Name: router.Name, Subnets: subnets[router.ID], ZoneHints: router.ZoneHints,
			Host: port.Host, Status: port.Status, Physnet: physnet, Tunnelled: known && physnet == "",
		})
	}
	return gateways, nil
}

// RouterHosts implements [instances.NetworkChecker].
func (n *Nova) RouterHosts(ctx context.Context, router string) ([]string, error) {
	var found struct{ Agents []neutronAgent }
	err := n.askNeutron(ctx, request{method: http.MethodGet, path: "/routers/" + url.PathEscape(router) + "/l3-agents"}, &found)
	if Status(err) == http.StatusNotFound {
		return nil, errors.ErrUnsupported
	}
	var hosts []string
	for i := range found.Agents {
		hosts = append(hosts, found.Agents[i].Host)
	}
	return hosts, classify(err)
}
